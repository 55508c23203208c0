import MessagingWire

/// Validates topic filters, because many servers just close the connection on an invalid one.
enum TopicFilter {
    static let sharedPrefix = "$share/"

    static func isShared(_ filter: String) -> Bool { filter.hasPrefix(sharedPrefix) }

    /// Returns the reason that a filter is invalid, or nil if it is valid.
    static func fault(_ filter: String) -> String? {
        guard !filter.isEmpty, filter.utf8.count <= String.mqttLimit else {
            return "an MQTT topic must have 1 to \(String.mqttLimit) bytes"
        }
        var levels = filter.split(separator: "/", omittingEmptySubsequences: false)
        if isShared(filter) {
            guard levels.count > 2, !levels[1].isEmpty, !levels[2...].joined().isEmpty else {
                return "a shared subscription must have the form $share/GROUP/TOPIC"
            }
            levels.removeFirst(2)
        }
        for (index, level) in levels.enumerated() {
            if level.contains("#"), level != "#" || index < levels.count - 1 {
                return "the wildcard # must be the entire last level of the topic filter"
            }
            if level.contains("+"), level != "+" {
                return "the wildcard + must be an entire level of the topic filter"
            }
        }
        return nil
    }
}
