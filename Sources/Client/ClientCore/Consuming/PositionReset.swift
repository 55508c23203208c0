package import KafkaWire

/// A move of a consumer's position by `auto.offset.reset`, because the position was invalid.
package struct PositionReset: Sendable, Equatable {
    /// Why a position was invalid.
    package enum Cause: Sendable, Equatable {
        /// The log does not contain this offset.
        case outOfRange(Offset)
        /// The position belongs to a deleted topic with the same name.
        case recreated
    }

    package let partition: TopicPartition
    package let cause: Cause
    /// The offset at which reading continues.
    package let offset: Offset

    /// The offsets that the consumer has moved past without reading them, if they are known.
    package var skipped: Range<Offset>? {
        guard case .outOfRange(let old) = cause, old < offset else { return nil }
        return old..<offset
    }
}

extension ConsumerCore {
    /// Removes and returns the resets since the last call. Consecutive resets of a partition count
    /// as one, with the first cause.
    package mutating func takeResets() -> [PositionReset] {
        defer { resets = [:] }
        return resets.values.sorted { $0.partition < $1.partition }
    }

    /// Logs and keeps the reset of a partition whose new position has been found.
    mutating func recordReset(of partition: ConsumedPartition, to offset: Offset) {
        guard let reason = partition.resetReason else { return }
        warnings.append("\(reason); auto.offset.reset continues at offset \(offset)")
        guard let cause = resets[partition.id]?.cause ?? partition.resetCause else { return }
        resets[partition.id] = PositionReset(partition: partition.id, cause: cause, offset: offset)
    }
}
