import MartletConnect

/// The index or data stream that receives a topic's records.
struct Resource: Hashable {
    let name: String
    /// Whether this is a data stream, which is append-only and requires an `@timestamp`.
    let isDataStream: Bool
    /// Whether the resource must already exist; the connector does not create it.
    let isExternal: Bool
}

/// Finds the index or data stream of each topic.
struct ResourceNames {
    private let settings: ElasticsearchSettings
    private let external: [String: String]
    private let indices: [String: String]

    /// - Throws: `RunFailure` naming the key whose value is invalid.
    init(_ settings: ElasticsearchSettings) throws(RunFailure) {
        self.settings = settings
        external = try Self.external(settings)
        indices = try Self.names(settings.indices ?? [], "topic.index.map")
    }

    /// The names of the resources that must already exist, sorted.
    var externalNames: [String] { Set(external.values).sorted() }

    subscript(topic: String) -> Resource {
        if let name = external[topic] {
            let isStream = settings.resourceUsage.lowercased().hasSuffix("datastream")
            return Resource(name: name, isDataStream: isStream, isExternal: true)
        }
        if settings.writesStreams {
            return Resource(name: stream(topic), isDataStream: true, isExternal: false)
        }
        let name = indices[topic] ?? topic
        return Resource(name: Self.index(name), isDataStream: false, isExternal: false)
    }

    /// Converts a topic name to a valid index name.
    private static func index(_ topic: String) -> String {
        var name = String(topic.lowercased().prefix(255))
        if name.first == "-" || name.first == "_" { name.removeFirst() }
        return name == "." || name == ".." ? name.replacing(".", with: "dot") : name
    }

    private func stream(_ topic: String) -> String {
        let namespace = String(
            settings.streamNamespace.replacing("${topic}", with: topic.lowercased()).prefix(100))
        return [settings.streamType.lowercased(), settings.streamDataset ?? "", namespace]
            .joined(separator: "-")
    }

    private static func external(
        _ settings: ElasticsearchSettings
    ) throws(RunFailure) -> [String: String] {
        let key = "topic.to.external.resource.mapping"
        let entries = (settings.resources ?? []).filter { !$0.isEmpty }
        let isUsed = settings.resourceUsage.lowercased() != "disabled"
        guard isUsed != entries.isEmpty else {
            throw RunFailure("external.resource.usage and \(key) must be set together")
        }
        return try names(entries, key)
    }

    /// Parses a config's `topic:name` entries into a map from topic to index or data stream name.
    private static func names(
        _ entries: [String], _ key: String
    ) throws(RunFailure) -> [String: String] {
        var names: [String: String] = [:]
        for entry in entries where !entry.isEmpty {
            let parts = entry.split(separator: ":", omittingEmptySubsequences: false)
            guard parts.count == 2, !parts[0].isEmpty, !parts[1].isEmpty else {
                throw RunFailure(
                    "Invalid value \(entry) for configuration \(key): expected topic:name")
            }
            names[String(parts[0])] = String(parts[1])
        }
        return names
    }
}

extension ElasticsearchSettings {
    /// Whether each topic without an entry in the mapping is written to its own data stream.
    var writesStreams: Bool {
        streamType.lowercased() != "none" && !(streamDataset ?? "").isEmpty
    }
}
