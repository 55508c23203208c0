import HeapModule

/// A priority queue of requests, ordered by deadline and then by request number.
///
/// A request that completes early stays until `prune` or its deadline, and the owner then ignores
/// it.
struct DeadlineQueue {
    private struct Entry: Comparable {
        var instant: Int64
        var request: UInt64
        static func < (a: Entry, b: Entry) -> Bool {
            (a.instant, a.request) < (b.instant, b.request)
        }
    }
    private var heap = Heap<Entry>()
    /// A queue of up to this many entries is not worth pruning.
    private static let minPrunedCount = 64
    /// The queue size above which the entries of completed requests are next removed.
    private var room = minPrunedCount

    var count: Int { heap.count }

    /// The earliest deadline.
    var next: Int64? { heap.min?.instant }

    /// The request that is due first.
    var first: UInt64? { heap.min?.request }

    /// Removes the first request. The queue must not be empty.
    mutating func removeFirst() { heap.removeMin() }

    /// Whether the queue has more than doubled since the entries of completed requests were last
    /// removed, so that it is time to remove them again.
    var isCrowded: Bool { heap.count > room }

    mutating func add(_ request: UInt64, at instant: Int64) {
        heap.insert(Entry(instant: instant, request: request))
    }

    /// Drops the requests that are no longer waiting. Most complete long before their timeout and
    /// would otherwise hold memory until then.
    mutating func prune(keeping isWaiting: (UInt64) -> Bool) {
        heap = Heap(heap.unordered.filter { isWaiting($0.request) })
        room = Self.minPrunedCount + 2 * heap.count
    }

    /// Removes and returns a request that is due by `instant`.
    mutating func popDue(by instant: Int64) -> UInt64? {
        guard let first = heap.min, first.instant <= instant else { return nil }
        return heap.removeMin().request
    }
}
