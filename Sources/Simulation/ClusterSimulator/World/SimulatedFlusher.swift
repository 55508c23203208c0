import BrokerCore
import KafkaReplication
import KafkaWire
import LogStorage
import PartitionCells

/// The flush and checkpoint threads of one process, for all of its log directories.
///
/// The simulation cannot block, so one queue replaces the flush locks of all partitions. Journal
/// commits do not take those locks, so they overlap everything else.
final class SimulatedFlusher {
    private final class Directory {
        let commits: GroupCommit
        var schedule = FlushSchedule(pace: FlushPace())
        var isCommitting = false
        /// The time of the earliest scheduled wakeup.
        var wakesAt = Int64.max

        init(_ commits: GroupCommit) { self.commits = commits }
    }

    private unowned let node: SimulatedNode
    private let generation: Int
    private let durability: Durability
    private let directories: [Directory]
    private let syncs: SyncMonitor
    private let wake: ([WaitTicket]) -> Void
    private let failed: (_ directory: String, FileError) -> Void
    /// The partitions that wait for a flush of their own, and whether such flushes are running.
    private var queued: [PartitionCell] = []
    private(set) var isFlushing = false
    private var afterFlush: [() -> Void] = []

    private var world: SimulatedWorld { node.world }
    private var now: Int64 { world.scheduler.now }

    init(
        on node: SimulatedNode, durability: Durability, syncs: SyncMonitor,
        wake: @escaping ([WaitTicket]) -> Void,
        failed: @escaping (_ directory: String, FileError) -> Void
    ) {
        self.node = node
        generation = node.generation
        self.durability = durability
        self.syncs = syncs
        self.wake = wake
        self.failed = failed
        let world = node.world
        var pace = FlushPace()
        pace.journalBytes = [0, 1, 1, 4, 4, 16, 16, 16][Int(world.draw(0...7))] * Journal.minBytes
        pace.checkpointMs = [100, 2000, 30_000][Int(world.draw(0...2))]
        directories = NodeProcess.directories(world.options.changes.directories).map {
            let seed = world.random.next()
            pace.tailBytes = [0, 8 << 10, 1 << 20, 1 << 20][Int(seed % 4)]
            // Simulated loads are light, so that only these thresholds ever find a disk saturated.
            pace.saturation = DiskSaturation.Limits()
            if seed / 4 % 3 == 0 {
                pace.saturation.windowNs = 1000
                pace.saturation.busyShare = 0
                pace.saturation.roundNs = 0
                pace.saturation.roundBytes = 0
            }
            return Directory(
                GroupCommit(
                    directory: $0, durability: durability, pace: pace, fileSystem: node.disk,
                    lock: NoLock(), seed: seed))
        }
    }

    /// Requests that the partition's log becomes durable.
    func request(_ cell: PartitionCell, _ urgency: FlushUrgency) {
        for directory in directories where directory.commits.directory == cell.logDirectory {
            directory.schedule.want(cell, urgency, now: now)
            wakeUp(directory)
        }
    }

    /// Runs work that may flush logs itself: now, or once the running flushes have finished.
    func whenNotFlushing(_ work: @escaping () -> Void) {
        if isFlushing { afterFlush.append(work) } else { work() }
    }

    /// Breaks retain cycles after the process has ended.
    func dropCallbacks() { afterFlush = [] }

    private func afterSync(stallUs: Int64 = 0, _ action: @escaping () -> Void) {
        node.afterSync(us: stallUs + world.draw(1...world.options.syncUs), generation, action)
    }

    /// Runs `action` after a sync that requests may wait for, and that the node therefore watches.
    private func afterSync(in directory: String, stallUs: Int64, _ action: @escaping () -> Void) {
        let (token, wakes) = syncs.begin(in: directory, now: node.monotonicNow)
        wake(wakes)
        afterSync(stallUs: stallUs) { [self] in
            syncs.end(token, now: node.monotonicNow)
            action()
        }
    }

    // MARK: Journal

    private func wakeUp(_ directory: Directory) {
        let commits = directory.commits
        let next = min(
            directory.schedule.nextDue ?? .max, commits.nextDue ?? .max, commits.nextWrite ?? .max)
        let due = max(next, now)
        guard !directory.isCommitting, due < directory.wakesAt else { return }
        directory.wakesAt = due
        // A strong reference would keep the disk of an ended process for as long as the timer.
        node.after(due - now, generation) { [unowned self, unowned directory] in
            guard directory.wakesAt == due else { return }
            directory.wakesAt = .max
            directory.isCommitting = true
            let delay = world.draw(1...world.options.syncUs) * 1000
            node.after(delay, generation) { [self] in run(directory) }
        }
    }

