import KafkaWire

/// The progress of one segment's repair.
package struct RepairStatus: Sendable {
    /// The stages of a repair.
    package enum State: String, Sendable {
        case verifying
        case repairing
        /// The last attempt has failed, and is repeated.
        case blocked
    }

    package let partition: TopicPartition
    package let topicID: KafkaUUID
    /// The base offset of the segment.
    package let segment: Offset
    /// Names the file and the fault.
    package let reason: String
    package var state = State.verifying
    /// The offsets that cannot be read.
    package var ranges: [Range<Offset>] = []
    /// Why the repair is blocked.
    package var obstacle: String?
    package var bytesDone = 0
    package var bytesTotal = 0

    package init(partition: TopicPartition, topicID: KafkaUUID, segment: Offset, reason: String) {
        self.partition = partition
        self.topicID = topicID
        self.segment = segment
        self.reason = reason
    }

    /// For each range, the entry of `martlet.repair.accepted.loss` that accepts its loss.
    package var lossNames: [String] {
        ranges.map { "\(topicID):\(partition.partition):\($0.lowerBound)-\($0.upperBound - 1)" }
    }
}
