import KafkaRecords
public import KafkaWire

/// A record found by its timestamp.
public struct TimestampedOffset: Equatable, Sendable {
    /// Milliseconds since the epoch; -1 when it was not looked at.
    public var timestamp: Int64
    public var offset: Offset
    public var leaderEpoch: LeaderEpoch

    public init(timestamp: Int64, offset: Offset, leaderEpoch: LeaderEpoch) {
        self.timestamp = timestamp
        self.offset = offset
        self.leaderEpoch = leaderEpoch
    }
}

extension PartitionLog {
    /// Where the first segment begins: at or below `logStartOffset`.
    public var firstSegmentOffset: Offset { segments.first?.baseOffset ?? logStartOffset }

    /// The first record below `end` whose timestamp is at least `timestamp` (KIP-79); markers of
    /// transactions count, as with Apache Kafka.
    public func offset(
        forTimestamp timestamp: Int64, upTo end: Offset
    ) throws(LogError) -> TimestampedOffset? {
        try reading { () throws(FileError) in
            for segment in segments where try segment.maxTimestamp().timestamp >= timestamp {
                let near = try segment.loadedIndexes().time.entry(atOrBelow: timestamp).offset
                guard let found = try record(in: segment, from: near, notBefore: timestamp)
                else { continue }
                return found.offset < end ? found : nil
            }
            return nil
        }
    }

    /// The first of the records with the largest timestamp of all (KIP-734), which may be a marker;
    /// `nil` in an empty log.
    public func maxTimestampOffset() throws(LogError) -> TimestampedOffset? {
        try reading { () throws(FileError) in
            var largest: (segment: LogSegment, timestamp: Int64)?
            for segment in segments {
                let timestamp = try segment.maxTimestamp().timestamp
                if largest == nil || timestamp > largest?.timestamp ?? -1 {
                    largest = (segment, timestamp)
                }
            }
            guard let (segment, timestamp) = largest else { return nil }
            let near = try segment.loadedIndexes().time.entry(
                atOrBelow: timestamp.saturatingDifference(1)
            ).offset
            return try record(in: segment, from: near, notBefore: timestamp)
        }
    }

    /// The first record of `segment` in or after the batch that holds `near` whose timestamp is at
    /// least `timestamp`; batches that are all earlier by their headers are passed over.
    private func record(
        in segment: LogSegment, from near: Offset, notBefore timestamp: Int64
    ) throws(FileError) -> TimestampedOffset? {
        guard let start = try segment.batch(holding: max(near, logStartOffset)) else { return nil }
        var found: TimestampedOffset?
        // Of a batch whose header is silent only the begin is known: it is looked into once the
        // batch after it begins too late.
        var silent: LogSegment.Found?
        try segment.walk(from: start.position, to: segment.size) {
            (header, position) throws(FileError) in
            let batch = LogSegment.Found(header: header, position: position)
            guard header.latestKnownTimestamp >= timestamp else {
                silent = header.isSilentOnTime ? batch : nil
                return true
            }
            if let silent { found = try record(in: silent, of: segment, notBefore: timestamp) }
            silent = nil
            if found == nil { found = try record(in: batch, of: segment, notBefore: timestamp) }
            return found == nil
        }
        if let silent, found == nil {
            found = try record(in: silent, of: segment, notBefore: timestamp)
        }
        return found
    }

    private func record(
        in batch: LogSegment.Found, of segment: LogSegment, notBefore timestamp: Int64
    ) throws(FileError) -> TimestampedOffset? {
        let header = batch.header
        let bytes = try segment.bytes(of: batch)
        let records: [Record]
        do throws(BatchError) {
            // Bytes have no padding.
            let span = unsafe bytes.span.bytes
            records = try BatchReader.records(span, limit: config.maxDecompressedBatchBytes)
        } catch {
            // What cannot be unpacked is found by its header.
            return TimestampedOffset(
                timestamp: header.latestKnownTimestamp, offset: header.baseOffset,
                leaderEpoch: header.partitionLeaderEpoch)
        }
        let record = records.first { $0.offset >= logStartOffset && $0.timestamp >= timestamp }
        return record.map {
            TimestampedOffset(
                timestamp: $0.timestamp, offset: $0.offset,
                leaderEpoch: header.partitionLeaderEpoch)
        }
    }
}
