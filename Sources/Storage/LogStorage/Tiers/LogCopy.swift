import KafkaWire

extension PartitionLog {
    /// Ends a copy of another log's batches: rolls a new segment at `end`, which is above the last
    /// batch if compaction has removed the last offsets, and adopts that log's leader epochs.
    ///
    /// - Precondition: `end` is not below the log end offset.
    package func endCopy(at end: Offset, epochs history: [EpochStart]) throws(LogError) {
        try failingLog { () throws(FileError) in
            if gapLimit != nil { try setGapLimit(end) }
            if end > logEndOffset { manifest.allowGaps(below: end) }
            offsets.skip(to: end)
            producers.endOffset = end
            if end > active.baseOffset { try rollSegment(at: end, now: now) }
            epochs.replace(with: LeaderEpochCache(history, from: logStartOffset, upTo: end))
        }
    }
}
