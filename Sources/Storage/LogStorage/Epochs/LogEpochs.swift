import KafkaWire

/// The leader epochs of an open log. Every change makes the next flush write them.
struct LogEpochs {
    private(set) var cache: LeaderEpochCache
    /// Whether the epochs have changed since `leader-epoch-checkpoint` was written.
    private(set) var isUnsynced: Bool

    init(_ cache: LeaderEpochCache, isUnsynced: Bool) {
        self.cache = cache
        self.isUnsynced = isUnsynced
    }

    /// Records that `epoch` starts at `offset`, unless it started earlier.
    @inline(__always)
    mutating func assign(_ epoch: LeaderEpoch, at offset: Offset) {
        if cache.assign(epoch, at: offset) { isUnsynced = true }
    }

    /// Removes the epochs that start at or after `offset`. Returns whether there were any.
    @discardableResult
    mutating func truncate(fromEnd offset: Offset) -> Bool {
        guard cache.truncate(fromEnd: offset) else { return false }
        isUnsynced = true
        return true
    }

    /// Removes the part of the history below `offset`.
    mutating func truncate(fromStart offset: Offset) {
        if cache.truncate(fromStart: offset) { isUnsynced = true }
    }

    /// Replaces the whole history, for a log that restarts or is a copy.
    mutating func replace(with history: LeaderEpochCache) {
        cache = history
        isUnsynced = true
    }

    /// Replaces the history within `range` with the epochs of the batches there.
    mutating func correct(_ range: Range<Offset>, to found: [EpochStart]) {
        let end = range.upperBound
        var later = cache
        later.truncate(fromStart: end)
        cache.truncate(fromEnd: range.lowerBound)
        for entry in found { cache.assign(entry.epoch, at: entry.startOffset) }
        for entry in later.entries where entry.epoch > cache.latest {
            cache.assign(entry.epoch, at: entry.startOffset)
        }
        isUnsynced = true
    }

    /// Records that a flush has stored `text`. The epochs may have changed again since it started.
    mutating func flushed(_ text: String) {
        if text == cache.text { isUnsynced = false }
    }
}
