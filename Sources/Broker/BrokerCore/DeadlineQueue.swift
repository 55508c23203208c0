import HeapModule

/// Requests by the instant at which they are due, equal instants in order of number.
///
/// A request that was answered earlier stays until `prune` or its instant, and is then ignored by
/// its owner.
struct DeadlineQueue {
    private struct Entry: Comparable {
        var instant: Int64
        var request: UInt64
        static func < (a: Entry, b: Entry) -> Bool {
            (a.instant, a.request) < (b.instant, b.request)
        }
    }
    private var heap = Heap<Entry>()
    /// So many entries are not worth pruning.
    private static let leastPruned = 64
    /// How many entries there may be before the next pruning.
    private var room = leastPruned

    var count: Int { heap.count }

    /// The earliest instant.
    var next: Int64? { heap.min?.instant }

    /// The request that is due first.
    var first: UInt64? { heap.min?.request }

    /// Drops it; there must be one.
    mutating func removeFirst() { heap.removeMin() }

    /// Whether the queue has doubled since it was pruned.
    var isCrowded: Bool { heap.count > room }

    mutating func add(_ request: UInt64, at instant: Int64) {
        heap.insert(Entry(instant: instant, request: request))
    }

    /// Drops the requests that no longer wait. Most are answered long before their timeout: each
    /// would take memory until then.
    mutating func prune(keeping isWaiting: (UInt64) -> Bool) {
        heap = Heap(heap.unordered.filter { isWaiting($0.request) })
        room = Self.leastPruned + 2 * heap.count
    }

    /// Removes and returns a request that is due by `instant`.
    mutating func popDue(by instant: Int64) -> UInt64? {
        guard let first = heap.min, first.instant <= instant else { return nil }
        return heap.removeMin().request
    }
}
