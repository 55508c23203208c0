import BlockingAdmin
import MartletClient

/// Runs a rebalance plan a few partitions at a time, whether or not the page stays open.
actor RebalanceRun {
    /// The progress of the latest plan.
    struct Progress: Sendable {
        let total: Int
        var done = 0
        var isRunning = true
        /// The reason why the run ended early.
        var failure: String?
    }

    /// The number of partitions that move concurrently, as in `martlet rebalance`.
    private static let concurrency = 50
    private static let interval = Duration.milliseconds(500)

    private let admin: Admin
    private let isAuthenticated: @Sendable () async -> Bool
    private var work: Task<Void, Never>?
    /// The progress of the latest rebalance; nil if none has been started.
    private(set) var progress: Progress?

    /// - Parameter isAuthenticated: returns false once the user's credentials are rejected, which
    ///   ends the run.
    init(_ admin: Admin, isAuthenticated: @escaping @Sendable () async -> Bool) {
        self.admin = admin
        self.isAuthenticated = isAuthenticated
    }

    /// Starts the first moves; the remaining ones start as those complete.
    ///
    /// - Throws: `ConsoleError` 409 if another plan is running; the cluster's error for the first
    ///   moves.
    func start(_ moves: [(TopicPartition, [BrokerID])]) async throws {
        guard progress?.isRunning != true else {
            throw ConsoleError(
                409, "a rebalance is already in progress",
                remedy: "Wait for it to complete, or stop it.")
        }
        progress = Progress(total: moves.count)
        do { try await begin(moves.prefix(Self.concurrency)) } catch {
            progress = nil
            throw error
        }
        work = Task {
            do { try await follow(moves) } catch {
                progress?.failure =
                    Task.isCancelled ? "the rebalance was stopped" : ConsoleError(error).message
            }
            progress?.isRunning = false
        }
    }

    /// Stops the rebalance from starting further reassignments. Those in progress continue.
    func stop() async {
        work?.cancel()
        await work?.value
    }

    private func begin(_ moves: ArraySlice<(TopicPartition, [BrokerID])>) async throws {
        guard !moves.isEmpty else { return }
        let targets = Dictionary(moves.map { ($0, Optional($1)) }) { $1 }
        for case .failure(let error) in try await admin.alterPartitionReassignments(targets).values
        {
            // A topic that has since been deleted needs no reassignment.
            guard error.kafkaError == .unknownTopicOrPartition else { throw error }
        }
    }

    private func follow(_ moves: [(TopicPartition, [BrokerID])]) async throws {
        var started = min(moves.count, Self.concurrency)
        var active = moves.prefix(started).map(\.0)
        var mustWait = true
        while progress?.done != moves.count {
            if mustWait { try await Task.sleep(for: Self.interval) }
            try Task.checkCancellation()
            guard await isAuthenticated() else {
                throw ConsoleError(
                    401, "the password of the user who started the rebalance is no longer valid")
            }
            do {
                let ongoing = try await admin.listPartitionReassignments()
                active.removeAll { ongoing[$0] == nil }
                progress?.done = started - active.count
                let next = moves.dropFirst(started).prefix(Self.concurrency - active.count)
                try await begin(next)
                started += next.count
                active += next.map(\.0)
                // Moves that copy nothing complete immediately, so poll again at once.
                mustWait = next.isEmpty && !active.isEmpty
            } catch let error as ClientError where error.isRetriable {
                // Try again at the next poll, because brokers may be temporarily offline.
                mustWait = true
            }
        }
        // Elect the preferred leaders and ignore per-partition errors: the controller's periodic
        // leader rebalance elects a replica that cannot lead yet.
        _ = try await admin.electLeadersInBatches(.preferred, moves.map(\.0))
    }
}
