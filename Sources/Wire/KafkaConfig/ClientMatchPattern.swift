import KafkaText

/// One entry of a client metrics subscription's `match`: `selector=regular expression` (KIP-714).
package struct ClientMatchPattern: Sendable {
    /// The client attribute that is matched, such as `client_id`.
    package let selector: String
    /// The pattern that the attribute's whole value must match.
    package let pattern: JavaPattern

    private static let selectors = [
        "client_instance_id", "client_id", "client_software_name", "client_software_version",
        "client_source_address", "client_source_port",
    ]

    /// Parses an entry. Returns `nil` for an unknown selector or an invalid pattern.
    package init?(_ entry: String) {
        var parts = entry.splitScalars(separator: "=", omittingEmptySubsequences: false)
        // Kafka splits with Java's `String.split`, which drops trailing empty strings.
        while parts.last?.isEmpty == true { parts.removeLast() }
        guard parts.count == 2, Self.selectors.contains(parts[0].javaTrimmed),
            let pattern = try? JavaPattern(parts[1].javaTrimmed)
        else { return nil }
        selector = parts[0].javaTrimmed
        self.pattern = pattern
    }
}