    private func run(_ directory: Directory) {
        do throws(FileError) {
            if let cells = try directory.commits.beginCheckpoint(now: now) {
                checkpoint(cells[...], of: directory)
            }
        } catch {
            failed(directory.commits.directory, error)
        }
        commit(directory.schedule.takeDue(now: now)[...], in: directory, began: now)
    }

    /// Writes segments after a delay, in which the process may end.
    private func write(_ writes: [GroupCommit.Write]) {
        guard !writes.isEmpty else { return }
        afterSync { [self] in
            for write in writes {
                do throws(FileError) { try write.cell.writeTail(releasing: write.releases) } catch {
                    failed(write.cell.logDirectory, error)
                }
            }
        }
    }

    private func commit(_ cells: ArraySlice<PartitionCell>, in directory: Directory, began: Int64) {
        guard !cells.isEmpty else {
            directory.isCommitting = false
            let pause = began < now ? directory.commits.endRound(began: began, now: now) : 0
            directory.schedule.finished(began: began, now: now, pause: pause)
            write(directory.commits.takeWrites(now: now))
            return wakeUp(directory)
        }
        var rest = cells
        let stallUs = node.syncs()
        carryOut(directory.commits.stage(&rest, now: now), stallUs: stallUs)
        afterSync(in: directory.commits.directory, stallUs: stallUs) { [self] in
            do throws(FileError) { carryOut(try directory.commits.commit(now: now)) } catch {
                failed(directory.commits.directory, error)
            }
            commit(rest, in: directory, began: began)
        }
    }

    private func checkpoint(_ cells: ArraySlice<PartitionCell>, of directory: Directory) {
        guard let cell = cells.first else {
            directory.commits.completeCheckpoint()
            return wakeUp(directory)
        }
        afterSync { [self] in
            whenNotFlushing { [self] in
                let path = directory.commits.directory
                do throws(FileError) { wake(try cell.checkpoint(in: path)) } catch {
                    return failed(path, error)
                }
                checkpoint(cells.dropFirst(), of: directory)
            }
        }
    }

    // MARK: Flushes

    private func carryOut(_ effects: GroupCommit.Effects, stallUs: Int64 = 0) {
        wake(effects.wakes)
        flush(effects.inline + effects.together + effects.concurrent, stallUs: stallUs)
        if !effects.yielding.isEmpty {
            afterSync(stallUs: stallUs + world.draw(0...20_000)) { [self] in
                flush(effects.yielding)
            }
        }
        guard !effects.background.isEmpty else { return }
        afterSync(stallUs: world.draw(0...500_000)) { [self] in flush(effects.background) }
    }

    private func flush(_ cells: [PartitionCell], stallUs: Int64 = 0) {
        for cell in cells where !queued.contains(where: { $0 === cell }) { queued.append(cell) }
        guard !isFlushing, !queued.isEmpty else { return }
        isFlushing = true
        let tickets = exchange(&queued, with: []).compactMap { cell in
            cell.locked { $0.beginFlush() }.map { (cell, $0) }
        }
        finish(tickets[...], stallUs: stallUs)
    }

    /// Syncs the partitions sequentially, each with its own delay.
    private func finish(_ tickets: ArraySlice<(PartitionCell, FlushTicket)>, stallUs: Int64 = 0) {
        guard let (cell, ticket) = tickets.first else {
            isFlushing = false
            for work in exchange(&afterFlush, with: []) { node.run(generation, work) }
            return flush([])
        }
        afterSync(in: cell.logDirectory, stallUs: stallUs) { [self] in
            sync(cell, ticket)
            finish(tickets.dropFirst())
        }
    }

    private func sync(_ cell: PartitionCell, _ ticket: FlushTicket) {
        // Skip a log that was deleted or replaced. In production, that waits for the flush.
        if cell.locked({ $0.log.isRetired }) { return }
        do throws(FileError) {
            wake(try cell.completeFlush(ticket.run(), durability: durability))
        } catch {
            failed(cell.logDirectory, error)
        }
    }
}
