import Synchronization

/// Collects responses that complete in any order and delivers them in request order.
final class OrderedResponseQueue<Element: Sendable>: Sendable {
    private struct State {
        /// One slot per request, nil while its response is pending. Slots before `taken` have been
        /// delivered.
        var elements: [Element?] = []
        /// The sequence number of the first entry of `elements`.
        var first = 0
        var taken = 0
        /// The number of consecutive completed responses starting at `taken`.
        var ready = 0
        var isClosed = false
        var reader: (minCount: Int, continuation: CheckedContinuation<Void, Never>)?
        var writer: CheckedContinuation<Void, Never>?

        var open: Int { elements.count - taken }
        /// Drops delivered entries in batches, to avoid shifting the array on every read.
        mutating func trim() {
            guard taken > 1000 else { return }
            elements.removeFirst(taken)
            first += taken
            taken = 0
        }
        mutating func count() {
            while taken + ready < elements.count, elements[taken + ready] != nil { ready += 1 }
        }
        /// Returns the reader's continuation if it can resume.
        mutating func wake() -> CheckedContinuation<Void, Never>? {
            guard let reader, ready >= reader.minCount || (isClosed && ready == open) else {
                return nil
            }
            self.reader = nil
            return reader.continuation
        }
    }
    private let state = Mutex(State())
    /// The maximum number of outstanding requests.
    private let limit: Int

    init(limit: Int) { self.limit = limit }

    /// Registers a request and returns its sequence number. Waits while too many are outstanding.
    func reserve() async -> Int {
        while true {
            let number = state.withLock { state -> Int? in
                guard state.open < limit || state.isClosed else { return nil }
                state.trim()
                state.elements.append(nil)
                return state.first + state.elements.count - 1
            }
            if let number { return number }
            await withCheckedContinuation { continuation in
                let isFree = state.withLock { state in
                    guard state.open >= limit, !state.isClosed else { return true }
                    state.writer = continuation
                    return false
                }
                if isFree { continuation.resume() }
            }
        }
    }

    /// Stores the response to a request.
    func complete(_ number: Int, _ element: Element) {
        let reader = state.withLock { state in
            state.elements[number - state.first] = element
            state.count()
            return state.wake()
        }
        reader?.resume()
    }

    /// Signals that no more requests will be registered.
    func close() {
        let (reader, writer) = state.withLock { state in
            state.isClosed = true
            defer { state.writer = nil }
            return (state.wake(), state.writer)
        }
        reader?.resume()
        writer?.resume()
    }

    /// Waits for `minCount` responses, then returns all that are ready. Returns none at the end.
    func next(_ minCount: Int = 1) async -> [Element] {
        await withCheckedContinuation { continuation in
            let reader = state.withLock { state in
                state.reader = (minCount, continuation)
                return state.wake()
            }
            reader?.resume()
        }
        let (elements, writer) = state.withLock { state in
            let range = state.taken..<state.taken + state.ready
            let elements = state.elements[range].compactMap { $0 }
            for index in range { state.elements[index] = nil }
            state.taken += state.ready
            state.ready = 0
            defer { state.writer = nil }
            return (elements, state.writer)
        }
        writer?.resume()
        return elements
    }
}
