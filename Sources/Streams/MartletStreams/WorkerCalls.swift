import StreamsCore

/// The wait for async steps before a commit (ADR 36).
struct Drain {
    /// The tasks that the commit waits for.
    let tasks: [TaskID]
    /// When the commit continues without the tasks that still have pending calls.
    let deadline = ContinuousClock.now + .seconds(1)
}

/// Commits of tasks with async steps. Such a task stops reading when a commit is due, and commits
/// once its calls have completed. A task with a slow call is left for a later commit.
extension StreamsWorker {
    /// Returns whether a due commit may start. Until then, the tasks with async steps drain.
    func isReadyToCommit() throws -> Bool {
        guard tasks.values.contains(where: \.hasAsyncSteps) else { return true }
        let current = drain ?? Drain(tasks: startDraining(tasks.values))
        drain = current
        guard ContinuousClock.now < current.deadline else { return true }
        return try current.tasks.allSatisfy {
            try tasks[$0]?.use { try $0.flushBeforeCommit() } ?? true
        }
    }

    /// Commits tasks that this worker is about to release. Those whose calls do not complete within
    /// `callDrainTimeout` do not commit, and closing them cancels the calls.
    func commitBeforeRelease(of ids: Set<TaskID>) async throws {
        // Commit first, so that no transaction is open during the wait.
        try await commit()
        let deadline = ContinuousClock.now + settings.callDrainTimeout
        var busy = ids.compactMap { tasks[$0] }.filter { $0.use(\.isDraining) }
        guard !busy.isEmpty else { return }
        while !busy.isEmpty, ContinuousClock.now < deadline, !watch.isInterrupted {
            try await Task.sleep(for: .milliseconds(2))
            busy = try busy.filter { try !$0.use { try $0.flushBeforeCommit() } }
        }
        try await commit()
        for task in busy where task.use(\.isDraining) {
            log.warning(
                """
                cancelling the calls of task \(task.id) after \(settings.callDrainTimeout); the \
                records since its last commit will be processed again
                """)
        }
    }

    /// Stops the input of the tasks with async steps. Returns those that were still reading.
    private func startDraining(_ tasks: some Collection<RunningTask>) -> [TaskID] {
        let reading = tasks.filter { $0.hasAsyncSteps && !$0.use(\.isDraining) }
        for task in reading { task.use { $0.isDraining = true } }
        return reading.map(\.id)
    }
}
