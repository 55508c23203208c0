import DequeModule
import StreamsCore
import Synchronization

/// Runs the calls of one async step for all tasks of an instance, within the step's concurrency.
final class CallPool<Input: Sendable, Output: Sendable>: @unchecked Sendable {
    // Sendable: `lock` guards the mutable properties of the pool, its calls and its `TaskCalls`.

    /// A call, from its submission until its result is taken.
    fileprivate final class Call: @unchecked Sendable {
        // Sendable: guarded by the pool's lock.
        let owner: TaskCalls<Input, Output>
        let input: Input
        let key: [UInt8]?
        var result: Result<Output, any Error>?

        init(_ owner: TaskCalls<Input, Output>, _ input: Input, key: [UInt8]?) {
            self.owner = owner
            self.input = input
            self.key = key
        }
    }

    /// An attempt of a call, including the backoff before it.
    private struct Running {
        let call: Call
        /// The number of the attempt, from 1.
        let attempt: Int
        let task: Task<Void, Never>
        /// When the backoff ends.
        let start: ContinuousClock.Instant
    }

    fileprivate let lock = Mutex(())
    fileprivate let concurrency: Int
    /// The number of tasks that have calls, which share the concurrency.
    fileprivate var busyTasks = 0
    private let timeout: Duration
    private let retry: CallRetry
    private let body: @Sendable (Input) async throws -> Output
    /// The calls that wait only for the number of running calls to drop.
    private var ready = Deque<Call>()
    private var running: [ObjectIdentifier: Running] = [:]
    private var isWatchingTimeouts = false

    init(
        concurrency: Int, timeout: Duration, retry: CallRetry,
        _ body: @escaping @Sendable (Input) async throws -> Output
    ) {
        self.concurrency = concurrency
        self.timeout = timeout
        self.retry = retry
        self.body = body
    }

    /// Queues a call. The caller holds the lock.
    fileprivate func submit(_ call: Call) {
        ready.append(call)
        startReadyCalls()
    }

    /// Starts the next call for a key whose call has ended. The caller holds the lock.
    fileprivate func release(_ key: [UInt8]?, of owner: TaskCalls<Input, Output>) {
        // The key's next call is older than the other ready ones, and results are emitted in
        // order, so it runs first.
        if let key, let next = owner.takeFollower(of: key) { ready.prepend(next) }
        startReadyCalls()
    }

    /// Removes a task's calls, and returns the running ones, which the caller must cancel after
    /// releasing the lock.
    fileprivate func removeCalls(of owner: TaskCalls<Input, Output>) -> [Task<Void, Never>] {
        ready.removeAll { $0.owner === owner }
        let removed = running.filter { $0.value.call.owner === owner }
        for id in removed.keys { running[id] = nil }
        startReadyCalls()
        return removed.values.map(\.task)
    }

    private func startReadyCalls() {
        while running.count < concurrency, let call = ready.popFirst() { run(call, attempt: 1) }
        guard !isWatchingTimeouts, !running.isEmpty else { return }
        isWatchingTimeouts = true
        Task.detached { [self] in await watchTimeouts() }
    }

    /// Starts an attempt. The caller holds the lock.
    private func run(_ call: Call, attempt: Int) {
        let pause = attempt > 1 ? retry.pause(after: attempt - 1) : .zero
        let task = Task.detached { [self] in
            do {
                if pause > .zero { try await Task.sleep(for: pause) }
                finish(call, attempt, .success(try await body(call.input)))
            } catch { fail(call, attempt, error) }
        }
        running[ObjectIdentifier(call)] = Running(
            call: call, attempt: attempt, task: task, start: .now + pause)
    }

    /// Returns `false` if the attempt has ended, timed out or been cancelled. The caller holds the
    /// lock.
    private func isRunning(_ call: Call, _ attempt: Int) -> Bool {
        running[ObjectIdentifier(call)]?.attempt == attempt
    }

    /// Retries a call whose attempt has failed, or stores the error as its result.
    private func fail(_ call: Call, _ attempt: Int, _ error: any Error) {
        guard lock.withLock({ _ in isRunning(call, attempt) }) else { return }
        // This calls the application, so it must not hold the lock.
        guard retry.allowsRetry(after: attempt, error) else {
            return finish(call, attempt, .failure(error))
        }
        lock.withLock { _ in if isRunning(call, attempt) { run(call, attempt: attempt + 1) } }
    }

    /// Stores a call's result, unless the attempt has already timed out or was cancelled.
    private func finish(_ call: Call, _ attempt: Int, _ result: Result<Output, any Error>) {
        let notify: (@Sendable () -> Void)? = lock.withLock { _ in
            guard isRunning(call, attempt) else { return nil }
            running[ObjectIdentifier(call)] = nil
            call.result = result
            call.owner.incomplete -= 1
            // A failed call holds its key until the fault rule has skipped its record.
            if case .success = result {
                release(call.key, of: call.owner)
            } else {
                startReadyCalls()
            }
            return call.owner.takeNotification(after: call)
        }
        notify?()
    }

