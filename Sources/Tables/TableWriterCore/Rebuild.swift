import Iceberg
import IcebergOperations
import KafkaConfig

/// A successor that is filled from the topic, with the condition on which it replaces the table.
final class Rebuild {
    /// The records that the successor needs.
    enum Goal {
        /// The topic's records up to this extent.
        case log(TopicExtent)
        /// The next copy or snapshot of the database table.
        case snapshot
    }

    let successor: Successor
    let goal: Goal
    /// The request that has caused the rebuild; nil if a connector has sent a copy by itself.
    let requestID: Int64?
    var badRecords: BadRecords
    /// Whether a `RebuildAudit` must pass before the successor is published.
    var needsAudit = false

    /// Creates a successor without rows, whose offsets are `start`.
    init(
        of table: OwnedTable, goal: Goal, requestID: Int64?, start: [LogPosition],
        phase: CaptureState.Phase, extent: TopicExtent, _ context: WriterContext
    ) throws {
        successor = try Successor(of: table, context)
        // Two indexes of the same keys may not fit in the memory.
        table.keys = nil
        self.goal = goal
        badRecords = BadRecords(after: table.heldOffsets?.positions ?? [])
        self.requestID = requestID
        let old = table.offsets?.state ?? TableState()
        var offsets = context.offsets(start, of: extent.topicID)
        offsets.state.firstOwnID = table.table.metadata.firstColumnAfterCreation
        offsets.state.isFilling = true
        offsets.state.keyRules = old.keyRules
        offsets.state.requestID = old.requestID
        offsets.state.requestResult = old.requestResult
        offsets.state.rebuiltID = requestID ?? old.rebuiltID
        offsets.state.capture.phase = phase
        let owned = successor.owned
        if phase == .awaiting {
            // The snapshot may have other types than the table.
            var columns = context.columns(of: owned.table.metadata, offsets.state)
            columns.removeOwnColumns()
            try owned.evolve(to: columns.schema, from: owned.table.metadata, nil)
        }
        try owned.commit(owned.pending([], offsets: offsets))
    }

    /// The reason why the successor does not follow its database table.
    var problem: String? { successor.owned.offsets?.state.capture.problem }

    /// Whether the successor has read all that it needs.
    var isComplete: Bool {
        guard let offsets = successor.owned.offsets,
            offsets.state.capture.phase == .following || problem != nil
        else { return false }
        guard case .log(let extent) = goal else { return true }
        return extent.lag(of: offsets.positions) == 0
    }

    /// Replaces the table. After an error of kind `wait`, call it again.
    func publish() throws {
        guard let offsets = successor.owned.offsets else {
            preconditionFailure("a successor has offsets from its start")
        }
        try successor.publish(offsets, isRebuilt: true)
    }
}

extension TableMetadata {
    /// The first field ID that the table did not have when it was created.
    var firstColumnAfterCreation: Int { (schemas.min { $0.id < $1.id }?.highestFieldID ?? 0) + 1 }
}
