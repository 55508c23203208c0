import ConnectCore
import ConnectWorkerCore
import Logging
import MartletConnect
import PostgresWire

/// Polls each table repeatedly and returns its new rows as records.
struct PolledRecords: AsyncSequence {
    let settings: PollingSettings
    let zone: TimeZoneOffsets
    let polls: [TablePoll]
    let log: Logger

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
            do {
                if let current { return try await read(current) }
                return try await begin()
            } catch let error as PostgresError {
                let name = current.map { polls[$0].name }
                let text = name.map { "\($0): \(error)" } ?? error.description
                // A table that was dropped while being read is looked up again on retry.
                guard error.isRetriable || error.code == "42P01" else { throw RunFailure(text) }
                throw RetriableError(text)
            }
        }

        /// Waits until a table is due, and starts polling it.
        private mutating func begin() async throws -> [SourceRecord]? {
            guard let next = polls.indices.min(by: { polls[$0].due < polls[$1].due }) else {
                return nil
            }
            let due = polls[next].due
            if due > .now + Self.longWait { session = nil }
            try await Task.sleep(until: due, clock: .continuous)
            current = next
            var session = try await opened()
            let tableExists = try await session.begin(&polls[next])
            self.session = session
            if !tableExists {
                source.log.warning(
                    "\(polls[next].name) does not exist at the moment; retrying at the next poll")
                finish(next)
            }
            return []
        }

        private func opened() async throws -> PollSession {
            if let session { return session }
            return try await PollSession(source.settings, source.zone)
        }

        private mutating func read(_ index: Int) async throws -> [SourceRecord] {
            guard var session else { return [] }
            let rows = try await session.next(&polls[index], source.log)
            self.session = session
            let isEnd = rows.count < source.settings.rows
            let records = try polls[index].records(rows, isEnd: isEnd)
            if isEnd { finish(index) }
            return records
        }

        private mutating func finish(_ index: Int) {
            polls[index].due = .now + .milliseconds(source.settings.pollMs)
            current = nil
        }
    }
}
