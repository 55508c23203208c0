import KafkaWire

extension PartitionLog {
    /// Returns the base offset for a new segment that holds the offsets from `first` to `last`.
    ///
    /// This is the log end offset even if the leader's offsets have a gap there, because a gap
    /// between segments looks like data lost in a crash. The only exception is a gap too wide for
    /// one segment.
    func baseOfSegment(from first: Offset, to last: Offset) -> Offset {
        last - logEndOffset <= LogSegment.maxOffsetSpan ? logEndOffset : first
    }

    /// Rolls a new segment at `base` if the next append needs one. Returns whether it rolled.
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

    /// How much earlier than `segment.ms` the active segment rolls. Derived from its base offset
    /// and partition so that partitions do not all roll at once.
    private var rollJitterMs: Int64 {
        guard config.segmentJitterMs > 0 else { return 0 }
        let seed =
            UInt64(bitPattern: active.baseOffset.rawValue) &* 31
            &+ UInt64(bitPattern: Int64(topicPartition.partition))
        var generator = SplitMix64(seed: seed)
        return Int64.random(in: 0...config.segmentJitterMs, using: &generator)
    }

    /// Rolls a new segment at `baseOffset`. Syncing is left to the next flush.
    func rollSegment(at baseOffset: Offset, now: Int64) throws(FileError) {
        precondition(
            baseOffset > active.baseOffset || active.size > 0,
            "a segment with this base offset already exists")
        if active.size > 0 {
            try active.writeDeferred()
            active.tail.release()
            try active.noteEnd(at: baseOffset)
            try active.finishIndexes()
            try writeSnapshot(at: logEndOffset)
        }
        sometimes(.segmentRolled)
        unsynced.namesChanged()
        let segment: LogSegment
        do throws(FileError) {
            segment = try LogSegment.create(
                directory: directory, baseOffset: baseOffset,
                indexIntervalBytes: config.indexIntervalBytes, fileSystem: fileSystem, now: now)
        } catch {
            undoRoll(at: baseOffset)
            throw error
        }
        active.closeFiles()
        unsynced.add(active)
        manifest.markUnsynced()
        segments.roll(to: segment)
    }

    /// Removes the `.log` file of a segment whose creation failed, or else fails the log. Appends
    /// continue in the previous segment, which this file would truncate at the next start.
    private func undoRoll(at baseOffset: Offset) {
        let name = SegmentFileName(baseOffset: baseOffset, kind: .log)
        do throws(FileError) { try fileSystem.remove(directory + "/" + name.text) } catch {
            if !error.isNotFound { markFailed(error) }
        }
    }

    /// Writes a snapshot of the producer state at `offset`, without syncing it. The next flush
    /// writes a large one, because appends wait for this call.
    func writeSnapshot(at offset: Offset) throws(FileError) {
        guard offset > snapshots.offsets.last ?? logStartOffset else { return }
        let states = producerStates
        guard states.count > config.maxInlineSnapshotProducers else {
            return try writeSnapshot(
                ProducerSnapshot.encode(states, count: states.count), at: offset)
        }
        snapshots.deferWrite(of: states, at: offset)
        unsynced.namesChanged()
    }

    func writeSnapshot(_ bytes: [UInt8], at offset: Offset) throws(FileError) {
        try snapshots.write(bytes, at: offset, in: directory, fileSystem)
        unsynced.namesChanged()
    }
}
