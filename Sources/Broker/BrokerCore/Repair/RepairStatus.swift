import KafkaWire

/// The progress of one segment's repair.
struct RepairStatus: Sendable {
    /// The stages of a repair.
    enum State: String, Sendable {
        case verifying
        case repairing
        /// The last attempt has failed, and is repeated.
        case blocked
    }

    let partition: TopicPartition
    let topicID: KafkaUUID
    /// The base offset of the segment.
    let segment: Offset
    /// Names the file and the fault.
    let reason: String
    var state = State.verifying
    /// The offsets that cannot be read.
    var ranges: [Range<Offset>] = []
    /// Why the repair is blocked.
    var obstacle: String?
    var bytesDone = 0
    var bytesTotal = 0

    /// For each range, the entry of `martlet.repair.accepted.loss` that accepts its loss.
    var lossNames: [String] {
        ranges.map { "\(topicID):\(partition.partition):\($0.lowerBound)-\($0.upperBound - 1)" }
    }
}
