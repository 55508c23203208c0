import ConnectCore
public import KafkaConfig
import KafkaText

/// The rules for creating a source's topics: `topic.creation.*` (KIP-158).
public struct TopicRules: Sendable {
    /// The settings to create a topic with.
    public struct Rule: Sendable, Equatable {
        /// The partition count, or nil for the broker's default. The same applies to
        /// `replicationFactor`.
        public var partitions: Int32?
        public var replicationFactor: Int16?
        public var configs: [String: String] = [:]
    }

    private struct Group: Sendable {
        let include: [JavaPattern]
        let exclude: [JavaPattern]
        let rule: Rule
    }

    private static let prefix = "topic.creation."
    private let groups: [Group]
    private let defaults: Rule

    /// Parses the rules in a source's config. Returns nil if it has none.
    ///
    /// - Throws: `ConfigError` for an invalid number or pattern, or if the default group lacks its
    ///   partitions or replication factor.
    public init?(_ config: [String: String]) throws(ConfigError) {
        guard config.keys.contains(where: { $0.hasPrefix(Self.prefix) }) else { return nil }
        for key in ["default.replication.factor", "default.partitions"]
        where config[Self.prefix + key] == nil {
            throw .missing(name: Self.prefix + key)
        }
        defaults = try Self.rule("default", config, Rule())
        var groups: [Group] = []
        for name in (config["\(Self.prefix)groups"] ?? "").commaSeparated where name != "default" {
            groups.append(
                Group(
                    include: try Self.patterns("\(Self.prefix)\(name).include", config),
                    exclude: try Self.patterns("\(Self.prefix)\(name).exclude", config),
                    rule: try Self.rule(name, config, defaults)))
        }
        self.groups = groups
    }

    /// Returns the rule of the first group that matches the topic, or the default rule.
    public func rule(for topic: String) -> Rule {
        groups.first { group in
            !group.exclude.contains { $0.matches(topic) }
                && group.include.contains { $0.matches(topic) }
        }?.rule ?? defaults
    }

    private static func rule(
        _ name: String, _ config: [String: String], _ defaults: Rule
    ) throws(ConfigError) -> Rule {
        let prefix = "\(prefix)\(name)."
        var rule = defaults
        rule.configs = config.under(prefix)
        for key in ["include", "exclude", "partitions", "replication.factor"] {
            rule.configs[key] = nil
        }
        if let count: Int32 = try number("\(prefix)partitions", config) {
            rule.partitions = count == -1 ? nil : count
        }
        if let count: Int16 = try number("\(prefix)replication.factor", config) {
            rule.replicationFactor = count == -1 ? nil : count
        }
        return rule
    }

    private static func number<Number: FixedWidthInteger>(
        _ key: String, _ config: [String: String]
    ) throws(ConfigError) -> Number? {
        guard let text = config[key] else { return nil }
        guard let number = Number(text), number > 0 || number == -1 else {
            throw .invalidValue(
                name: key, value: text,
                reason: "Value must be at least 1, or -1 for the broker's default")
        }
        return number
    }

    private static func patterns(
        _ key: String, _ config: [String: String]
    ) throws(ConfigError) -> [JavaPattern] {
        try (config[key] ?? "").commaSeparated.filter { !$0.isEmpty }
            .map { text throws(ConfigError) in try JavaPattern(text, of: key) }
    }
}

extension String {
    /// Whether a regular expression matches the whole text. An invalid one matches nothing, so
    /// callers validate theirs with the config.
    package func isMatched(by pattern: String) -> Bool {
        do throws(DataError) { return try JavaPattern(pattern).matches(self) } catch {
            return false
        }
    }
}
