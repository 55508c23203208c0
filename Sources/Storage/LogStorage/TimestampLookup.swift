import KafkaRecords
public import KafkaWire

/// A record found by its timestamp.
public struct TimestampedOffset: Equatable, Sendable {
    /// Milliseconds since the epoch; -1 if the timestamp was not read.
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
    /// The base offset of the first segment, which is at or below `localStartOffset`.
    public var firstSegmentOffset: Offset { segments[0].baseOffset }

    /// Returns the first record below `end` whose timestamp is at least `timestamp` (KIP-79).
    /// Transaction markers are included, as in Apache Kafka.
    public func offset(
        forTimestamp timestamp: Int64, upTo end: Offset
    ) throws(LogError) -> TimestampedOffset? {
        try reading { () throws(FileError) in
            for index in access.timestamps.firstCandidate(for: timestamp)..<segments.count {
                let segment = segments[index]
                let order = order(ofSegment: index)
                var ceiling = Int64.min
                if order.end > logStartOffset {
                    ceiling = try segment.maxTimestamp().timestamp
                    if ceiling >= timestamp {
                        let near = try segment.loadedIndexes().time.entry(atOrBelow: timestamp)
                        let found = try record(in: segment, from: near.offset, notBefore: timestamp)
                        if let found { return found.offset < end ? found : nil }
                        // Missing records were not ruled out for a later time.
                        if try lacksRecords(afterSegment: index) { ceiling = .max }
                    } else if try lacksRecords(afterSegment: index) {
                        // The result may be among missing records, unless later ones are too early.
                        ceiling = max(ceiling, try segments[index + 1].firstTimestamp() ?? .max)
                        if ceiling >= timestamp {
                            throw order.missingRecords(after: segment.path(.log))
                        }
                    }
                }
                if segment !== active { access.timestamps.passed(index, ceiling: ceiling) }
            }
            return nil
        }
    }

    /// Returns the first record with the log's largest timestamp (KIP-734), which may be a marker,
    /// or `nil` if the log is empty.
    public func maxTimestampOffset() throws(LogError) -> TimestampedOffset? {
        try reading { () throws(FileError) in
            var timestamp = try active.maxTimestamp().timestamp
            while case let index = access.timestamps.comparedCount, index < segments.count - 1 {
                let largest = try segments[index].maxTimestamp().timestamp
                // Rebuilding a corrupt index resets the summary.
                if access.timestamps.comparedCount == index { access.timestamps.compare(largest) }
            }
            var segment = active
            if let closed = access.timestamps.largest, closed.timestamp >= timestamp {
                segment = segments[closed.index]
                timestamp = closed.timestamp
            }
            let near = try segment.loadedIndexes().time.entry(
                atOrBelow: timestamp.saturatingDifference(1)
            ).offset
            return try record(in: segment, from: near, notBefore: timestamp)
        }
    }

    /// Returns the first record of `segment` whose timestamp is at least `timestamp`, starting at
    /// the batch that contains `near`. Batches whose headers show only earlier timestamps are
    /// skipped.
    private func record(
        in segment: LogSegment, from near: Offset, notBefore timestamp: Int64
    ) throws(FileError) -> TimestampedOffset? {
        var order = order(ofSegment: segmentIndex(of: segment.baseOffset))
        let first = max(near, logStartOffset)
        let start = try segment.batch(holding: first, order)
        order.next = start?.header.baseOffset ?? first
        var found: TimestampedOffset?
        // If a header has no maximum timestamp, only the batch's first timestamp is known. Its
        // records are read once the next batch reaches the target timestamp.
        var unreliableBatch: LogSegment.Found?
        try segment.walk(from: start?.position ?? segment.size, checking: &order) {
            batch throws(FileError) in
            let header = batch.header
            guard header.latestKnownTimestamp >= timestamp else {
                unreliableBatch = header.hasInvalidMaxTimestamp ? batch : nil
                return true
            }
            if let unreliableBatch {
                found = try record(in: unreliableBatch, of: segment, notBefore: timestamp)
            }
            unreliableBatch = nil
            if found == nil { found = try record(in: batch, of: segment, notBefore: timestamp) }
            return found == nil
        }
        if let unreliableBatch, found == nil {
            found = try record(in: unreliableBatch, of: segment, notBefore: timestamp)
        }
        guard found != nil || order.isComplete else {
            throw order.missingRecords(after: segment.path(.log))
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
            // Fall back to the header if the batch cannot be decompressed.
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
