import RESTCore
import Synchronization

/// Tracks whether Kafka still accepts one user name and password.
///
/// A successful check is trusted for a few seconds, and concurrent requests share one check. A
/// rejection is final: a later request with the same credentials gets a new instance.
final class Authentication: Sendable {
    /// How long a successful credential check is cached. Together with the duration of the next
    /// check, it must let a password change take effect within 5 s.
    static let defaultValidity = Duration.seconds(3)

    /// Verifies the credentials; throws 401 if they are rejected.
    typealias Check = @Sendable () async throws(RESTError) -> Void

    private struct State {
        var validUntil: ContinuousClock.Instant?
        var running: Task<RESTError?, Never>?
        var rejection: RESTError?
        var observers: [Int: @Sendable (RESTError) -> Void] = [:]
        var nextObserver = 0
        /// The task that periodically rechecks the credentials while a stream, a long poll or a
        /// consumer instance is observing them.
        var monitor: Task<Void, Never>?
    }

    private let state = Mutex(State())
    private let validity: Duration
    private let check: Check?

    /// - Parameter check: nil for a cluster without authentication.
    init(validity: Duration = defaultValidity, check: Check?) {
        self.validity = validity
        self.check = check
    }

    /// Whether any check has succeeded.
    var wasAccepted: Bool { state.withLock { $0.validUntil != nil } }

    /// Whether Kafka has rejected the credentials.
    var isRejected: Bool { state.withLock { $0.rejection != nil } }

    /// Returns once the credentials are known to be valid.
    ///
    /// - Throws: 401 if they are rejected; 500 if Kafka is unreachable.
    func verify() async throws(RESTError) {
        guard let check else { return }
        let running = try state.withLock { state throws(RESTError) -> Task<RESTError?, Never>? in
            if let rejection = state.rejection { throw rejection }
            if let end = state.validUntil, .now < end { return nil }
            if state.running == nil { state.running = Task { await run(check) } }
            return state.running
        }
        if let failure = await running?.value { throw failure }
    }

    private func run(_ check: Check) async -> RESTError? {
        // Count the validity from the start of the check, because the password may change while the
        // check is in flight.
        let end = ContinuousClock.now + validity
        var failure: RESTError?
        do { try await check() } catch { failure = error }
        let observers = state.withLock { state -> [@Sendable (RESTError) -> Void] in
            state.running = nil
            if failure == nil { state.validUntil = end }
            guard failure?.status == 401 else { return [] }
            state.rejection = failure
            defer { state.observers = [:] }
            return Array(state.observers.values)
        }
        if let failure { for observer in observers { observer(failure) } }
        return failure
    }

    // MARK: Observing

    /// Repeats the check in the background, and calls `onRejection` once if it ends in a 401. An
    /// unreachable cluster is not a rejection.
    ///
    /// - Returns: a function that ends the observation.
    func observe(_ onRejection: @escaping @Sendable (RESTError) -> Void) -> @Sendable () -> Void {
        guard check != nil else { return {} }
        let (id, rejection) = state.withLock { state in
            state.nextObserver += 1
            if state.rejection == nil {
                state.observers[state.nextObserver] = onRejection
                if state.monitor == nil { state.monitor = Task { await monitor() } }
            }
            return (state.nextObserver, state.rejection)
        }
        if let rejection { onRejection(rejection) }
        return { [self] in
            state.withLock { state in
                state.observers[id] = nil
                guard state.observers.isEmpty else { return }
                state.monitor?.cancel()
                state.monitor = nil
            }
        }
    }

    private func monitor() async {
        while true {
            var next = ContinuousClock.now + validity
            do {
                try await verify()
                next = state.withLock { $0.validUntil } ?? next
            } catch {
                if error.status == 401 { return }
            }
            do { try await Task.sleep(until: next) } catch { return }
        }
    }

    /// Runs a long operation, and cancels it once the credentials are rejected.
    ///
    /// - Throws: 401 in that case; otherwise the operation's error.
    func whileValid<Value: Sendable>(
        _ operation: @escaping @Sendable () async throws -> Value
    ) async throws -> Value {
        guard check != nil else { return try await operation() }
        let (rejections, report) = AsyncStream<RESTError>.makeStream()
        let stop = observe { report.yield($0) }
        defer { stop() }
        let result: Result<Value, any Error>
        do {
            result = .success(
                try await race(operation) {
                    for await rejection in rejections { throw rejection }
                    throw CancellationError()
                })
        } catch { result = .failure(error) }
        // Report a credential rejection in preference to the operation's result: the rejection may
        // have ended the operation indirectly, by closing its consumer.
        if let rejection = state.withLock({ $0.rejection }) { throw rejection }
        return try result.get()
    }
}
