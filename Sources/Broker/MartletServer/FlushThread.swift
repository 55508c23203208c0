import BrokerCore
import Foundation
import KafkaWire
import LogStorage
import NIOConcurrencyHelpers
import Replication

/// Flushes the partitions of one log directory with group commit: one `fdatasync` serves all
/// waiting requests.
///
/// Requests that arrive during a round are batched into the next, so the busier the node, the more
/// requests each sync completes.
final class FlushThread: @unchecked Sendable {
    // Sendable: `schedule`, `wakesAt` and `stopping` are guarded by `condition`.
    private let condition = TimedCondition()
    private var schedule: FlushSchedule
    /// When the sleeping flush thread wakes up unless it is signaled (monotonic ns); `nil` while it
    /// is running.
    private var wakesAt: Int64?
    private var stopping = false
    private let ended = ConditionLock(value: false)
    private let clock = Clock()
    private let durability: Durability
    private let wake: @Sendable ([WaitTicket]) -> Void
    private let failed: @Sendable (PartitionCell, FileError) -> Void

    init(
        name: String, durability: Durability, pace: FlushPace,
        wake: @escaping @Sendable ([WaitTicket]) -> Void,
        failed: @escaping @Sendable (PartitionCell, FileError) -> Void
    ) {
        self.schedule = FlushSchedule(pace: pace)
        self.durability = durability
        self.wake = wake
        self.failed = failed
        Thread.detachNewThread { [self] in
            // The name reaches the operating system only if it is set on a running thread.
            Thread.current.name = name
            run()
        }
    }

    /// Requests a flush of everything currently in the partition's log.
    func request(_ cell: PartitionCell, _ urgency: FlushUrgency) {
        condition.lock()
        schedule.want(cell, urgency, now: clock.now.monotonicNs)
        let isLate = wakesAt.map { (schedule.nextDue ?? .max) < $0 } ?? false
        // Mark the flush thread as running, so that further requests do not signal it again.
        if isLate { wakesAt = nil }
        condition.unlock()
        // Signal after unlocking, so that the woken thread does not block on the lock.
        if isLate { condition.signal() }
    }

    /// Stops the thread and waits for the round in progress.
    func stop() {
        condition.lock()
        stopping = true
        condition.signal()
        condition.unlock()
        ended.lock(whenValue: true)
        ended.unlock()
    }

    private func run() {
        while let round = nextRound() {
            let began = clock.now.monotonicNs
            flush(round)
            condition.lock()
            schedule.finished(began: began, now: clock.now.monotonicNs)
            condition.unlock()
        }
        ended.lock()
        ended.unlock(withValue: true)
    }

    private func nextRound() -> [PartitionCell]? {
        condition.lock()
        defer {
            wakesAt = nil
            condition.unlock()
        }
        while !stopping {
            let round = schedule.takeDue(now: clock.now.monotonicNs)
            if !round.isEmpty { return round }
            let due = schedule.nextDue
            wakesAt = due ?? .max
            condition.wait(until: due)
        }
        return nil
    }

    private func flush(_ cells: [PartitionCell]) {
        // Start writeback for all files first. Each sync then waits less, and the first one also
        // commits the other files' entries in the file system's journal.
        if cells.count > 1 { for cell in cells { cell.locked { $0.beginFlush() }?.startWriting() } }
        for cell in cells { flush(cell) }
    }

    private func flush(_ cell: PartitionCell) {
        do {
            let wakes = try cell.flush(durability)
            if !wakes.isEmpty { wake(wakes) }
        } catch {
            failed(cell, error)
        }
    }
}
