/// The distances at which a cluster continues the leader epochs and producer IDs of another one,
/// after a restore or the promotion of a link.
package enum TakeoverGaps {
    /// Added to each leader epoch, because the other cluster may have held elections that this one
    /// never saw. Java consumers ignore a leader whose epoch is below one that they have seen.
    package static let epoch: Int32 = 1000
    /// New producer IDs start at a multiple of 2 to this power, far above all that were in use.
    package static let producerIDShift: Int64 = 40
    /// The number of such multiples among which one takeover chooses.
    package static let producerIDRanges: Int64 = 1024
    /// The highest multiple that counts as used, which leaves room for later ones.
    private static let maxRange: Int64 = 1 << 22

    /// Returns the start of a random range of producer IDs above the range with number `used`.
    package static func producerID(
        afterRange used: Int64, using random: inout some RandomNumberGenerator
    ) -> Int64 {
        (min(used, maxRange) + .random(in: 2...producerIDRanges, using: &random)) << producerIDShift
    }
}
