import MartletClient

/// Carries a plan out, some partitions at a time, while the page looks on or does not.
actor RebalanceRun {
    /// How far the last plan is.
    struct Progress: Sendable {
        let total: Int
        var done = 0
        var isRunning = true
        /// What ended it early.
        var failure: String?
    }

    /// Partitions that change at the same time, as with `martlet rebalance`.
    private static let concurrency = 50
    private static let interval = Duration.milliseconds(500)

    private let admin: Admin
    private let isAuthenticated: @Sendable () async -> Bool
    private var work: Task<Void, Never>?
    /// Nil before the first plan.
    private(set) var progress: Progress?

    /// - Parameter isAuthenticated: returns false once the user's credentials are rejected, which
    ///   ends the run.
    init(_ admin: Admin, isAuthenticated: @escaping @Sendable () async -> Bool) {
        self.admin = admin
        self.isAuthenticated = isAuthenticated
    }

    /// Starts the first moves; the others follow as those end.
    ///
    /// - Throws: `ConsoleError` 409 while another plan runs; what the cluster says of the first
    ///   moves.
    func start(_ moves: [(TopicPartition, [BrokerID])]) async throws {
        guard progress?.isRunning != true else {
            throw ConsoleError(409, "a rebalance is under way", remedy: "Wait for it, or stop it.")
        }
        progress = Progress(total: moves.count)
        do { try await begin(moves.prefix(Self.concurrency)) } catch {
            progress = nil
            throw error
        }
        work = Task {
            do { try await follow(moves) } catch {
                progress?.failure =
                    Task.isCancelled ? "it was stopped" : ConsoleError(error).message
            }
            progress?.isRunning = false
        }
    }

    /// Starts no more moves; those under way go on.
    func stop() async {
        work?.cancel()
        await work?.value
    }

    private func begin(_ moves: ArraySlice<(TopicPartition, [BrokerID])>) async throws {
        guard !moves.isEmpty else { return }
        let targets = Dictionary(moves.map { ($0, Optional($1)) }) { $1 }
        for case .failure(let error) in try await admin.alterPartitionReassignments(targets).values
        {
            // A topic that was deleted meanwhile needs no place.
            guard error.kafkaError == .unknownTopicOrPartition else { throw error }
        }
    }

    private func follow(_ moves: [(TopicPartition, [BrokerID])]) async throws {
        var begun = min(moves.count, Self.concurrency)
        while progress?.done != moves.count {
            try await Task.sleep(for: Self.interval)
            guard await isAuthenticated() else {
                throw ConsoleError(
                    401, "the password of the user who started it is no longer valid")
            }
            do {
                let ongoing = try await admin.listPartitionReassignments()
                let underWay = moves.prefix(begun).count { ongoing[$0.0] != nil }
                progress?.done = begun - underWay
                let next = moves.dropFirst(begun).prefix(
                    Self.concurrency - min(underWay, Self.concurrency))
                try await begin(next)
                begun += next.count
            } catch let error as ClientError where error.isRetriable {
                // Brokers may be away for a while.
                continue
            }
        }
        // A partition whose first replica cannot lead now gets it with the controller's next round.
        _ = try await admin.electLeaders(.preferred, moves.map(\.0))
    }
}
