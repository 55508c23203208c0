import KafkaCoordinators
import KafkaText
import KafkaWire

/// The state of `GroupCopier` between rounds. Losing it only makes a promotion wait longer,
/// except for `moves` and `shareOffsets`.
final class GroupMemory {
    /// One position of one group.
    struct Key: Hashable {
        let group: UTF8Key
        let partition: TopicPartition

        init(_ offset: CopiedOffset) {
            group = UTF8Key(offset.group)
            partition = offset.partition
        }
    }

    /// A source's offset, and when it was first seen (monotonic ms).
    typealias Sighting = (offset: Int64, sinceMs: Int64)

    var sightings: UTF8Dictionary<[TopicPartition: Sighting]> = [:]
    /// The copied offsets that the source lacked in the last round.
    var missing: Set<Key> = []
    /// For each offset that a client has committed here, the source's when that was first seen.
    var moves: [Key: Int64] = [:]
    /// The start offsets that the link has given to share groups.
    var shareOffsets: UTF8Dictionary<[TopicPartition: CopiedOffset]> = [:]
    /// When the current promotion found each group without a pending first offset (monotonic ms).
    var probed: UTF8Dictionary<Int64> = [:]
    /// Whether the link was paused or has failed since the last round that left nothing open.
    var isInterrupted = false
}
