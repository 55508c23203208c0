import BrokerCore
import BrokerMetrics
import CThreadCalls
import Foundation
import KafkaReplication
import KafkaWire
import LogStorage
import NIOConcurrencyHelpers
import PartitionCells
import PosixFiles

/// Runs the `GroupCommit` of one log directory, and the flushes, writes and checkpoints that it
/// requests.
///
/// Requests that arrive during a round are batched into the next, so the busier the node, the more
/// requests each sync completes.
final class FlushThread: @unchecked Sendable {
    // Sendable: the variables are guarded by `condition`, but only the flush thread uses `commits`
    // and `step`.

    /// The maximum number of flushes that run beside the journal while requests wait for them.
    private static let maxConcurrentFlushes = 8
    /// The maximum number of partitions that are flushed together, with their files open.
    private static let maxFlushedTogether = 256

    private let condition = TimedCondition()
    private var schedule: FlushSchedule
    /// When the sleeping flush thread wakes up unless it is signaled (monotonic ns); `nil` while it
    /// is running.
    private var wakesAt: Int64?
    private var stopping = false
    /// Whether a checkpoint has succeeded since the flush thread last checked.
    private var hasCheckpointed = false
    /// The last value of `GroupCommit.checkpointPause`.
    private var checkpointPause: Int64 = 0
    /// Whether `background` has a job that starts writeback.
    private var isWritingBack = false
    /// For each partition with a job on `concurrent`, whether it needs a flush that has not begun.
    private var jobs: [ObjectIdentifier: Bool] = [:]
    private let commits: GroupCommit
    private let directory: String
    private let syncs: SyncMonitor
    private let concurrent = IOThreads(count: maxConcurrentFlushes, name: "sync")
    private let background = IOThreads(count: 2, name: "checkpoint")
    private let yielding = IOThreads(count: 2, name: "catch-up")
    private let writer = IOThreads(count: 1, name: "writer")
    /// The background I/O on the devices of the segments and of the journal yields to these.
    private let segmentTurns: DiskTurns?
    private let journalTurns: DiskTurns?
    /// The flush thread's current step, which may also wait for a lock that a hung write holds.
    private var step: SyncMonitor.Token?
    private let ended = ConditionLock(value: false)
    private let clock = Clock()
    private let durability: Durability
    private let report: @Sendable (NodeEvent) -> Void
    private let wake: @Sendable ([WaitTicket]) -> Void
    private let failed: @Sendable (_ directory: String, FileError) -> Void

    init(
        directory: String, journalPath: String? = nil, durability: Durability, pace: FlushPace,
        environment: NodeEnvironment, wake: @escaping @Sendable ([WaitTicket]) -> Void,
        failed: @escaping @Sendable (_ directory: String, FileError) -> Void
    ) {
        schedule = FlushSchedule(pace: pace)
        commits = GroupCommit(
            directory: directory, journalPath: journalPath, durability: durability, pace: pace,
            fileSystem: environment.fileSystem, lock: environment.makeLock(),
            seed: .random(in: 0 ... .max))
        segmentTurns = DiskTurns.of(path: directory)
        journalTurns = DiskTurns.of(path: journalPath.map(SmallFile.parent) ?? directory)
        self.directory = directory
        self.durability = durability
        syncs = environment.syncs
        report = environment.report
        self.wake = wake
        self.failed = failed
        Thread.detachNewThread { [self] in
            // The name reaches the operating system only if it is set on a running thread.
            Thread.current.name = "flush"
            // If the system denies this, the event loops report the same.
            _ = mt_schedule_thread(0, LoopShell.sliceNs)
            run()
        }
    }

    /// Requests that everything currently in the partitions' logs becomes durable.
    func request(_ flushes: [(cell: PartitionCell, urgency: FlushUrgency)]) {
        let now = clock.monotonicNs
        condition.lock()
        for (cell, urgency) in flushes { schedule.want(cell, urgency, now: now) }
        let isLate = wakesAt.map { (schedule.nextDue ?? .max) < $0 } ?? false
        // Mark the flush thread as running, so that further requests do not signal it again.
        if isLate { wakesAt = nil }
        condition.unlock()
        // Signal after unlocking, so that the woken thread does not block on the lock.
        if isLate { condition.signal() }
    }

    /// Stops the threads and waits for the syncs in progress.
    func stop() {
        condition.withLock { stopping = true }
        condition.signal()
        ended.lock(whenValue: true)
        ended.unlock()
        concurrent.stop()
        background.stop()
        yielding.stop()
        writer.stop()
    }

    private func run() {
        while let round = nextRound() {
            step = beginSync()
            defer { if let step { syncs.cancel(step) } }
            do throws(FileError) {
                defer { write(commits.takeWrites(now: clock.monotonicNs)) }
                if !round.isEmpty { try commit(round) }
                if let cells = try commits.beginCheckpoint(now: clock.monotonicNs) {
                    background.submit { [self] _ in checkpoint(cells) }
                }
            } catch {
                journalFailed(error)
            }
        }
        do throws(FileError) { try commits.stop() } catch { journalFailed(error) }
        ended.lock()
        ended.unlock(withValue: true)
    }

    private func beginSync() -> SyncMonitor.Token {
        let (token, wakes) = syncs.begin(in: directory, now: clock.monotonicNs)
        wake(wakes)
        return token
    }

    /// Records that the flush thread has completed a sync. A long round of many is not a stall.
    private func completeStep() {
        if let step { syncs.end(step, now: clock.monotonicNs) }
        step = beginSync()
    }

    private func journalFailed(_ error: FileError) {
        for cell in commits.unprotected { flush(cell) }
        failed(directory, error)
    }

