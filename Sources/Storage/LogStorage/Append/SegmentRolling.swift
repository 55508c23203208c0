import KafkaWire

extension PartitionLog {
    /// Where a segment begins that is made for the offsets from `first` to `last`.
    ///
    /// At the log's end even when the leader's offsets have a gap there: a segment that does not
    /// begin where the one before ends looks as if a crash had lost something. Only a gap wider
    /// than a segment can't be had in one.
    func baseOfSegment(from first: Offset, to last: Offset) -> Offset {
        last - logEndOffset <= LogSegment.maxOffsetSpan ? logEndOffset : first
    }

    /// Begins a new segment at `base` if the next append needs one. Whether it did.
    func rollIfNeeded(
        _ byteCount: Int, at base: Offset, _ last: Offset, _ maxTimestamp: Int64, _ now: Int64
    ) throws(FileError) -> Bool {
        guard
            try active.shouldRoll(
                appendConfig, jitterMs: rollJitterMs, byteCount: byteCount, lastOffset: last,
                maxTimestamp: maxTimestamp, now: now)
        else { return false }
        try rollSegment(at: base, now: now)
        return true
    }

    /// How much earlier than `segment.ms` the active segment rolls: drawn from its name, so that
    /// partitions do not roll all at once.
    private var rollJitterMs: Int64 {
        guard config.segmentJitterMs > 0 else { return 0 }
        let seed =
            UInt64(bitPattern: active.baseOffset.rawValue) &* 31
            &+ UInt64(bitPattern: Int64(topicPartition.partition))
        var generator = SplitMix64(seed: seed)
        return Int64.random(in: 0...config.segmentJitterMs, using: &generator)
    }

    /// Begins a new segment at `baseOffset`. Nothing is synced here: the next flush does that.
    func rollSegment(at baseOffset: Offset, now: Int64) throws(FileError) {
        precondition(
            baseOffset > active.baseOffset || active.size > 0, "a segment of that name exists")
        if active.size > 0 {
            try active.writeDeferred()
            try active.finishIndexes()
            try writeSnapshot(at: logEndOffset)
        }
        sometimes(.segmentRolled)
        let segment = try LogSegment.create(
            directory: directory, baseOffset: baseOffset,
            indexIntervalBytes: config.indexIntervalBytes, fileSystem: fileSystem, now: now)
        active.closeFiles()
        unsynced.segments.append(active)
        unsynced.names = true
        segments.append(segment)
    }

    /// Writes the producers' state as of `offset`, not durably.
    func writeSnapshot(at offset: Offset) throws(FileError) {
        guard offset > snapshots.last ?? logStartOffset else { return }
        let file = try fileSystem.open(snapshotPath(offset), .create)
        let bytes = ProducerSnapshot.encode(producers.sorted)
        try file.truncate(to: 0)
        // Bytes have no padding.
        try unsafe file.write(bytes.span.bytes, at: 0)
        snapshots.append(offset)
        unsynced.snapshots.append(offset)
        unsynced.names = true
    }

    func snapshotPath(_ offset: Offset) -> String {
        directory + "/" + SegmentFileName(baseOffset: offset, kind: .producerSnapshot).text
    }
}
