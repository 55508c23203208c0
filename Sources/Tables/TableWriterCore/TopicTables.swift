import Iceberg
import IcebergOperations
import KafkaConfig
import KafkaWire
import RowConversion

/// A topic's table, its error table and its successor, which outlive the writer's sessions with
/// their caches and their maintenance. It decides what follows an opening (ADR 88).
///
/// A `Turn` that ended the last session is carried out by the next opening. It is kept only in
/// memory, since after a restart the same record causes it again.
final class TopicTables {
    /// The work that follows an opening.
    enum Work {
        /// A chore, after which the tables must be opened again.
        case chore(any Chore)
        /// A batch, which can take records after these chores.
        case batch(Ingestion, [any Chore])
    }

    private(set) var data: OwnedTable?
    var errorTable: OwnedTable?
    private(set) var rebuild: Rebuild?
    /// The topic as of the last opening, and the offsets that `data` has of it.
    private(set) var opened: (extent: TopicExtent, stored: [LogPosition])?
    /// The last request that cannot be carried out, with the reason.
    private(set) var refusal: (id: Int64, reason: String)?
    /// The lines for the log.
    var notices: [String] = []

    private var turn: (turn: Turn, positions: [LogPosition])?
    /// The request for which the first `RebuildAudit` has found no loss.
    private var checkedID: Int64?
    /// The columns that `Widening` has kept since the last commit.
    private var keptIDs: [Int] = []

    /// The table that receives the records.
    private var target: OwnedTable? { rebuild?.successor.owned ?? data }

    /// Notes the reason why a session has ended at `positions`.
    func end(with turn: Turn, at positions: [LogPosition]) { self.turn = (turn, positions) }

    /// Drops the successor and any turn, so that the next opening starts at the table's offsets.
    func reset() {
        rebuild?.successor.discard()
        rebuild = nil
        turn = nil
        keptIDs = []
    }

    /// Releases the key indexes, or only those that have uncommitted changes.
    func dropKeys(onlyDirty: Bool) {
        for table in [data, rebuild?.successor.owned]
        where !onlyDirty || table?.keys?.isDirty == true {
            table?.keys = nil
        }
    }

    /// Applies the result of a chore that `open` has returned.
    func finish(_ chore: any Chore, _ context: WriterContext) {
        if let widening = chore as? Widening {
            turn = nil
            keptIDs += widening.kept
            guard widening.kept.isEmpty else { return }
            notices.append(
                "Rewrote the table, because columns of integers have received fractions.")
        } else if let audit = chore as? RebuildAudit, let id = context.settings.request?.id {
            checkedID = id
            if audit.isFinal { rebuild?.needsAudit = false }
            guard let loss = audit.loss else { return }
            refuse(id, lost: loss)
            reset()
        }
    }

    private func refuse(_ id: Int64, lost: String) {
        refusal = (id, "The table would lose \(lost). To rebuild it anyway, add --allow-data-loss.")
    }

    /// Ends the pending request and any successor, because the writer has stopped.
    func fail(_ failure: WriterFailure, _ context: WriterContext) {
        if let request = pendingRequest(context) { refusal = (request.id, failure.description) }
        reset()
    }

    /// Adds to a status what the table and its state show.
    func describe(in status: inout WriterStatus, _ context: WriterContext) {
        status.request = refusal.map { .init(id: $0.id, isRefused: true, result: $0.reason) }
        // Retention waits for the reported offsets, so they include what a successor still needs.
        if let needed = rebuild?.successor.owned.offsets?.positions,
            needed.count == status.committed.count
        {
            status.committed = zip(status.committed, needed).map { $1.offset < $0.offset ? $1 : $0 }
        }
        guard let data else { return }
        status.lastCommitMs = data.lastCommitMs
        status.doubt = data.doubt
        status.maintenanceError = data.maintenanceProblem ?? errorTable?.maintenanceProblem
        guard let offsets = data.offsets, offsets.origin != nil else { return }
        let state = offsets.state
        status.overflowRows = state.overflowRows
        status.overflowField = state.overflowField
        if state.requestID > refusal?.id ?? 0 {
            status.request = .init(
                id: state.requestID, isRefused: false, result: state.requestResult ?? "")
        }
        guard context.settings.mode == .cdc else { return }
        status.connector = state.capture.connector
        status.caveats = state.capture.differences(topic: context.topic)
        guard status.state == .running, let problem = state.capture.problem else { return }
        status.state = .stopped
        status.error =
            "The table does not follow its database: \(problem). Once that is corrected, "
            + "\(Remedy.rebuild(context.topic)) copies the database table again. To keep the "
            + "table as it is, set martlet.table.mode=none."
    }

