import KafkaConfig
import KafkaText
import KafkaWire

/// The settings with which brokers connect to a link's source. Secrets are references.
public struct LinkConnection: Hashable, Sendable {
    /// The link's name.
    public let link: String
    /// The values of `LinkConfigs.connection` that are set.
    public let values: [String: String]
    /// The `client.id` of requests; `nil` for the node's own, with which 0.2.0 connected.
    package var clientID: String?

    /// Whether connections are encrypted.
    public var usesTLS: Bool { values["security.protocol"]?.hasSuffix("SSL") == true }
    /// Whether connections authenticate with SASL.
    public var usesSASL: Bool { values["security.protocol"]?.hasPrefix("SASL") == true }

    public func hash(into hasher: inout Hasher) { hasher.combine(link) }
}

extension LinkConnection {
    /// Selects the connection keys among all settings of a link.
    fileprivate init(link: String, settings: [String: String]) {
        let keys = Set(LinkConfigs.connection.map(\.name))
        let values = settings.filter { keys.contains($0.key) }.mapValues(\.javaTrimmed)
        let isLegacy = settings["id"] != nil && settings["version"] == nil
        let given = values["client.id"].flatMap { $0.isEmpty ? nil : $0 }
        self.init(
            link: link, values: values, clientID: given ?? (isLegacy ? nil : "martlet-link-\(link)")
        )
    }
}

