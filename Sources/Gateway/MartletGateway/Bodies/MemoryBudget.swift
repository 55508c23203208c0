import RESTCore
import Synchronization

/// Bounds the memory of all requests and responses in flight.
///
/// A request reserves memory as its body arrives, and waits while the budget is exhausted. One
/// reservation at a time may exceed the limit: otherwise partly read bodies could fill the budget
/// and wait for each other. Waiting reservations are served oldest first.
final class MemoryBudget: Sendable {
    /// The default limit in bytes.
    static let defaultLimit = 192 << 20
    /// The bytes that a request may reserve without waiting, so that large requests cannot block
    /// small ones.
    static let smallRequestBytes = 64 << 10

    private struct Waiter {
        let id: Int
        let bytes: Int
        let granted: AsyncStream<Void>.Continuation
    }

    private struct State {
        let limit: Int
        /// Reserved bytes by reservation.
        var sizes: [Int: Int] = [:]
        var total = 0
        /// The reservation that may exceed the limit.
        var overdrawn: Int?
        /// The reservations that are waiting for memory, oldest (lowest `id`) first.
        var waiters: [Waiter] = []

        mutating func set(_ id: Int, to bytes: Int) {
            total += bytes - sizes[id, default: 0]
            sizes[id] = bytes == 0 ? nil : bytes
        }

        func fits(_ id: Int, _ bytes: Int) -> Bool {
            total - sizes[id, default: 0] + bytes <= limit
        }

        mutating func grant(_ id: Int, _ bytes: Int) -> Bool {
            if !fits(id, bytes) {
                guard overdrawn == nil || overdrawn == id else { return false }
                overdrawn = id
            }
            set(id, to: bytes)
            return true
        }

        mutating func serveWaiters() {
            while let first = waiters.first, grant(first.id, first.bytes) {
                waiters.removeFirst().granted.finish()
            }
        }
    }

    private let state: Mutex<State>
    private let nextID = Atomic(0)
    private let timeout: Duration

    /// - Parameters:
    ///   - limit: in bytes.
    ///   - timeout: how long a reservation waits for memory.
    init(limit: Int = defaultLimit, timeout: Duration = .seconds(60)) {
        state = Mutex(State(limit: limit))
        self.timeout = timeout
    }

    /// The bytes that are reserved now.
    var reservedBytes: Int { state.withLock { $0.total } }

    /// The number of reservations that wait for memory.
    var waiterCount: Int { state.withLock { $0.waiters.count } }

    /// Returns an empty reservation that never waits for its first `exemptBytes`.
    func reservation(exemptBytes: Int = smallRequestBytes) -> Reservation {
        Reservation(self, id: nextID.add(1, ordering: .relaxed).oldValue, exemptBytes)
    }

    /// The memory of one request or streamed record, released when the last reference is gone.
    /// Only one task at a time may use it.
    final class Reservation: Sendable {
        private let budget: MemoryBudget
        private let id: Int
        private let exemptBytes: Int

        fileprivate init(_ budget: MemoryBudget, id: Int, _ exemptBytes: Int) {
            self.budget = budget
            self.id = id
            self.exemptBytes = exemptBytes
        }

        deinit { resize(to: 0) }

        /// The reserved bytes.
        var bytes: Int { budget.state.withLock { $0.sizes[id, default: 0] } }

        /// Waits until at least `bytes` are reserved.
        ///
        /// - Throws: 503 after the budget's timeout, or if the task is cancelled.
        func grow(to bytes: Int) async throws(RESTError) {
            guard let granted = enqueue(bytes) else { return }
            do {
                try await withTimeout(budget.timeout, throwing: CancellationError()) {
                    for await _ in granted {}
                    try Task.checkCancellation()
                }
            } catch {
                budget.state.withLock { state in
                    state.waiters.removeAll { $0.id == id }
                    state.serveWaiters()
                }
                throw RESTError(
                    503, "The gateway has too many large requests in flight. Retry later")
            }
        }

        /// Returns nil if the bytes are reserved at once, or a stream that ends when they are.
        private func enqueue(_ bytes: Int) -> AsyncStream<Void>? {
            budget.state.withLock { state in
                guard bytes > state.sizes[id, default: 0] else { return nil }
                guard bytes > exemptBytes else {
                    state.set(id, to: bytes)
                    return nil
                }
                let index = state.waiters.firstIndex { $0.id > id } ?? state.waiters.count
                if index == 0 || state.overdrawn == id, state.grant(id, bytes) { return nil }
                let (stream, granted) = AsyncStream<Void>.makeStream()
                state.waiters.insert(Waiter(id: id, bytes: bytes, granted: granted), at: index)
                return stream
            }
        }

        /// Reserves `bytes` if that needs no wait and stays within the limit.
        func growIfAvailable(to bytes: Int) -> Bool {
            budget.state.withLock { state in
                guard bytes > state.sizes[id, default: 0] else { return true }
                guard bytes <= exemptBytes || state.waiters.isEmpty && state.fits(id, bytes)
                else { return false }
                state.set(id, to: bytes)
                return true
            }
        }

        /// Sets the size without waiting: to release memory, or to account for memory that is
        /// already allocated.
        func resize(to bytes: Int) {
            budget.state.withLock { state in
                state.set(id, to: bytes)
                if state.overdrawn == id, bytes <= exemptBytes || state.total <= state.limit {
                    state.overdrawn = nil
                }
                state.serveWaiters()
            }
        }
    }
}
