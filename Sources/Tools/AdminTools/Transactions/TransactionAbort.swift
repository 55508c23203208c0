import MartletClient
import ToolSupport

/// `transactions abort`: aborts a transaction in one partition by writing a marker directly.
struct TransactionAbort {
    /// The fields of the abort marker to write.
    private struct Marker {
        var producerID: ProducerID
        var producerEpoch: Int16
        /// Must be at least the coordinator epoch of the partition's last marker.
        var coordinatorEpoch: Int32
    }

    /// Identifies the transaction to abort: by its start offset, or by producer ID and epochs.
    private enum Target {
        case startOffset(Offset)
        case marker(Marker)
    }

    private let partition: TopicPartition
    private let target: Target

    init(_ options: ParsedOptions, _ partition: TopicPartition) throws(Failure) {
        self.partition = partition
        if let offset: Int64 = try options.integer("--start-offset", 0...Int64.max) {
            target = .startOffset(Offset(offset))
            return
        }
        guard let producer: Int64 = try options.integer("--producer-id", 0...Int64.max) else {
            throw Failure(
                "The transaction to abort must be identified either with --start-offset or with "
                    + "--producer-id, --producer-epoch, and --coordinator-epoch.")
        }
        guard let epoch: Int16 = try options.integer("--producer-epoch") else {
            throw Failure("Missing required argument --producer-epoch")
        }
        guard let coordinatorEpoch: Int32 = try options.integer("--coordinator-epoch") else {
            throw Failure("Missing required argument --coordinator-epoch")
        }
        // A coordinator epoch of -1 means that no marker was ever written. Send 0 instead, which
        // cannot fence any coordinator.
        target = .marker(
            Marker(
                producerID: ProducerID(producer), producerEpoch: epoch,
                coordinatorEpoch: max(0, coordinatorEpoch)))
    }

    func run(_ cluster: AdminSession) throws {
        let marker =
            switch target {
            case .marker(let marker): marker
            case .startOffset(let offset): try marker(at: offset, cluster)
            }
        let what =
            "Failed to abort the transaction of producer \(marker.producerID) (epoch "
            + "\(marker.producerEpoch), coordinator epoch \(marker.coordinatorEpoch)) in "
            + "partition \(partition)"
        let partition = partition
        try Failure.reporting(what) {
            try cluster.call {
                try await $0.abortTransaction(
                    in: partition, producer: marker.producerID, epoch: marker.producerEpoch,
                    coordinatorEpoch: marker.coordinatorEpoch)
            }
        }
    }

    private func marker(at offset: Offset, _ cluster: AdminSession) throws(Failure) -> Marker {
        let partition = partition
        let what = "Failed to validate producer state for partition \(partition)"
        let producers = try Failure.reporting(what) {
            try cluster.call { try await $0.describeProducers([partition]) }[partition]?.get() ?? []
        }
        guard let producer = producers.first(where: { $0.transactionStart == offset }) else {
            throw Failure(
                "Could not find any open transactions starting at offset \(offset) on partition "
                    + "\(partition)")
        }
        return Marker(
            producerID: producer.producerID, producerEpoch: producer.epoch,
            coordinatorEpoch: max(0, producer.coordinatorEpoch))
    }
}
