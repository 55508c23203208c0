import HeapModule

/// The virtual clock and event queue. Events run in time order, and ties in scheduling order.
///
/// The whole simulation runs on one thread inside `runNext`; nothing else advances the clock.
final class Scheduler {
    /// A heap entry. The action is stored separately in `actions`, so that the heap moves only
    /// trivial values.
    private struct Entry: Comparable {
        var instant: Int64
        var number: UInt64
        var slot: Int
        static func < (a: Entry, b: Entry) -> Bool {
            a.instant == b.instant ? a.number < b.number : a.instant < b.instant
        }
        static func == (a: Entry, b: Entry) -> Bool { a.number == b.number }
    }
    private var heap = Heap<Entry>()
    private var actions: [(() -> Void)?] = []
    private var freeSlots: [Int] = []
    private var nextNumber: UInt64 = 0
    /// Nanoseconds since the simulation began.
    private(set) var now: Int64 = 0
    /// The number of events that have run.
    private(set) var count = 0

    /// Schedules `action` at an instant. An instant in the past is treated as now.
    func at(_ instant: Int64, _ action: @escaping () -> Void) {
        let slot: Int
        if let free = freeSlots.popLast() {
            slot = free
            actions[slot] = action
        } else {
            slot = actions.count
            actions.append(action)
        }
        heap.insert(Entry(instant: max(now, instant), number: nextNumber, slot: slot))
        nextNumber += 1
    }

    /// Discards all pending events and releases their captured references.
    func clear() {
        heap = Heap()
        actions = []
        freeSlots = []
    }

    /// Continues the clock and the count of another scheduler, without its events.
    func resume(after other: Scheduler) {
        now = other.now
        count = other.count
    }

    /// Runs `action` after `delay` nanoseconds.
    func after(_ delay: Int64, _ action: @escaping () -> Void) { at(now + delay, action) }

    /// Runs the next event. If there is none up to `limit`, advances the clock to `limit` and
    /// returns `false`.
    func runNext(upTo limit: Int64) -> Bool {
        guard let next = heap.min, next.instant <= limit else {
            now = max(now, limit)
            return false
        }
        heap.removeMin()
        now = next.instant
        count += 1
        let action = actions[next.slot]
        actions[next.slot] = nil
        freeSlots.append(next.slot)
        action?()
        return true
    }
}