    // MARK: Opening

    /// Loads or creates the tables, and carries out the last turn and the pending request.
    ///
    /// - Throws: `WriterFailure` if the table cannot continue.
    func open(log: any TopicLog, _ context: WriterContext) throws -> Work {
        if let rebuild, rebuild.successor.isPublishing { try publish(rebuild) }
        let table = try load(log: log, context)
        // After the load, so that no writer's offsets are beyond it.
        let extent = try log.extent()
        let stored = table.offsets.flatMap {
            $0.origin != nil && $0.topicID == extent.topicID ? $0 : nil
        }
        opened = (extent, stored.map { extent.extend($0.positions) } ?? extent.starts)
        if let chore = try takeTurn(table, extent, context) { return .chore(chore) }
        if rebuild == nil, let chore = try startRebuild(table, extent, log, context) {
            return .chore(chore)
        }
        if let rebuild, rebuild.isComplete {
            if rebuild.needsAudit, case .log(let first) = rebuild.goal {
                return .chore(try audit(table, first, context))
            }
            try publish(rebuild)
        }
        return try openBatch(rebuild?.successor.owned ?? table, extent, log, context)
    }

    private func load(log: any TopicLog, _ context: WriterContext) throws -> OwnedTable {
        let settings = context.settings
        let name = TableIdentifier(namespace: settings.namespace, name: settings.name)
        let known = data
        let offsets = known?.offsets
        let lineage = known?.lineage
        data = try OwnedTable.load(name, known: known, context)
        let table = try data ?? create(name, log, context)
        data = table
        if let request = context.settings.request, request.action == .resume {
            try adopt(table, request: request.id, context)
        }
        try table.claim()
        // A turn or a successor assumes the rows that the table had. After a rollback, committing
        // its offsets would hide that rows are missing.
        if table !== known || table.offsets != offsets || table.lineage != lineage { reset() }
        return table
    }

    private func create(_ name: TableIdentifier, _ log: any TopicLog, _ context: WriterContext)
        throws
        -> OwnedTable
    {
        let schema = context.settings.isRaw ? KafkaColumns.rawSchema : KafkaColumns.schema
        let fields = try Partitioning(context.settings.partitioning, schema: schema, table: nil)
            .fields
        let table = try OwnedTable.create(
            name, schema: schema, spec: PartitionSpec(fields: fields), topic: log.extent().topicID,
            context)
        notices.append("Created the table \(name).")
        return table
    }

    /// Takes over the table and its error table if another cluster has written them.
    private func adopt(_ table: OwnedTable, request: Int64, _ context: WriterContext) throws {
        try table.claim(fromAnyCluster: true)
        guard let owner = table.offsets?.clusterID, owner != context.environment.clusterID,
            var offsets = table.heldOffsets, request > offsets.state.requestID
        else { return }
        let result =
            "The table has been taken over from the cluster \(owner)"
            + (table.unknownRollback.map { ", but stays stopped. \($0)" } ?? ".")
        let errors = try OwnedTable.load(ErrorTable.name(context.settings), known: nil, context)
        try errors?.claim(fromAnyCluster: true)
        if let errors, var own = errors.offsets {
            own.clusterID = context.environment.clusterID
            try errors.commit(errors.pending([], offsets: own))
        }
        offsets.clusterID = context.environment.clusterID
        offsets.state.stopReason = table.unknownRollback ?? offsets.state.stopReason
        offsets.state.requestID = request
        offsets.state.requestResult = result
        try table.commit(table.pending([], offsets: offsets))
        notices.append(result)
    }

