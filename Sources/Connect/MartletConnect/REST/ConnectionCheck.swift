/// Runs a connector's check of its external system within a time limit.
enum ConnectionCheck {
    /// Each offending key with its error.
    typealias Errors = [(key: String, error: String)]

    /// The time after which validation stops waiting for an external system.
    static let timeout = Duration.seconds(30)

    /// Returns the errors that `check` finds, or one for the timeout. A check that times out is
    /// cancelled but not awaited, since it may be blocked in a call that ignores cancellation.
    static func run(
        timeout: Duration = timeout, _ check: @escaping @Sendable () async -> Errors
    ) async -> Errors {
        let outcomes = AsyncStream<Errors>.makeStream()
        let work = Task { outcomes.continuation.yield(await check()) }
        let timer = Task {
            try await Task.sleep(for: timeout)
            outcomes.continuation.finish()
        }
        defer {
            work.cancel()
            timer.cancel()
        }
        for await errors in outcomes.stream { return errors }
        let error =
            "The external system did not respond within \(timeout.components.seconds) s; check its "
            + "address, and that the worker can reach it"
        return [(key: "connector.class", error: error)]
    }
}
