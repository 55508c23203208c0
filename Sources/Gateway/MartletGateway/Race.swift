/// Runs `operation` until it completes or `interruption` throws; the other one is cancelled.
///
/// - Returns: the result of `operation`, after both have ended.
/// - Throws: the first error of either.
func race<Value: Sendable>(
    _ operation: @escaping @Sendable () async throws -> Value,
    against interruption: @escaping @Sendable () async throws -> Never
) async throws -> Value {
    try await withThrowingTaskGroup(of: Value.self) { group in
        group.addTask(operation: operation)
        group.addTask { try await interruption() }
        defer { group.cancelAll() }
        guard let value = try await group.next() else {
            preconditionFailure("a task group with two tasks must yield a result")
        }
        return value
    }
}

/// Runs `operation`, and cancels it and throws `error` if it takes longer than `timeout`.
func withTimeout<Value: Sendable>(
    _ timeout: Duration, throwing error: any Error,
    _ operation: @escaping @Sendable () async throws -> Value
) async throws -> Value {
    try await race(operation) {
        try await Task.sleep(for: timeout)
        throw error
    }
}
