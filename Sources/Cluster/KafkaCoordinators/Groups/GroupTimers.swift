import HeapModule
import KafkaText

/// Identifies a timer by its kind, group and member. The last two are empty if they do not apply.
struct GroupTimer: Hashable {
    enum Kind: UInt8 {
        /// The session of a classic member, or of a pending member id, has expired.
        case classicSession
        /// The join phase of a classic group's rebalance has timed out.
        case classicJoin
        /// Members of a new classic generation have not sent SyncGroup in time.
        case classicSync
        /// The session of a member of a heartbeat-based group has expired.
        case memberSession
        /// A member has not revoked its partitions or tasks within its rebalance timeout.
        case memberRevocation
        /// A classic protocol member of a consumer group has not rejoined in time.
        case consumerJoin
        /// A classic protocol member of a consumer group has not sent SyncGroup in time.
        case consumerSync
        /// The initial rebalance delay of a streams group has ended.
        case streamsDelay
        /// The periodic check for expired offsets is due.
        case offsetExpiry
    }
    var kind: Kind
    @ComparedByBytes var group = ""
    @ComparedByBytes var member = ""
}

/// The timers of a shard's groups.
///
/// Postponing is cheap: `set` only records the new deadline, and the heap entry is requeued with
/// the current deadline when it is popped. Timers with equal times fire in the order in which they
/// were queued.
struct GroupTimers {
    private struct State {
        var deadline: Int64
        /// The time of this timer's heap entry, which is never after `deadline`.
        var queuedAt: Int64
    }
    private struct Entry: Comparable {
        var instant: Int64
        var sequence: UInt64
        var timer: GroupTimer
        static func < (a: Entry, b: Entry) -> Bool {
            (a.instant, a.sequence) < (b.instant, b.sequence)
        }
    }
    private var states: [GroupTimer: State] = [:]
    private var heap = Heap<Entry>()
    private var nextSequence: UInt64 = 0

    /// The next time to call `popDue`, in monotonic milliseconds. It may be early but is never
    /// late.
    var next: Int64? { heap.min?.instant }

    /// The deadline of a timer that is set.
    func deadline(of timer: GroupTimer) -> Int64? { states[timer]?.deadline }

    /// Sets a timer, or moves it.
    mutating func set(_ timer: GroupTimer, at deadline: Int64) {
        if let index = states.index(forKey: timer), states.values[index].queuedAt <= deadline {
            states.values[index].deadline = deadline
        } else {
            states[timer] = State(deadline: deadline, queuedAt: deadline)
            push(timer, deadline)
        }
    }

    mutating func cancel(_ timer: GroupTimer) { states[timer] = nil }

    /// Removes and returns a timer whose deadline is at `now` or before.
    mutating func popDue(by now: Int64) -> GroupTimer? {
        while let first = heap.min, first.instant <= now {
            heap.removeMin()
            guard let state = states[first.timer], state.queuedAt == first.instant else { continue }
            if state.deadline <= now {
                states[first.timer] = nil
                return first.timer
            }
            states[first.timer]?.queuedAt = state.deadline
            push(first.timer, state.deadline)
        }
        return nil
    }

    private mutating func push(_ timer: GroupTimer, _ instant: Int64) {
        heap.insert(Entry(instant: instant, sequence: nextSequence, timer: timer))
        nextSequence += 1
    }
}
