import KafkaText

/// The options shared by all tools, and helpers to parse their values.
package enum ClientOptions {
    /// `--bootstrap-server` and `--command-config`.
    package static let specs: [OptionSpec] = [.bootstrapServer, .commandConfig]

    /// Reads the settings in a properties file.
    package static func properties(_ path: String) throws(Failure) -> [String: String] {
        try TextFile.properties(path).valuesByKey
    }

    /// Parses `key=value` arguments into settings. A missing value is the empty string.
    package static func pairs(_ arguments: [String]) -> [String: String] {
        var pairs: [String: String] = [:]
        for argument in arguments {
            let parts = argument.splitScalars(
                separator: "=", maxSplits: 1, omittingEmptySubsequences: false)
            pairs[String(parts[0])] = parts.count > 1 ? String(parts[1]) : ""
        }
        return pairs
    }
}
