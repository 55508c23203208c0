import ChangeCapture
import ConnectCore
import ConnectWorkerCore
import Logging
import MartletConnect
import MySQLCore

/// The records of the snapshot that `snapshot.mode` calls for, followed by the streamed changes.
struct MySQLChanges: AsyncSequence {
    let context: CaptureContext
    let stored: ConnectMap?

    func makeAsyncIterator() -> Iterator { Iterator(context, stored) }

    /// Passes through the phases of one run.
    struct Iterator: AsyncIteratorProtocol {
        private enum Phase {
            case new
            case snapshot(SnapshotPhase)
            case binlog(BinlogReader)
            case done
        }
        private let context: CaptureContext
        private let stored: ConnectMap?
        private var phase = Phase.new

        private var mode: SnapshotMode { context.config.capture.snapshotMode }

        init(_ context: CaptureContext, _ stored: ConnectMap?) {
            self.context = context
            self.stored = stored
        }

        mutating func next() async throws -> [SourceRecord]? {
            let retries = context.retries
            let watch = context.watch
            do {
                return try await retries.attempt { try await watch.during { try await step() } }
            } catch let cause {
                var error = cause
                if (cause as? MySQLError)?.isDenial == true { error = AccessDenied("\(cause)") }
                // Each retry of a snapshot would send all tables before the denied one again.
                if !isInSnapshot { error = context.access.resolve(error) }
                let pause = (error as? SnapshotLock.Unavailable)?.pause
                guard pause != nil || error.isRetriable else { throw error }
                if let failure = retries.failure(after: "\(error)", pause: pause) {
                    throw RunFailure(failure)
                }
                throw RetriableError("\(error)")
            }
        }

        private var isInSnapshot: Bool { if case .snapshot = phase { true } else { false } }

        private mutating func step() async throws -> [SourceRecord]? {
            switch phase {
            case .done: return nil
            case .binlog(let reader):
                let records = try await reader.next()
                context.access.confirm()
                return records
            case .new:
                phase = try await start()
                return []
            case .snapshot(let snapshot):
                if let records = try await snapshot.next() { return records }
                context.log.info("the snapshot is complete")
                // Keep the topics of earlier copies, so that a table that was dropped is reported.
                let ledger = stored?[CopyLedger.offsetKey]?.string.map(CopyLedger.invalidating)
                let offset = snapshot.offset.map(progress: ConnectMap.entries(ofLedger: ledger))
                phase = try await follow(snapshot.schemas, from: snapshot.offset, progress: offset)
                return [context.record(.offsetOnly, at: offset)]
            }
        }

        private func start() async throws -> Phase {
            let connection = try await MySQLConnection.open(context.config.address)
            let server = try await ServerStatus(connection)
            let problems = try await server.problems(context.config, connection)
            if problems.count == 1, let problem = problems.first, problem.key == "database.user" {
                throw AccessDenied(problem.error)
            }
            try RunFailure.throwIfAny(problems)
            let offset = stored.flatMap { BinlogOffset($0) }
            guard offset != nil || stored == nil else { throw RunFailure(BinlogOffset.expectation) }
            guard var offset, !offset.isInSnapshot, mode.rows != .everyStart else {
                return try await startWithoutOffset(server, connection)
            }
            if context.config.ignoresGTIDs { offset.gtids = nil }
            let schemas = SchemaTracker(context, server)
            do {
                try await server.requireTransactions(of: offset, context.config, connection)
                if try await !schemas.recover(at: offset), mode.name != "never" {
                    try await rebuildHistory(schemas, at: offset, connection)
                }
                return try await follow(schemas, from: offset, progress: stored)
            } catch let missing as MissingPosition where mode.repairsGaps {
                context.log.warning(
                    """
                    taking a new snapshot because \(missing.reason). Rows that were deleted in the \
                    meantime get no delete event
                    """)
                return .snapshot(try await SnapshotPhase(context, server, connection))
            }
        }

        private func startWithoutOffset(
            _ server: ServerStatus, _ connection: MySQLConnection
        ) async throws -> Phase {
            guard !mode.name.hasSuffix("recovery") else {
                throw RunFailure(
                    "snapshot.mode=\(mode.name) needs the stored offset of a completed snapshot; "
                        + "set snapshot.mode=initial")
            }
            guard mode.name == "never" else {
                return .snapshot(try await SnapshotPhase(context, server, connection))
            }
            let file = try await connection.query("SHOW BINARY LOGS").first?[0] ?? ""
            try await context.history.create()
            return try await follow(
                SchemaTracker(context, server), from: BinlogOffset(file: file, position: 4),
                progress: nil)
        }

        private func rebuildHistory(
            _ schemas: SchemaTracker, at offset: BinlogOffset, _ connection: MySQLConnection
        ) async throws {
            guard context.config.capture.snapshotMode.recoversSchemas else {
                throw RunFailure(
                    "the connector has a stored offset, but its schema history \(context.history) "
                        + "is missing or empty; restore it, or set snapshot.mode=recovery")
            }
            try await SchemaSnapshot.recover(schemas, at: offset, connection)
        }

        private func follow(
            _ schemas: SchemaTracker, from offset: BinlogOffset, progress: ConnectMap?
        ) async throws -> Phase {
            guard mode.streams else { return .done }
            let stream = try await BinlogStream(context.config, schemas.server, from: offset)
            context.log.info("streaming changes from \(offset)")
            return .binlog(BinlogReader(stream, schemas, from: offset, progress: progress))
        }
    }
}

extension Error {
    /// Whether a new run of the task may succeed.
    var isRetriable: Bool {
        guard let error = self as? MySQLError else { return self is RetriableError }
        return error.isRetriable || error.isAuthenticationFailure
    }
}
