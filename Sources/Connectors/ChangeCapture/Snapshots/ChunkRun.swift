import ConnectCore
import Foundation
import Synchronization

/// A chunk read that runs concurrently with streaming.
final class ChunkRun: Sendable {
    /// The prefix of the IDs of the chunk's opening and closing watermark rows in the signal table.
    let id: String
    private let work: Task<Result<SnapshotChunk?, DataError>, any Error>
    private let outcome: Outcome

    private final class Outcome: Sendable {
        let failure = Mutex<(any Error)?>(nil)
    }

    /// Starts reading the next chunk of `table`.
    ///
    /// - Parameter previous: the last run on the same source, which may still be in progress.
    init(
        _ table: SnapshotProgress.Table, _ progress: SnapshotProgress, from source: any ChunkSource,
        _ watermarks: CaptureSettings.Watermarks, after previous: ChunkRun?
    ) {
        let id = UUID().uuidString.lowercased()
        let outcome = Outcome()
        self.id = id
        self.outcome = outcome
        work = Task {
            _ = await previous?.work.result
            do { return try await Self.read(table, progress, source, watermarks, id) } catch {
                outcome.failure.withLock { $0 = error }
                throw error
            }
        }
    }

    /// Reads a chunk between two watermarks.
    ///
    /// - Returns: the chunk, or the reason that the table cannot be read.
    /// - Throws: if the watermarks cannot be written, in which case they never appear in the log.
    private static func read(
        _ table: SnapshotProgress.Table, _ progress: SnapshotProgress, _ source: any ChunkSource,
        _ watermarks: CaptureSettings.Watermarks, _ id: String
    ) async throws -> Result<SnapshotChunk?, DataError> {
        let opened = #""openWindowTimestamp":"\#(now)""#
        try await source.insertSignal(
            id: id + "-open", type: WatermarkType.open, data: "{\(opened)}")
        let outcome: Result<SnapshotChunk?, DataError>
        do {
            outcome = .success(
                try await source.readChunk(
                    of: table, after: progress.lastKey, upTo: progress.maximumKey))
        } catch let error as DataError {
            outcome = .failure(error)
        }
        switch watermarks {
        case .insertInsert:
            try await source.insertSignal(
                id: id + "-close", type: WatermarkType.close,
                data: #"{\#(opened),"closeWindowTimestamp":"\#(now)"}"#)
        case .insertDelete: try await source.deleteSignal(id: id + "-open")
        }
        return outcome
    }

    private static var now: String { ISOTime.text(instant: WallClock.microseconds, digits: 6) }

    deinit { work.cancel() }

    /// The error that prevents the closing watermark from being written; nil while it may still
    /// arrive.
    var failure: (any Error)? { outcome.failure.withLock { $0 } }

    /// Returns the chunk, which is available once the closing watermark is in the log.
    func chunk() async throws -> Result<SnapshotChunk?, DataError> { try await work.value }
}

/// A table's changes in the log between a chunk's watermarks.
struct ChangesInWindow {
    var keys: Set<[ConnectValue]> = []
    /// Whether the table was truncated.
    var hasAll = false
    /// The transactions that preceded the opening watermark.
    let before: RecentTransactions

    init(before: RecentTransactions) { self.before = before }
}

/// The most recent transactions in the log.
///
/// A commit appears in the log shortly before it is visible to other sessions, and long before with
/// synchronous replication.
struct RecentTransactions {
    private var numbers: [UInt64] = []
    private var next = 0
    /// The number of transactions kept, which exceeds the number that can be committing at once.
    private static let limit = 1024

    mutating func add(_ number: UInt64) {
        if numbers.count < Self.limit {
            numbers.append(number)
        } else {
            numbers[next] = number
            next = (next + 1) % Self.limit
        }
    }

    /// Returns whether a chunk includes the changes of all these transactions.
    func areAll(seenBy sees: (UInt64) -> Bool) -> Bool { numbers.allSatisfy(sees) }
}
