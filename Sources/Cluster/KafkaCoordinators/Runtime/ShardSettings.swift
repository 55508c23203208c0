public import KafkaConfig
public import KafkaRecords

/// How a coordinator writes to its partition.
public struct ShardSettings: Sendable {
    /// The compression of appended records.
    public var compression = CompressionType.none
    /// How long a response may wait for the log to be committed, in ms; `nil` for no limit.
    public var commitTimeoutMs: Int64?

    public init() {}

    /// Returns the group coordinator's settings from a node's static configs.
    public static func groups(_ configs: ConfigSet) -> ShardSettings {
        var settings = ShardSettings(codec: configs.numberIfSet(.offsetsTopicCompressionCodec))
        settings.commitTimeoutMs = configs.numberIfSet(.offsetsCommitTimeoutMs)
        return settings
    }

    /// Returns the share coordinator's settings from a node's static configs.
    public static func shares(_ configs: ConfigSet) -> ShardSettings {
        ShardSettings(codec: configs.numberIfSet(.shareCoordinatorStateTopicCompressionCodec))
    }

    private init(codec: Int64?) {
        compression = codec.flatMap { Int8(exactly: $0) }.flatMap(CompressionType.init) ?? .none
    }
}