    /// Waits for a sync, a write or a checkpoint to be due. Returns `nil` if the thread must end.
    private func nextRound() -> [PartitionCell]? {
        condition.lock()
        defer {
            wakesAt = nil
            condition.unlock()
        }
        while !stopping {
            if exchange(&hasCheckpointed, with: false) { commits.completeCheckpoint() }
            checkpointPause = commits.checkpointPause
            let now = clock.monotonicNs
            let otherDue = min(commits.nextDue ?? .max, commits.nextWrite ?? .max)
            let round = schedule.takeDue(now: now)
            if !round.isEmpty || otherDue <= now { return round }
            let due = min(schedule.nextDue ?? .max, otherDue)
            wakesAt = due
            condition.wait(until: due == .max ? nil : due)
        }
        return nil
    }

    private func commit(_ cells: [PartitionCell]) throws(FileError) {
        let began = clock.monotonicNs
        var round = cells[...]
        while !round.isEmpty {
            carryOut(commits.stage(&round, now: began))
            guard commits.hasStaged else { continue }
            var effects = try awaited(on: journalTurns) { () throws(FileError) in
                try commits.commit(now: began)
            }
            wake(exchange(&effects.wakes, with: []))
            completeStep()
            carryOut(effects)
        }
        let now = clock.monotonicNs
        let wasSaturated = commits.isSaturated
        let pause = commits.endRound(began: began, now: now)
        condition.withLock { schedule.finished(began: began, now: now, pause: pause) }
        guard commits.isSaturated != wasSaturated else { return }
        report(.recovery(.journal(.saturation(path: directory, isBypassed: commits.isSaturated))))
    }

    /// Runs syncs that requests wait for.
    private func awaited<Value, Failure>(
        on turns: DiskTurns?, _ syncs: () throws(Failure) -> Value
    ) throws(Failure) -> Value {
        turns?.beginSync()
        defer { turns?.endSync() }
        return try syncs()
    }

    private func carryOut(_ effects: GroupCommit.Effects) {
        wake(effects.wakes)
        for cell in effects.concurrent { flushConcurrently(cell) }
        for cell in effects.yielding { flushYielding(cell) }
        for cell in effects.background {
            background.submit { [self] state in if case .active = state { flush(cell) } }
        }
        if !effects.writeback.isEmpty { startWriteback(of: effects.writeback) }
        // Start writeback for all files first. Each sync then waits less, and the first one also
        // commits the other files' entries in the file system's journal.
        if effects.inline.count > 1 {
            for cell in effects.inline { cell.locked { $0.beginFlush() }?.startWriting() }
        }
        for cell in effects.inline {
            awaited(on: segmentTurns) { flush(cell) }
            completeStep()
        }
        for start in stride(from: 0, to: effects.together.count, by: Self.maxFlushedTogether) {
            flushTogether(effects.together[start...].prefix(Self.maxFlushedTogether))
        }
    }

    private func flushTogether(_ cells: ArraySlice<PartitionCell>) {
        var wakes: [WaitTicket] = []
        let skipped = awaited(on: segmentTurns) {
            PartitionCell.flushTogether(cells, durability) { cell, result in
                do throws(FileError) { wakes += try result.get() } catch {
                    failed(cell.logDirectory, error)
                }
                completeStep()
            }
        }
        wake(wakes)
        for cell in skipped { flushConcurrently(cell) }
    }

    /// A stop writes the segments anyway, so it cancels the writes that have not begun.
    private func write(_ writes: [GroupCommit.Write]) {
        guard !writes.isEmpty else { return }
        writer.submit { [self] state in
            guard case .active = state else { return }
            for write in writes {
                do throws(FileError) { try write.cell.writeTail(releasing: write.releases) } catch {
                    failed(write.cell.logDirectory, error)
                }
            }
        }
    }

    /// Skips the step if the disk is still busy with the previous one.
    private func startWriteback(of cells: [PartitionCell]) {
        if condition.withLock({ exchange(&isWritingBack, with: true) }) { return }
        background.submit { [self] _ in
            for cell in cells { cell.locked { $0.log.openActiveFile }?.startWriting() }
            condition.withLock { isWritingBack = false }
        }
    }

    /// Gives a partition at most one job, because a second would only block a thread.
    private func flushConcurrently(_ cell: PartitionCell) {
        let id = ObjectIdentifier(cell)
        guard condition.withLock({ jobs.updateValue(true, forKey: id) }) == nil else { return }
        concurrent.submit { [self] state in
            guard case .active = state else { return }
            condition.withLock { jobs[id] = false }
            let token = beginSync()
            awaited(on: segmentTurns) { flush(cell) }
            syncs.end(token, now: clock.monotonicNs)
            let isWanted = condition.withLock { jobs.removeValue(forKey: id) }
            if isWanted == true { request([(cell, .required)]) }
        }
    }

    /// Its waits for turns are no sign of a slow disk, so `syncs` does not watch it.
    private func flushYielding(_ cell: PartitionCell) {
        yielding.submit { [self] state in
            guard case .active = state else { return }
            do throws(FileError) { wake(try cell.flushYielding(durability)) } catch {
                failed(cell.logDirectory, error)
            }
        }
    }

    private func flush(_ cell: PartitionCell) {
        do { wake(try cell.flush(durability)) } catch { failed(cell.logDirectory, error) }
    }

    private func checkpoint(_ cells: [PartitionCell]) {
        for cell in cells {
            let (isStopping, pause) = condition.withLock { (stopping, checkpointPause) }
            if isStopping { return }
            if pause > 0 { usleep(UInt32(pause / 1000)) }
            do { wake(try cell.checkpoint(in: directory)) } catch {
                return failed(directory, error)
            }
        }
        condition.withLock { hasCheckpointed = true }
        condition.signal()
    }
}
