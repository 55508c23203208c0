import KafkaText

/// The profiles of the AWS shared config and credentials files.
package struct Profiles: Sendable {
    /// The maximum size in bytes of a profile file or a token file.
    package static let maxFileBytes = 1 << 20

    private var profiles = UTF8Dictionary<[String: String]>()

    /// Parses both files. A property of the credentials file overrides that of the config file.
    /// Lines that are neither a section nor a property are skipped.
    package init(config: String, credentials: String) {
        read(config, isConfig: true)
        read(credentials, isConfig: false)
    }

    /// The non-empty properties of a profile, by their lowercase names.
    package subscript(name: String) -> [String: String]? { profiles[name] }

    private mutating func read(_ text: String, isConfig: Bool) {
        var profile: String?
        var properties: [String: String] = [:]
        // The indentation of a property without a value, under which lines are nested properties.
        var parentIndent: Int?
        for raw in text.textLines {
            let line = raw.javaTrimmed
            guard let first = line.utf8.first, !Self.startsComment(first) else { continue }
            let indent = raw.utf8.prefix { $0 <= 0x20 }.count
            if first == UInt8(ascii: "[") {
                if let profile { profiles[profile] = properties }
                profile = Self.name(ofSection: line, isConfig: isConfig)
                // Take the properties out, so that a repeated section does not copy them.
                properties = profile.flatMap { profiles.removeValue(forKey: $0) } ?? [:]
                parentIndent = nil
            } else if indent <= parentIndent ?? .max {
                let parts = line.splitScalars(
                    separator: "=", maxSplits: 1, omittingEmptySubsequences: false)
                guard parts.count == 2 else { continue }
                let value = Self.withoutComment(parts[1])
                properties[parts[0].javaTrimmed.lowercased()] = value.isEmpty ? nil : value
                parentIndent = value.isEmpty ? indent : nil
            }
        }
        if let profile { profiles[profile] = properties }
    }

    /// Returns the profile that a section header names, or nil for other kinds of sections. In the
    /// config file, all profiles but the default have the prefix `profile`.
    private static func name(ofSection line: String, isConfig: Bool) -> String? {
        let bytes = line.utf8.dropFirst().prefix { $0 != UInt8(ascii: "]") }
        let name = String(decoding: bytes, as: UTF8.self).javaTrimmed
        guard isConfig, name != "default" else { return name }
        guard let rest = name.droppingBytePrefix("profile"), rest.utf8.first ?? .max <= 0x20 else {
            return nil
        }
        return rest.javaTrimmed
    }

    private static func startsComment(_ byte: UInt8) -> Bool {
        byte == UInt8(ascii: "#") || byte == UInt8(ascii: ";")
    }

    /// Returns a value without the comment that follows it after whitespace.
    private static func withoutComment(_ value: Substring) -> String {
        let bytes = Array(value.utf8)
        let start = bytes.indices.dropFirst()
            .first { startsComment(bytes[$0]) && bytes[$0 - 1] <= 0x20 }
        return String(decoding: bytes[..<(start ?? bytes.count)], as: UTF8.self).javaTrimmed
    }
}