/// The parsed configs of one link. `LinkConfigs` describes each of them.
package struct LinkSettings: Sendable {
    /// The command that was last given for all topics.
    package enum Mode: String, Sendable {
        case copy, promote, failover
    }

    /// The ACLs that the link copies.
    package enum ACLScope: String, Sendable {
        case none, selected, all
    }

    /// The maximum length of a link's name.
    package static let maxNameLength = 64

    package let name: String
    /// The stored values, by key without the prefix.
    package let values: [String: String]
    package let bootstrapServers: [HostPort]
    package let connection: LinkConnection
    /// The `timestamp` of ListOffsets for the start position; `nil` for the earliest offset.
    package let startTimestamp: Int64?
    private let parsed: [String: ConfigValue]
    private let patterns: [String: JavaBacktrackingPattern]

    /// Parses and validates a link's configs.
    ///
    /// - Throws: `ConfigError` for the first invalid key. It never quotes a secret.
    package init(name: String, values: [String: String]) throws(ConfigError) {
        try Self.check(name: name)
        var parsed: [String: ConfigValue] = [:]
        for key in values.keys.sorted() where LinkConfigs.definition(key) == nil {
            throw .unknownKey(name: key, resource: "link")
        }
        try Self.checkSupported(values)
        for definition in LinkConfigs.all {
            guard let text = values[definition.name] ?? definition.defaultValue else { continue }
            parsed[definition.name] = try definition.parse(text)
        }
        for key in LinkConfigs.secrets where values[key].map(LinkConfigs.isReference) == false {
            throw .invalidValue(
                name: key, value: "(hidden)",
                reason: "The metadata is not encrypted, so store the secret in a file on each "
                    + "broker and refer to it as ${provider:path:key}")
        }
        self.name = name
        self.values = values
        self.parsed = parsed
        patterns = try Self.patterns(parsed)
        bootstrapServers = try Self.servers(parsed["bootstrap.servers"]?.list ?? [])
        startTimestamp = try Self.start(parsed["start"]?.text ?? "")
        connection = LinkConnection(link: name, settings: values)
        for key in ["max.bytes.per.second", "replication.factor"] where number(key) == 0 {
            throw .invalidValue(name: key, value: "0", reason: "Use a positive number or -1")
        }
    }

    /// Groups the link keys among cluster-wide broker configs by link, without their prefixes.
    package static func values(in configs: [String: String]) -> [String: [String: String]] {
        var links: [String: [String: String]] = [:]
        for (name, value) in configs {
            if let (link, key) = LinkConfigs.split(name) { links[link, default: [:]][key] = value }
        }
        return links
    }

    /// Zero for a link that is not stored.
    package var id: KafkaUUID { values["id"].flatMap { KafkaUUID($0) } ?? .zero }
    /// Whether 0.2.0 has stored the link, or a cluster with such a node. It keeps their defaults.
    package var isLegacy: Bool { values["id"] != nil && values["version"] == nil }
    package var verdict: LinkVerdict { LinkVerdict(json: values[LinkVerdict.key]) }
    package var mode: Mode { Mode(rawValue: text("mode")) ?? .copy }
    package var acls: ACLScope { ACLScope(rawValue: text("acls")) ?? .none }
    package var sourceClusterID: String? { parsed["source.cluster.id"]?.text }
    package var isPaused: Bool { flag("paused") }
    package var isReverse: Bool { flag("reverse") }
    package var isDiscovered: Bool { flag("discovered") }
    package var copiesSchemas: Bool { flag("schemas") }
    package var copiesGroups: Bool { !text("groups").isEmpty }
    package var checksTombstones: Bool { flag("tombstone.check.enable") }
    package var followsRetention: Bool { text("retention") == "source" }
    package var replicationFactor: Int16 { Int16(clamping: number("replication.factor")) }
    package var fetchMaxBytes: Int64 { number("fetch.max.bytes") }
    package var syncIntervalMs: Int64 { number("sync.interval.ms") }
    package var quietMs: Int64 { number("promotion.quiet.ms") }
    package var producerIDLimit: Int64 { number("producer.id.limit") }

    /// `nil` for no limit.
    package var maxBytesPerSecond: Int64? {
        let rate = number("max.bytes.per.second")
        return rate > 0 ? rate : nil
    }

    /// Returns whether `topics` and `topics.exclude` select a topic.
    package func selects(topic: String) -> Bool {
        matches("topics", topic) && !matches("topics.exclude", topic)
    }

    /// Returns whether a topic matches `topics`, and `topics.exclude` omits it.
    package func excludes(topic: String) -> Bool {
        matches("topics.exclude", topic) && matches("topics", topic)
    }

    /// Returns whether `groups` selects a group.
    package func selects(group: String) -> Bool { copiesGroups && matches("groups", group) }

    private func matches(_ key: String, _ name: String) -> Bool {
        patterns[key]?.matches(name) == true
    }

    private func text(_ key: String) -> String { parsed[key]?.text ?? "" }
    private func flag(_ key: String) -> Bool { parsed[key]?.description == "true" }
    private func number(_ key: String) -> Int64 { Int64(parsed[key]?.description ?? "") ?? 0 }

    private static func checkSupported(_ values: [String: String]) throws(ConfigError) {
        for (key, value) in values.sorted(by: { $0.key < $1.key }) {
            guard let instead = LinkConfigs.definition(key)?.alternative(to: value) else {
                continue
            }
            let shown = key.hasSuffix(".passphrase") ? "(hidden)" : value
            throw .invalidValue(
                name: key, value: shown, reason: "A link does not support it. \(instead)")
        }
    }

    private static func check(name: String) throws(ConfigError) {
        let isLegal = name.allSatisfy {
            $0.isASCII && ($0.isLetter || $0.isNumber || $0 == "-" || $0 == "_")
        }
        if isLegal, 1...maxNameLength ~= name.count { return }
        throw .conflict(
            "'\(name)' is not a valid link name. Use 1 to \(maxNameLength) ASCII letters, digits, "
                + "'-' and '_'.")
    }

    private static func patterns(
        _ parsed: [String: ConfigValue]
    ) throws(ConfigError) -> [String: JavaBacktrackingPattern] {
        var patterns: [String: JavaBacktrackingPattern] = [:]
        for key in ["topics", "topics.exclude", "groups"] {
            let text = parsed[key]?.text ?? ""
            // A group's ID can contain line ends, which `.` must match.
            let flags = key == "groups" ? "(?s)" : ""
            do { patterns[key] = try JavaBacktrackingPattern(flags + text) } catch {
                throw .invalidValue(
                    name: key, value: text, reason: "Invalid regular expression: \(error)")
            }
        }
        return patterns
    }

    private static func servers(_ entries: [String]) throws(ConfigError) -> [HostPort] {
        let servers = entries.compactMap { HostPort($0) }.filter { 1...65535 ~= $0.port }
        if !servers.isEmpty, servers.count == entries.count { return servers }
        throw .invalidValue(
            name: "bootstrap.servers", value: entries.joined(separator: ","),
            reason: "Expected one or more addresses of the form HOST:PORT")
    }

    private static func start(_ text: String) throws(ConfigError) -> Int64? {
        if text == "earliest" { return nil }
        if text == "latest" { return -1 }
        if let time = Int64(text), time >= 0 { return time }
        throw .invalidValue(
            name: "start", value: text,
            reason: "Expected earliest, latest, or a time in milliseconds since 1970")
    }
}
