import KafkaProtocol
import KafkaRecords
import KafkaWire

/// Builds the state of a log's producers from the latest snapshot and the batches after it.
struct ProducerReplay {
    let directory: String
    let fileSystem: any FileSystem
    let expirationMs: Int64
    let now: Int64
    /// The snapshots whose files may not be written yet.
    private var deferred: [Offset: ProducerStates] = [:]

    init(loader: SegmentLoader) {
        directory = loader.directory
        fileSystem = loader.fileSystem
        expirationMs = loader.config.producerIDExpirationMs
        now = loader.now
    }

    init(log: PartitionLog, now: Int64) {
        directory = log.directory
        fileSystem = log.fileSystem
        expirationMs = log.config.producerIDExpirationMs
        self.now = now
        deferred = log.snapshots.deferred
    }

    /// Returns the producer table as of `end`. Deletes snapshots that are corrupt or outside the
    /// log.
    ///
    /// Deleted records are replayed if they are still on disk. Unlike in Kafka, a snapshot at the
    /// first segment's base offset is kept: it covers producers whose records are all gone, so that
    /// their retries are still detected as duplicates.
    ///
    /// - Parameter first: the base offset of the first segment.
    func table(
        upTo end: Offset, _ segments: [LogSegment], from first: Offset,
        _ snapshots: inout [Offset]
    ) throws(FileError) -> ProducerTable {
        if PlantedBug.lostProducers.isPlanted { return ProducerTable(endOffset: end) }
        for stray in snapshots where stray > end || stray < first { try remove(stray) }
        snapshots.removeAll { $0 > end || $0 < first }
        var table = ProducerTable(endOffset: first)
        while let latest = snapshots.last {
            if let found = try read(latest) {
                table = found
                break
            }
            try remove(latest)
            snapshots.removeLast()
        }
        for (index, segment) in segments.enumerated() {
            let next = index + 1 < segments.count ? segments[index + 1].baseOffset : end
            guard next > table.endOffset, segment.baseOffset < end, segment.size > 0 else {
                continue
            }
            let position = try Self.position(of: table.endOffset, in: segment)
            try Self.replay(segment, at: position, from: table.endOffset, upTo: end, &table)
        }
        table.endOffset = end
        return table
    }

    /// Returns where the replay of a segment starts. Damage limits it to the batches before the
    /// damage, and is reported when the records are read.
    private static func position(of offset: Offset, in segment: LogSegment) throws(FileError) -> Int
    {
        let order = BatchOrder(
            gaps: GapRules(denseFrom: Offset(.max)), next: segment.baseOffset, end: Offset(.max))
        do throws(FileError) {
            return try segment.batch(holding: offset, order)?.position ?? segment.size
        } catch {
            guard error.isDamage else { throw error }
            return 0
        }
    }

    private func remove(_ snapshot: Offset) throws(FileError) {
        try SnapshotFiles.remove(snapshot, in: directory, fileSystem)
    }

    /// Returns the unexpired producers of a snapshot, or `nil` if it is corrupt.
    private func read(_ snapshot: Offset) throws(FileError) -> ProducerTable? {
        var table = ProducerTable(endOffset: snapshot)
        func accept(_ stored: ProducerState) {
            var state = stored
            // The snapshot has no timestamp for this producer, so start its expiration period now.
            if state.lastTimestamp < 0 { state.lastTimestamp = now }
            if !state.isExpired(now: now, after: expirationMs) { table.store(state) }
        }
        if let states = deferred[snapshot] {
            for state in states { accept(state) }
            return table
        }
        let limit = ProducerSnapshot.sizeLimit
        let path = SnapshotFiles.path(snapshot, in: directory)
        guard let bytes = try fileSystem.readFile(path, limit: limit) else { return nil }
        do throws(WireError) { try ProducerSnapshot.decode(bytes, accept) } catch { return nil }
        return table
    }

    /// Applies the batches from `start` to `end` to `table`, scanning from position `first`.
    static func replay(
        _ segment: LogSegment, at first: Int, from start: Offset, upTo end: Offset,
        _ table: inout ProducerTable
    ) throws(FileError) {
        var changed = table
        try segment.walk(from: first, to: segment.size) {
            header, position throws(FileError) in
            guard header.baseOffset < end else { return false }
            if header.hasProducerID, header.nextOffset > start {
                var bytes: [UInt8] = []
                if header.isControl {
                    bytes = try segment.file().readBytes(at: position, count: header.sizeInBytes)
                }
                // Bytes have no padding.
                _ = unsafe Self.take(header, bytes.span.bytes, at: 0, &changed)
            }
            return true
        }
        table = changed
    }

    /// Applies a batch from the log to `table` and returns the transactions that it aborts. For a
    /// control batch, `bytes` must contain the batch at `position`.
    static func take(
        _ header: RecordBatchHeader, _ bytes: RawSpan, at position: Int,
        _ table: inout ProducerTable
    ) -> [AbortedTransaction] {
        var staging = ProducerStaging()
        do throws(AppendError) {
            if header.isControl {
                guard let marker = marker(header, bytes, at: position) else { return [] }
                try staging.add(
                    marker, header, at: header.lastOffset, origin: nil, transactionVersion: 0,
                    table)
            } else {
                try staging.add(header, baseOffset: header.baseOffset, origin: nil, table)
            }
        } catch {
            preconditionFailure("replaying a stored batch must not fail validation")
        }
        return staging.commit(to: &table)
    }

    /// Returns `nil` for a control batch that is not a transaction marker.
    static func marker(
        _ header: RecordBatchHeader, _ bytes: RawSpan, at position: Int
    ) -> TransactionEnd? {
        do throws(WireError) {
            return try TransactionEnd(bytes, at: position, header)
        } catch {
            return nil
        }
    }
}
