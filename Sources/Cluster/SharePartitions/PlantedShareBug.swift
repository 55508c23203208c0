/// A deliberate bug in a share-partition that the simulator must detect (ADR 9). In release builds
/// `isPlanted` is the constant false.
package enum PlantedShareBug: String, CaseIterable, Sendable {
    /// An acknowledgement succeeds before its state is committed.
    case shareEarlyAck = "share-early-ack"
    /// A new leader treats the offsets between stored ranges as finished.
    case shareSkippedHole = "share-skipped-hole"
    /// A new leader ignores the stored ranges.
    case shareIgnoredRanges = "share-ignored-ranges"
    /// The stored start offset passes records that are still acquired.
    case shareEagerStart = "share-eager-start"
    /// Closing a session also releases the records of other members.
    case shareForeignRelease = "share-foreign-release"
    /// A record's successor with the same key is freed when the record is released.
    case shareEarlyKey = "share-early-key"
    /// A record whose key becomes free is delivered although its delay has not passed.
    case shareIgnoredDelay = "share-ignored-delay"

    #if DEBUG || PLANTED_BUGS
        @TaskLocal package static var active: PlantedShareBug?
    #endif

    /// Whether the simulation enabled this bug.
    var isPlanted: Bool {
        #if DEBUG || PLANTED_BUGS
            Self.active == self
        #else
            false
        #endif
    }
}
