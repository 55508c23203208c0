import KafkaWire

/// The clock that drives a timer.
public enum TimerClock: Sendable {
    /// Event time, which records advance, as does `idleTime` if it is set.
    case streamTime
    /// Wall-clock time.
    case timeOfDay
}

/// A timer (punctuator) that calls a custom step at intervals of stream time or wall-clock time.
public final class StepTimer {
    let clock: TimerClock
    /// The interval in milliseconds; 0 to fire whenever the clock is read.
    private let interval: Int64
    fileprivate let body: (Int64) throws -> Void
    /// The next due time; `nil` for a wall-clock timer until the clock is first read.
    fileprivate var next: Int64?
    fileprivate var isCancelled = false

    @usableFromInline init(
        _ clock: TimerClock, interval: Int64, _ body: @escaping (Int64) throws -> Void
    ) {
        self.clock = clock
        self.interval = interval
        self.body = body
        // As in Kafka Streams, stream-time timers are aligned to the epoch.
        if clock == .streamTime || interval == 0 { next = 0 }
    }

    /// Stops the timer. It may be called from the timer's own function.
    public func cancel() { isCancelled = true }

    /// Starts the first interval of a wall-clock timer.
    fileprivate func start(at now: Int64) { if next == nil { next = now.saturatingSum(interval) } }

    /// Moves a due timer to the first time of its schedule after `now`, skipping missed intervals.
    fileprivate func reschedule(after now: Int64) {
        guard let due = next, interval > 0 else { return }
        let following = (now - (now - due) % interval).saturatingSum(interval)
        if following > now { next = following } else { cancel() }
    }
}

extension TaskContext {
    /// Adds a timer. The first interval of a wall-clock timer starts now, or when the task starts.
    @usableFromInline func add(_ timer: StepTimer) {
        timers.removeAll(where: \.isCancelled)
        if timeOfDay > 0 { timer.start(at: timeOfDay) }
        timers.append(timer)
    }

    /// Sets the wall clock, sets up the custom steps and starts their timers, without firing any.
    func startClock(at now: Int64) {
        timeOfDay = now
        setUpSteps()
        for timer in timers { timer.start(at: now) }
    }

    /// Fires the timers of a clock that are due at `now`, in the order of their due times.
    func fireTimers(_ clock: TimerClock, _ now: Int64) throws {
        var due: [(time: Int64, timer: StepTimer)] = []
        for timer in timers where timer.clock == clock && !timer.isCancelled {
            timer.start(at: now)
            if let time = timer.next, time <= now { due.append((time, timer)) }
        }
        if due.count > 1 { due.sort { $0.time < $1.time } }
        for (_, timer) in due where !timer.isCancelled {
            timer.reschedule(after: now)
            try with(RecordOrigin()) { try timer.body(now) }
        }
    }
}
