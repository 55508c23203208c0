import KafkaWire

extension RecordBatchHeader {
    /// The largest timestamp known from the header. It is at least the first record's, because logs
    /// contain batches whose writer left `maxTimestamp` at -1.
    public var latestKnownTimestamp: Int64 {
        // Ignore the base timestamp if it is not the first record's timestamp: with log-append time
        // it is the producer's, and after compaction it may be a delete horizon.
        timestampType == .logAppendTime || deleteHorizonMs != nil
            ? maxTimestamp : max(maxTimestamp, baseTimestamp)
    }
    /// Whether `maxTimestamp` is evidently wrong, because the first record's timestamp is larger.
    public var hasInvalidMaxTimestamp: Bool { maxTimestamp < latestKnownTimestamp }
}
