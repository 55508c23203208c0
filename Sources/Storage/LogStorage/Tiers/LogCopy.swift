import KafkaWire

extension PartitionLog {
    /// Ends a copy of another log's batches: rolls a new segment at `end`, which is above the last
    /// batch if compaction has removed the last offsets, and adopts that log's leader epochs.
    ///
    /// - Precondition: `end` is not below the log end offset.
    package func endCopy(at end: Offset, epochs history: [EpochStart]) throws(LogError) {
        precondition(end >= logEndOffset, "a copy cannot end below its last batch")
        try failingLog { () throws(FileError) in
            if gapLimit != nil { try setGapLimit(end) }
            if end > logEndOffset { allowGaps(below: end) }
            logEndOffset = end
            producers.endOffset = end
            if end > active.baseOffset { try rollSegment(at: end, now: now) }
            epochs = LeaderEpochCache()
            for entry in history { epochs.assign(entry.epoch, at: entry.startOffset) }
            epochs.truncate(fromStart: logStartOffset)
            epochs.truncate(fromEnd: end)
            unsynced.epochs = true
        }
    }
}
