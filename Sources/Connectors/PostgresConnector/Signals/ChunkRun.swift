import ConnectCore
import Foundation
import Synchronization

/// A chunk read that runs concurrently with WAL streaming.
final class ChunkRun: Sendable {
    /// The prefix of the IDs of the chunk's opening and closing watermark rows in the signal table.
    let id: String
    private let work: Task<Result<SnapshotChunk, DataError>, any Error>
    private let outcome: Outcome

    private final class Outcome: Sendable {
        let failure = Mutex<(any Error)?>(nil)
    }

    /// - Parameter previous: the last run on the same reader, which may still be in progress.
    init(_ reader: ChunkReader, _ progress: SnapshotProgress, after previous: ChunkRun?) {
        let id = UUID().uuidString.lowercased()
        let outcome = Outcome()
        self.id = id
        self.outcome = outcome
        work = Task {
            _ = await previous?.work.result
            do { return try await reader.read(progress, id: id) } catch {
                outcome.failure.withLock { $0 = error }
                throw error
            }
        }
    }

    deinit { work.cancel() }

    /// The error that prevents the closing watermark from being written; nil while it may still
    /// arrive.
    var failure: (any Error)? { outcome.failure.withLock { $0 } }

    /// Returns the chunk, which is available once the closing watermark is in the WAL.
    func chunk() async throws -> Result<SnapshotChunk, DataError> { try await work.value }
}

/// A table's changes in the WAL between a chunk's watermarks.
struct ChangesInWindow {
    var keys: Set<[ConnectValue]> = []
    /// Whether the table was truncated.
    var hasAll = false
    /// The transactions that preceded the opening watermark.
    let before: RecentTransactions

    init(before: RecentTransactions) { self.before = before }
}

/// The most recent transactions in the WAL.
///
/// A commit appears in the WAL shortly before it is visible to other sessions, and long before with
/// synchronous replication.
struct RecentTransactions {
    private var numbers: [UInt32] = []
    private var next = 0
    /// The number of transactions kept, which exceeds the number that can be committing at once.
    private static let limit = 1024

    mutating func add(_ number: UInt32) {
        if numbers.count < Self.limit {
            numbers.append(number)
        } else {
            numbers[next] = number
            next = (next + 1) % Self.limit
        }
    }

    func areAll(in visible: VisibleTransactions) -> Bool {
        numbers.allSatisfy { visible.contains($0) }
    }
}
