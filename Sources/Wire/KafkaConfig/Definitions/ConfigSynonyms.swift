/// A broker key whose value serves as the default of a topic key.
public struct ConfigSynonym: Sendable, Equatable {
    /// The unit of a broker key whose topic key is in milliseconds.
    public enum Unit: Int64, Sendable {
        case same = 1
        case minutes = 60_000
        case hours = 3_600_000
    }

    /// Name of the broker key.
    public let name: String
    /// Unit of its value.
    public let unit: Unit

    /// Converts a broker value to the unit of the topic key. A negative retention becomes -1,
    /// meaning unlimited.
    public func convert(_ value: ConfigValue) -> ConfigValue {
        guard let number = value.number else { return value }
        if number < 0, Self.retentionTimes.contains(name) { return .number(-1) }
        // This cannot overflow, because keys in minutes and hours are 32-bit.
        return .number(number * unit.rawValue)
    }

    private static let retentionTimes = [
        "log.retention.ms", "log.retention.minutes", "log.retention.hours",
    ]
}

extension TopicConfigs {
    /// Returns the broker keys that provide a topic key's default, highest precedence first; empty
    /// if there are none.
    public static func synonyms(_ name: String) -> [ConfigSynonym] { synonymTable[name] ?? [] }

    /// Returns the topic defaults, by topic key, for the broker keys that `value` provides.
    static func defaults(_ value: (String) -> ConfigValue?) -> [String: ConfigValue] {
        var defaults: [String: ConfigValue] = [:]
        for (name, synonyms) in synonymTable {
            for synonym in synonyms {
                guard let value = value(synonym.name) else { continue }
                defaults[name] = synonym.convert(value)
                break
            }
        }
        return defaults
    }

    private static let synonymTable: [String: [ConfigSynonym]] = {
        var table: [String: [ConfigSynonym]] = [:]
        for (topicKey, brokerKey) in plainSynonyms {
            table[topicKey] = [ConfigSynonym(name: brokerKey, unit: .same)]
        }
        table["segment.ms"] = [
            ConfigSynonym(name: "log.roll.ms", unit: .same),
            ConfigSynonym(name: "log.roll.hours", unit: .hours),
        ]
        table["segment.jitter.ms"] = [
            ConfigSynonym(name: "log.roll.jitter.ms", unit: .same),
            ConfigSynonym(name: "log.roll.jitter.hours", unit: .hours),
        ]
        table["retention.ms"] = [
            ConfigSynonym(name: "log.retention.ms", unit: .same),
            ConfigSynonym(name: "log.retention.minutes", unit: .minutes),
            ConfigSynonym(name: "log.retention.hours", unit: .hours),
        ]
        table["flush.ms"] = [
            ConfigSynonym(name: "log.flush.interval.ms", unit: .same),
            ConfigSynonym(name: "log.flush.scheduler.interval.ms", unit: .same),
        ]
        return table
    }()

    private static let plainSynonyms: [(String, String)] = [
        ("segment.bytes", "log.segment.bytes"),
        ("segment.index.bytes", "log.index.size.max.bytes"),
        ("flush.messages", "log.flush.interval.messages"),
        ("retention.bytes", "log.retention.bytes"),
        ("max.message.bytes", "message.max.bytes"),
        ("index.interval.bytes", "log.index.interval.bytes"),
        ("delete.retention.ms", "log.cleaner.delete.retention.ms"),
        ("min.compaction.lag.ms", "log.cleaner.min.compaction.lag.ms"),
        ("max.compaction.lag.ms", "log.cleaner.max.compaction.lag.ms"),
        ("file.delete.delay.ms", "log.segment.delete.delay.ms"),
        ("min.cleanable.dirty.ratio", "log.cleaner.min.cleanable.ratio"),
        ("cleanup.policy", "log.cleanup.policy"),
        ("unclean.leader.election.enable", "unclean.leader.election.enable"),
        ("min.insync.replicas", "min.insync.replicas"),
        ("compression.type", "compression.type"),
        ("compression.gzip.level", "compression.gzip.level"),
        ("compression.lz4.level", "compression.lz4.level"),
        ("compression.zstd.level", "compression.zstd.level"),
        ("preallocate", "log.preallocate"),
        ("message.timestamp.type", "log.message.timestamp.type"),
        ("message.timestamp.before.max.ms", "log.message.timestamp.before.max.ms"),
        ("message.timestamp.after.max.ms", "log.message.timestamp.after.max.ms"),
        ("local.retention.ms", "log.local.retention.ms"),
        ("local.retention.bytes", "log.local.retention.bytes"),
        ("remote.copy.lag.ms", "log.remote.copy.lag.ms"),
        ("remote.copy.lag.bytes", "log.remote.copy.lag.bytes"),
        ("martlet.remote.upload.interval.ms", "martlet.remote.upload.interval.ms"),
    ]
}

extension GroupConfigs {
    /// The broker key that gives a group key its default; nil when there is none.
    public static func brokerSynonym(_ name: String) -> String? {
        if name == "streams.assignor.name" { return "group.streams.assignors" }
        if withoutSynonym.contains(name) || name.hasPrefix("martlet.") { return nil }
        return definition(name) == nil ? nil : "group." + name
    }

    private static let withoutSynonym = [
        "share.auto.offset.reset", "share.isolation.level", "share.renew.acknowledge.enable",
        "errors.deadletterqueue.topic.name", "errors.deadletterqueue.copy.record.enable",
    ]
}
