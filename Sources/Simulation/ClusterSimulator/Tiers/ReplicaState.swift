import BrokerCore
import KafkaReplication
import KafkaWire
import LogStorage
import PartitionCells

/// A replica's offsets and epochs at one instant.
struct ReplicaState: CustomStringConvertible {
    let node: Int32
    /// Identifies the node's process.
    let generation: Int
    let cell: PartitionCell
    /// The epoch in which the replica leads; `nil` if it does not.
    let leaderEpoch: Int32?
    /// The epoch in which the replica leads or follows.
    let currentEpoch: Int32?
    let start: Int64
    let localStart: Int64
    /// -1 if the replica does not know it.
    let uploadedEnd: Int64
    let highWatermark: Int64
    let end: Int64
    let epochs: [EpochStart]

    init(_ cell: PartitionCell, on node: SimulatedNode) {
        let replica = cell.enter()
        defer { cell.leave() }
        let log = replica.log
        self.node = node.id
        generation = node.generation
        self.cell = cell
        leaderEpoch = replica.leaderEpoch?.rawValue
        currentEpoch = replica.currentEpoch?.rawValue
        start = log.logStartOffset.rawValue
        localStart = log.localStartOffset.rawValue
        uploadedEnd = log.uploadedEnd?.rawValue ?? -1
        highWatermark = replica.highWatermark.rawValue
        end = log.logEndOffset.rawValue
        epochs = log.epochHistory
    }

    var tiering: TieringConfig? { cell.locked { $0.log.config.tiering } }
    var localBytes: Int { cell.locked { $0.log.sizeInBytes } }

    /// The last sequence number of each producer that has written a batch in its current epoch.
    var sequences: [ProducerID: Int32] {
        cell.locked { $0.log.activeProducers() }.filter { $0.lastSequence >= 0 }
            .reduce(into: [:]) { $0[$1.producerID] = $1.lastSequence }
    }

    /// Returns the committed batches on local disk, or `nil` if they cannot be read.
    var localBatches: [DecodedBatch]? {
        let bytes = cell.locked {
            ClusterChecker.bytes($0.log, Offset(localStart), Offset(highWatermark))
        }
        return bytes.flatMap { try? DecodedBatch.all(in: $0) }
    }

    var description: String {
        let role = leaderEpoch != nil ? "leads" : currentEpoch != nil ? "follows" : "is offline"
        return "node \(node) \(role) in epoch \(currentEpoch ?? -1): start \(start), local start "
            + "\(localStart), uploaded \(uploadedEnd), high watermark \(highWatermark), end "
            + "\(end), epochs \(epochs.summary)"
    }
}

extension [EpochStart] {
    /// The epochs with their start offsets, such as `0@0 2@15`.
    var summary: String { map { "\($0.epoch)@\($0.startOffset)" }.joined(separator: " ") }
}
