import Iceberg
import IcebergOperations
import KafkaConfig

/// The decision where a claimed table continues in the log.
struct TableStart {
    /// The positions that the table has, for the status.
    let stored: [LogPosition]
    /// The positions to read from.
    private(set) var positions: [LogPosition]
    /// The reasons why `positions` must be committed before anything else; usually none.
    private(set) var notices: [String] = []
    /// The reason why the table cannot continue.
    private(set) var failure: WriterFailure?
    /// The table's state at `positions`.
    private(set) var state: TableState

    /// - Parameter resumption: the ID of a request that accepts the reason for the table's stop.
    init(
        _ owned: OwnedTable, extent: TopicExtent, log: any TopicLog, resumption: Int64?,
        _ context: WriterContext
    ) throws {
        state = context.state(of: owned)
        guard let offsets = owned.heldOffsets, let origin = owned.offsets?.origin else {
            stored = extent.starts
            positions = extent.starts
            if let resumption { resume(resumption, accepting: nil) }
            return
        }
        let name = owned.table.identifier
        var gaps: [String] = []
        stored =
            offsets.topicID == extent.topicID ? extent.extend(offsets.positions) : extent.starts
        let gap = try LogGap(
            topic: context.topic, id: offsets.topicID, positions: offsets.positions, extent: extent,
            log: log)
        positions = gap?.resume ?? stored
        if let reason = owned.unknownRollback {
            gaps.append(reason)
        } else if case .rolledBack = owned.lineage {
            notices.append("The table \(name) was rolled back. Reading the later records again.")
            if gap != nil { gaps.append("The table \(name) was rolled back, and lacks records.") }
        }
        if case .doubtful(let doubt) = owned.lineage { notices.append(doubt.rawValue) }
        if !gaps.isEmpty, let remedy = owned.rollbackRemedy { gaps.append(remedy) }
        if let gap { gaps.append(gap.description) }
        if gap?.hasDiverged == true || offsets.topicID != extent.topicID {
            state.hasEarlierRows = true
        }
        failure = Self.check(offsets, context.offsets([], of: extent.topicID), name, context.topic)
        guard failure == nil else { return }
        if let reason = state.stopReason { gaps.append(reason) }
        let reason = gaps.isEmpty ? nil : gaps.joined(separator: " ")
        if let resumption {
            resume(resumption, accepting: reason)
            return
        }
        guard let reason else { return }
        if owned.table.metadata.properties[OwnedTable.acceptKey] == "\(origin.id)" {
            state.stopReason = nil
            notices.append("\(reason) Continuing, because \(OwnedTable.acceptKey) accepts that.")
        } else {
            failure = WriterFailure(
                .stop,
                "\(reason) To replace the rows, run \(Remedy.rebuild(context.topic)). To keep them "
                    + "and continue, run \(Remedy.resume(context.topic)), or set the table "
                    + "property \(OwnedTable.acceptKey)=\(origin.id).")
        }
    }

    /// Completes a request that accepts a reason or, without one, the next record's.
    private mutating func resume(_ id: Int64, accepting reason: String?) {
        let result = "The table continues" + (reason.map { ", and accepts this: \($0)" } ?? ".")
        state.stopReason = nil
        if reason == nil { state.resumedAt = positions.map(\.offset) }
        state.requestID = id
        state.requestResult = String(result.prefix(500))
        notices.append(result)
    }

    /// Rows of one mode or format have no meaning in another.
    private static func check(
        _ stored: TableOffsets, _ wanted: TableOffsets, _ name: TableIdentifier, _ topic: String
    ) -> WriterFailure? {
        let settings = [
            ("mode", stored.mode, wanted.mode), ("format", stored.format, wanted.format),
        ]
        return settings.first { $1 != $2 }.map { key, old, new in
            WriterFailure(
                .stop,
                "The table \(name) was written with martlet.table.\(key)=\(old), and cannot "
                    + "continue with \(new). Set it back to \(old), or run "
                    + "\(Remedy.rebuild(topic)).")
        }
    }
}
