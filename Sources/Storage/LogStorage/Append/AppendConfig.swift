import KafkaRecords

/// The log settings that every append reads. Unlike `LogConfig`, it needs no reference counting.
struct AppendConfig {
    let segmentBytes: Int
    let segmentMs: Int64
    let segmentIndexBytes: Int
    let compact: Bool
    let isRestricted: Bool
    let maxMessageBytes: Int
    let timestampType: TimestampType
    let timestampBeforeMaxMs: Int64
    let timestampAfterMaxMs: Int64
    let compressionType: CompressionType?
    let compressionLevel: Int?
    let maxDecompressedBatchBytes: Int

    init(_ config: LogConfig) {
        segmentBytes = config.segmentBytes
        segmentMs = config.segmentMs
        segmentIndexBytes = config.segmentIndexBytes
        compact = config.compact
        isRestricted = config.isReadOnly || config.access != .writable
        maxMessageBytes = config.maxMessageBytes
        timestampType = config.timestampType
        timestampBeforeMaxMs = config.timestampBeforeMaxMs
        timestampAfterMaxMs = config.timestampAfterMaxMs
        compressionType = config.compressionType
        compressionLevel = config.compressionLevel
        maxDecompressedBatchBytes = config.maxDecompressedBatchBytes
    }
}
