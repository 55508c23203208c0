import ConnectCore
import ConnectWorkerCore
import MartletConnect
import PostgresWire

/// Polls each table repeatedly and returns its new rows as records. A table whose statement fails
/// is reported and retried, while the others continue.
struct PolledRecords: AsyncSequence {
    let settings: PollingSettings
    let zone: TimeZoneOffsets
    let polls: [TablePoll]
    let task: TaskContext
    let watch: ResponseWatch

    func makeAsyncIterator() -> Iterator { Iterator(source: self, polls: polls) }

    struct Iterator: AsyncIteratorProtocol {
        let source: PolledRecords
        var polls: [TablePoll]
        private var session: PollSession?
        /// The index of the poll in progress.
        private var current: Int?

        init(source: PolledRecords, polls: [TablePoll]) {
            self.source = source
            self.polls = polls
        }

        /// The connection is closed during waits longer than this.
        private static let longWait = Duration.seconds(60)

        mutating func next() async throws -> [SourceRecord]? {
            guard let index = try await nextDue() else { return nil }
            let watch = source.watch
            do {
                return try await watch.during {
                    current == nil ? try await begin(index) : try await read(index)
                }
            } catch let error as PostgresError {
                guard current != nil else { throw source.task.access.resolve(error.taskError) }
                let text = "\(polls[index].name): \(error)"
                guard error.concernsTable else {
                    throw error.isRetriable ? RetriableError(text) : RunFailure(text)
                }
                source.task.reportError(error.description, of: polls[index].name)
                polls[index].retry()
                current = nil
                // Closing the connection ends its failed transaction.
                session = nil
                return []
            }
        }

        /// Returns the poll in progress, or else waits until one is due.
        private mutating func nextDue() async throws -> Int? {
            if let current { return current }
            guard let next = polls.indices.min(by: { polls[$0].due < polls[$1].due }) else {
                return nil
            }
            let due = polls[next].due
            if due > .now + Self.longWait { session = nil }
            try await Task.sleep(until: due, clock: .continuous)
            return next
        }

        private mutating func begin(_ index: Int) async throws -> [SourceRecord] {
            var session = try await opened()
            source.task.access.confirm()
            current = index
            let tableExists = try await session.begin(&polls[index])
            self.session = session
            if !tableExists {
                source.task.reportError("it does not exist at the moment", of: polls[index].name)
                finish(index)
            }
            return []
        }

        private func opened() async throws -> PollSession {
            if let session { return session }
            return try await PollSession(source.settings, source.zone)
        }

        private mutating func read(_ index: Int) async throws -> [SourceRecord] {
            guard var session else { return [] }
            let rows = try await session.next(&polls[index], source.task.log)
            self.session = session
            let isEnd = rows.count < source.settings.rows
            let records = try polls[index].records(rows, isEnd: isEnd)
            source.task.reportRecovery(of: polls[index].name)
            if isEnd { finish(index) }
            return records
        }

        private mutating func finish(_ index: Int) {
            polls[index].finish()
            current = nil
        }
    }
}

extension PostgresError {
    /// Whether a poll's error leaves the other tables readable, and may end without a change of the
    /// config. That excludes errors of the connection or the server, and of the syntax.
    fileprivate var concernsTable: Bool {
        guard let code else { return false }
        return !code.hasPrefix("08") && !code.hasPrefix("57P") && code != "42601"
    }
}
