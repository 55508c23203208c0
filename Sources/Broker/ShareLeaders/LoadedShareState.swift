import KafkaCoordinators
import KafkaWire
import SharePartitions

/// The stored state of a share-partition, with a start offset.
package struct LoadedShareState {
    let stateEpoch: Int32
    let startOffset: Int64
    var ranges: [StoredRange] = []

    package init(stateEpoch: Int32, startOffset: Int64) {
        self.stateEpoch = stateEpoch
        self.startOffset = startOffset
    }

    /// Validates a stored state that has a start offset.
    package static func parse(_ state: ShareState) -> Result<LoadedShareState, ShareError> {
        var loaded = LoadedShareState(
            stateEpoch: state.stateEpoch, startOffset: min(state.startOffset, .max - 1))
        for batch in state.batches {
            guard let kind = StoredRange.State(rawValue: batch.deliveryState),
                batch.firstOffset >= 0, batch.firstOffset <= batch.lastOffset,
                batch.lastOffset < .max - 1
            else {
                let message =
                    "The stored range \(batch.firstOffset) to \(batch.lastOffset) with state "
                    + "\(batch.deliveryState) is invalid. Reset the group's offsets."
                return .failure(ShareError(.unknownServerError, message))
            }
            let offsets = batch.firstOffset..<batch.lastOffset + 1
            loaded.ranges.append(StoredRange(offsets, kind, deliveryCount: batch.deliveryCount))
        }
        return .success(loaded)
    }
}

extension ShareError {
    /// Creates the client's error for a coordinator error after which the share-partition in memory
    /// is invalid. Returns `nil` for other errors.
    package init?(fencedBy error: ShareStateError) {
        switch error.code {
        case .fencedLeaderEpoch, .fencedStateEpoch: self.init(.notLeaderOrFollower, error.message)
        case .unknownTopicOrPartition, .groupIDNotFound, .invalidRequest:
            self.init(
                .unknownTopicOrPartition,
                "The share group has no state for this partition. Join the group with a "
                    + "subscription to the topic, and fetch only assigned partitions.")
        default: return nil
        }
    }
}

extension ShareStateWrite {
    /// Creates the coordinator's form of a share-partition's write.
    init(_ write: StateWrite, stateEpoch: Int32, _ leaderEpoch: LeaderEpoch) {
        self.init(
            stateEpoch: stateEpoch, leaderEpoch: leaderEpoch.rawValue,
            startOffset: write.startOffset,
            deliveryCompleteCount: Int32(clamping: write.finishedCount),
            batches: write.ranges.map {
                ShareStateBatch(
                    firstOffset: $0.offsets.lowerBound, lastOffset: $0.offsets.upperBound - 1,
                    deliveryState: $0.state.rawValue, deliveryCount: $0.deliveryCount)
            })
    }
}
