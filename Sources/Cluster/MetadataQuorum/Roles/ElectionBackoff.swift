import KafkaWire

/// Lengthens the timeouts of a quorum whose epochs keep ending without a commit (ADR 72).
///
/// A voter syncs its disk several times between a request for its vote and its first record of the
/// epoch. If the majority needs a voter with a slow disk, no fixed timeout is long enough.
struct ElectionBackoff {
    /// A handover or a split vote can take this many epochs.
    private static let ordinaryEpochs = 2
    private static let extensions = Backoff(first: 3000, longest: 12_000)

    private var lastEpoch = LeaderEpoch.none
    /// The epochs that this member has entered since it last saw a commit.
    private var count = 0

    /// The time that is added to each wait for a vote, a leader or a follower, in ms.
    var extraMs: Int64 {
        count > Self.ordinaryEpochs ? Self.extensions.delay(after: count - Self.ordinaryEpochs) : 0
    }

    /// Records the member's epoch after a change of its role.
    mutating func entered(_ epoch: LeaderEpoch) {
        if lastEpoch != .none, epoch > lastEpoch { count += 1 }
        lastEpoch = epoch
    }

    /// Records that the high watermark has advanced.
    mutating func committed() { count = 0 }
}