    /// Fails and cancels the calls that exceed the timeout, for as long as any call is running.
    private func watchTimeouts() async {
        while true {
            // The sleep cannot fail, because nothing cancels this task.
            try? await Task.sleep(for: min(timeout / 4, .milliseconds(250)))
            let now = ContinuousClock.now
            let overdue: [Running]? = lock.withLock { _ in
                isWatchingTimeouts = !running.isEmpty
                return running.isEmpty ? nil : running.values.filter { now - $0.start >= timeout }
            }
            guard let overdue else { return }
            for late in overdue {
                fail(late.call, late.attempt, CallTimedOut(timeout: timeout))
                late.task.cancel()
            }
        }
    }
}

/// One task's calls of an async step, in input order.
final class TaskCalls<Input: Sendable, Output: Sendable>: CallRunner, @unchecked Sendable {
    // Sendable: the pool's lock guards the mutable properties.
    fileprivate typealias Call = CallPool<Input, Output>.Call

    private let pool: CallPool<Input, Output>
    /// The calls whose results have not been taken.
    private var calls = Deque<Call>()
    /// The number of calls without a result.
    fileprivate var incomplete = 0
    /// The key of the call whose result was taken last.
    private var lastKey: [UInt8]?
    /// For each key with a submitted or failed call, the calls that wait for it.
    private var followers: [[UInt8]: Deque<Call>] = [:]
    /// The number of keys with at least `maxFollowers` waiting calls.
    private var saturatedKeys = 0
    /// Whether the task has stopped reading because of `isFull`.
    private var isBlocked = false
    private var notify: (@Sendable () -> Void)?

    /// The limit on waiting calls for one key. They run one by one, and a commit waits for them.
    private static var maxFollowers: Int { 100 }

    init(_ pool: CallPool<Input, Output>) { self.pool = pool }

    var isFull: Bool {
        pool.lock.withLock { _ in
            isBlocked = exceedsLimits
            return isBlocked
        }
    }

    /// A task queues twice its share of the concurrency, so that the next call is ready when one
    /// completes. It keeps more completed results, so that one slow call does not stop the rest.
    private var exceedsLimits: Bool {
        let share = max(1, 2 * pool.concurrency / max(1, pool.busyTasks))
        return incomplete >= share || calls.count >= 16 * share || saturatedKeys > 0
    }

    func start(_ input: Input, key: [UInt8]?) {
        let call = Call(self, input, key: key)
        pool.lock.withLock { _ in
            if calls.isEmpty { pool.busyTasks += 1 }
            calls.append(call)
            incomplete += 1
            guard let key else { return pool.submit(call) }
            guard let count = followers[key]?.count else {
                followers[key] = []
                return pool.submit(call)
            }
            followers[key]?.append(call)
            if count + 1 == Self.maxFollowers { saturatedKeys += 1 }
        }
    }

    func takeResult() -> Result<Output, any Error>? {
        pool.lock.withLock { _ in
            guard let result = calls.first?.result else { return nil }
            lastKey = calls.removeFirst().key
            if calls.isEmpty { pool.busyTasks -= 1 }
            return result
        }
    }

    func skipFailure() { pool.lock.withLock { _ in pool.release(lastKey, of: self) } }

    func cancel() {
        let running: [Task<Void, Never>] = pool.lock.withLock { _ in
            notify = nil
            guard !calls.isEmpty else { return [] }
            pool.busyTasks -= 1
            calls = []
            followers = [:]
            incomplete = 0
            saturatedKeys = 0
            return pool.removeCalls(of: self)
        }
        for task in running { task.cancel() }
    }

    func onProgress(_ notify: @escaping @Sendable () -> Void) {
        pool.lock.withLock { _ in self.notify = notify }
    }

    /// Removes and returns the next call for a key. The caller holds the lock.
    fileprivate func takeFollower(of key: [UInt8]) -> Call? {
        guard let next = followers[key]?.popFirst() else {
            followers[key] = nil
            return nil
        }
        if followers[key]?.count == Self.maxFollowers - 1 { saturatedKeys -= 1 }
        return next
    }

    /// Returns the function to call if a completed call lets the task emit a result or read more
    /// input. The caller holds the lock.
    fileprivate func takeNotification(after call: Call) -> (@Sendable () -> Void)? {
        guard calls.first === call || (isBlocked && !exceedsLimits) else { return nil }
        isBlocked = false
        return notify
    }
}