    /// The request that the table has neither completed nor rejected.
    private func pendingRequest(_ context: WriterContext) -> TableRequest? {
        context.settings.request.flatMap {
            $0.id > data?.offsets?.state.requestID ?? 0 && $0.id != refusal?.id ? $0 : nil
        }
    }

    // MARK: Successors

    private func takeTurn(_ table: OwnedTable, _ extent: TopicExtent, _ context: WriterContext)
        throws
        -> (any Chore)?
    {
        guard let (next, positions) = turn else { return nil }
        switch next {
        case .widen(let ids):
            return try Widening(ids, of: target ?? table, hasLimit: rebuild == nil, context)
        case .copy: try restart(table, at: positions, .starting, extent, context)
        case .publish: break
        case .reindex: target?.keys = nil
        case .abandon(let problem): try abandon(table, at: positions, problem, extent, context)
        }
        turn = nil
        return nil
    }

    private func restart(
        _ table: OwnedTable, at start: [LogPosition], _ phase: CaptureState.Phase,
        _ extent: TopicExtent, _ context: WriterContext
    ) throws {
        let earlier = rebuild
        rebuild = try Rebuild(
            of: table, goal: earlier?.goal ?? .snapshot, requestID: earlier?.requestID,
            start: start,
            phase: phase, extent: extent, context)
        earlier?.successor.discard()
        keptIDs = []
    }

    /// Ends a copy that will not be complete. The table then continues after its records.
    private func abandon(
        _ table: OwnedTable, at positions: [LogPosition], _ problem: String?, _ extent: TopicExtent,
        _ context: WriterContext
    ) throws {
        guard let id = rebuild?.requestID else {
            var offsets = context.offsets(positions, of: extent.topicID)
            offsets.state = context.state(of: table)
            // The table reads the connector's problem again, but not a record of the copy.
            if let problem { offsets.state.capture.phase = .broken(problem) }
            reset()
            return try table.commit(table.pending([], offsets: offsets))
        }
        if problem == nil, case .snapshot? = rebuild?.goal {
            return try restart(table, at: positions, .awaiting, extent, context)
        }
        refusal = (id, "The copy failed: \(problem ?? "it was interrupted").")
        reset()
    }

    /// Starts a requested rebuild, or the chore that must precede it.
    private func startRebuild(
        _ table: OwnedTable, _ extent: TopicExtent, _ log: any TopicLog, _ context: WriterContext
    ) throws -> (any Chore)? {
        guard let request = pendingRequest(context), request.id != table.offsets?.state.rebuiltID
        else { return nil }
        switch request.action {
        case .replay, .resume: return nil
        case .rebuild(let allowsDataLoss):
            if !allowsDataLoss, checkedID != request.id {
                guard let loss = try unknownLoss(of: table, extent, log) else {
                    return try audit(table, extent, context)
                }
                refuse(request.id, lost: loss)
                return nil
            }
            rebuild = try Rebuild(
                of: table, goal: .log(extent), requestID: request.id, start: extent.starts,
                phase: .following, extent: extent, context)
            rebuild?.needsAudit = !allowsDataLoss
        case .awaitSnapshot(let offsets):
            let start = zip(extent.partitions, offsets).map {
                LogPosition(offset: min(max($1, $0.lowerBound), $0.upperBound))
            }
            rebuild = try Rebuild(
                of: table, goal: .snapshot, requestID: request.id, start: extent.extend(start),
                phase: .awaiting, extent: extent, context)
        }
        keptIDs = []
        notices.append("Rebuilding the table.")
        return nil
    }

    /// Returns what a rebuild may lose although an audit cannot detect it.
    private func unknownLoss(of table: OwnedTable, _ extent: TopicExtent, _ log: any TopicLog)
        throws
        -> String?
    {
        guard let offsets = table.offsets else { return nil }
        if offsets.state.hasEarlierRows { return "the rows that it has kept from an earlier log" }
        if offsets.state.hasMovedKeys, extent.starts.contains(where: { $0.offset > 0 }) {
            return "the deletes and changes of keys that have moved to another partition, if the "
                + "topic no longer has them"
        }
        guard offsets.mode == "append", try log.tombstoneRetentionMs() != nil else { return nil }
        return "the rows of the records that compaction has removed"
    }

    private func audit(_ table: OwnedTable, _ extent: TopicExtent, _ context: WriterContext) throws
        -> RebuildAudit
    {
        try RebuildAudit(
            table.table, starts: table.offsets?.topicID == extent.topicID ? extent.starts : [],
            rebuild: rebuild, isKeyed: context.settings.mode != .append)
    }

    private func publish(_ complete: Rebuild) throws {
        if let problem = complete.problem {
            refusal = complete.requestID.map {
                ($0, "The topic cannot give right rows: \(problem).")
            }
            return reset()
        }
        do { try complete.publish() } catch {
            if WriterFailure(error).kind != .wait { reset() }
            throw error
        }
        rebuild = nil
        turn = nil
        notices.append(
            complete.requestID == nil
                ? "The connector's copy has replaced the rows." : "The table has been rebuilt.")
    }

    // MARK: Batches

    private func openBatch(
        _ table: OwnedTable, _ extent: TopicExtent, _ log: any TopicLog, _ context: WriterContext
    ) throws -> Work {
        let request = rebuild == nil ? pendingRequest(context) : nil
        let resumption = request?.action == .resume ? request?.id : nil
        let start = try TableStart(table, extent: extent, log: log, resumption: resumption, context)
        if rebuild == nil { opened?.stored = start.stored }
        if let failure = start.failure {
            try table.recordRollback()
            throw failure
        }
        var state = start.state
        state.keptIDs += keptIDs.filter { !state.keptIDs.contains($0) }
        try prepare(table, from: start, extent.topicID, context)
        if rebuild == nil { opened?.stored = start.positions }
        let ingestion = Ingestion(
            table, errors: try openErrors(extent.topicID, start.positions, context),
            topicID: extent.topicID, start: start.positions, state: state,
            rebuild: rebuild, context)
        var chores: [any Chore] = table.keys.map { $0.isLoaded ? [] : [$0] } ?? []
        if !state.deletesFrom.isEmpty, extent.lag(of: start.positions) > 0 {
            chores.append(DeleteScan(ingestion, extent: extent, log: log))
        }
        // A rebuild ends with a replay, which removes the bad records that have become rows.
        if let request, resumption == nil {
            chores.append(try Replay(ingestion, requestID: request.id, extent: extent, log: log))
        }
        return .batch(ingestion, chores)
    }

    /// Commits the partitioning and any accepted gap, and provides the key index.
    private func prepare(
        _ table: OwnedTable, from start: TableStart, _ topicID: KafkaUUID, _ context: WriterContext
    ) throws {
        let metadata = table.table.metadata
        let isKeyed = context.settings.mode != .append
        if table.keys?.snapshotID != metadata.currentSnapshot?.id || !isKeyed { table.keys = nil }
        let partitioning = try context.terms.map {
            try Partitioning($0, schema: metadata.schema, table: metadata)
        }
        try table.evolve(to: metadata.schema, from: metadata, partitioning)
        if !start.notices.isEmpty {
            var offsets = context.offsets(start.positions, of: topicID)
            offsets.state = start.state
            try table.commit(table.pending([], offsets: offsets))
            notices += start.notices
        }
        try table.verify()
        guard isKeyed, table.keys == nil else { return }
        table.keys = try LiveKeys(table.table, rules: start.state.keyRules, context)
    }

    private func openErrors(_ id: KafkaUUID, _ start: [LogPosition], _ context: WriterContext)
        throws
        -> ErrorTable?
    {
        let settings = context.settings
        errorTable =
            settings.stopsAtErrors
            ? nil : try OwnedTable.load(ErrorTable.name(settings), known: errorTable, context)
        return settings.stopsAtErrors
            ? nil : try ErrorTable(errorTable, topicID: id, start: start, context)
    }
}
