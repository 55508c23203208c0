import BrokerCore
import BrokerMetrics
import KafkaWire
import LogStorage
import PartitionCells
import TieredStorage

/// A no-op lock for the single-threaded simulation.
final class NoLock: PartitionLock {
    func enter() {}
    func leave() {}
}

/// A machine that runs a node. Its disk outlives its processes.
///
/// It runs the production node, whose event loops, controller, flush and I/O threads become events
/// that take virtual time. The events of an ended process are dropped, and those of a halted
/// process are deferred.
final class SimulatedNode {
    unowned let world: SimulatedWorld
    let id: Int32
    /// The machine's file system; replaced when the power is cut.
    private(set) var disk = MemoryFileSystem()
    let stall = DiskStall()
    /// Identifies the current process, so that events of an earlier one are dropped.
    private(set) var generation = 0
    private(set) var process: NodeProcess?
    /// The offset of the machine's wall clock from the simulation's, in ms.
    var wallSkewMs: Int64 = 0
    /// The reading of the machine's monotonic clock at the start of the simulation, in ns.
    private let monotonicOffset: Int64
    /// The drift of the monotonic clock in thousandths; negative if it runs slow.
    private let driftPermille: Int64
    private var hasPower = true
    /// Whether a disk failure has been injected.
    private(set) var hasBadDisk = false
    private var whenStopped: () -> Void = {}
    private var whenSyncing: (() -> Int64)?
    /// The number of disk calls that compaction may still make before the process ends, and the
    /// action that ends it.
    private var death: (calls: Int, cause: () -> Void)?
    /// Events of a halted process, in order; `nil` while it runs.
    private var halted: [() -> Void]?
    /// The disk's number of syncs when the running task of the controller thread started.
    private var syncsBeforeTask: Int?

    init(_ world: SimulatedWorld, id: Int32, monotonicOffset: Int64) {
        self.world = world
        self.id = id
        self.monotonicOffset = monotonicOffset
        let drift = world.options.changes.driftPermille
        driftPermille = drift > 0 ? world.operators.draw(-drift...drift) : 0
    }

    static let startWallMs: Int64 = 1_700_000_000_000

    var monotonicNow: Int64 {
        let elapsed = world.scheduler.now
        return elapsed + elapsed / 1000 * driftPermille + monotonicOffset
    }

    /// Returns the time until the machine's monotonic clock reaches `instant`, in ns of virtual
    /// time.
    func timeUntil(_ instant: Int64) -> Int64 {
        let left = max(0, instant - monotonicNow)
        guard driftPermille != 0 else { return left }
        // Round up, because a timer that fires early finds nothing to do.
        return left / (1000 + driftPermille) * 1000 + 2000
    }

    var now: ClockReading {
        ClockReading(
            wallMs: Self.startWallMs + world.scheduler.now / 1_000_000 + wallSkewMs,
            monotonicNs: monotonicNow)
    }

    var isUp: Bool { process != nil }
    var isHalted: Bool { halted != nil }
    /// Whether the machine has no power, so that not even its network stack responds.
    var isOff: Bool { !hasPower }
    var name: String { "node \(id)" }
    /// The machine's host in the networks of other clusters.
    var remoteHost: Int32 {
        SimulatedNetwork.remoteHosts * Int32(1 + (world.options.links?.site ?? 0)) + id
    }

    // MARK: Lifecycle

    /// Starts a process. A failure to start from undamaged log directories is a violation.
    func start() {
        guard process == nil, !world.absentNodes.contains(id) else { return }
        generation += 1
        disk.setTime(now.wallMs)
        disk.fail(nil)
        hasBadDisk = false
        do {
            let process = try NodeProcess(self, generation)
            self.process = process
            process.begin()
            world.trace.record(world.scheduler.now, "\(name) starts, process \(generation)")
        } catch  where world.isDamaged(id) {
            world.trace.record(world.scheduler.now, "\(name) failed to start: \(error)")
            world.damageChecker?.counts.count(.failedStart)
        } catch {
            world.violation("\(name) failed to start: \(error)")
        }
        hasPower = true
        world.network.release()
    }

    /// Kills the process. Its writes survive in the page cache.
    func kill() {
        guard process != nil else { return }
        end("kill", leaving: disk.afterKill())
        closeConnections(isSilent: false)
    }

    /// Cuts the power, which leaves some valid subset of the unsynced writes. Whether peers notice
    /// immediately or get no response at all is random.
    func cutPower(seed: UInt64) {
        guard process != nil else { return }
        end("power cut", leaving: disk.afterPowerCut(seed: seed))
        let isSilent = world.chance(50)
        hasPower = !isSilent
        closeConnections(isSilent: isSilent)
    }

    private func closeConnections(isSilent: Bool) {
        world.network.processEnded(on: id, isSilent: isSilent)
        for network in world.remoteNetworks {
            network.processEnded(on: remoteHost, isSilent: isSilent)
        }
    }

    private func end(_ how: String, leaving left: MemoryFileSystem) {
        world.trace.record(world.scheduler.now, "\(name): \(how)")
        if let process { world.checker.ends(process, on: self) }
        process?.dropCallbacks()
        stall.dropCallbacks()
        process = nil
        generation += 1
        halted = nil
        whenSyncing = nil
        death = nil
        disk = left
    }

    /// Starts a controlled shutdown, which ends with `stopped`.
    func stop(_ then: @escaping () -> Void) {
        whenStopped = then
        process?.leave()
    }

    /// Calls `action` when the process next starts to sync. `action` returns the microseconds for
    /// which the disk stalls.
    func whenSyncing(_ action: @escaping () -> Int64) { whenSyncing = action }

    /// Signals that the process starts to sync. Returns the microseconds for which the disk stalls.
    func syncs() -> Int64 {
        let action = whenSyncing
        whenSyncing = nil
        return action?() ?? 0
    }

    /// Arranges for `cause` to end the process after compaction has made `calls` disk calls.
    func dieWhileCleaning(after calls: Int, _ cause: @escaping () -> Void) {
        death = (calls, cause)
    }

    /// Runs part of a log cleaner pass. Returns `false` if an injected kill ended the process
    /// during it; the disk then reflects the work up to that disk call, and the rest has no effect.
    func cleaning(_ work: () -> Void) -> Bool {
        guard let death, !hasBadDisk, !world.isHealed, !world.isDiskMissing else {
            work()
            return true
        }
        disk.fail(.init(after: death.calls, isPermanent: true))
        work()
        let callsLeft = disk.callsToFailure
        disk.fail(nil)
        self.death = callsLeft.map { ($0, death.cause) }
        if callsLeft == nil { death.cause() }
        return callsLeft != nil
    }

    /// Completes a controlled shutdown.
    func stopped() {
        guard process != nil else { return }
        end("orderly stop", leaving: disk.afterKill())
        closeConnections(isSilent: false)
        whenStopped()
    }

    /// Breaks retain cycles at the end of the simulation.
    func dropCallbacks() {
        process?.dropCallbacks()
        stall.dropCallbacks()
        process = nil
        generation += 1
        halted = nil
        whenStopped = {}
        whenSyncing = nil
        death = nil
    }

    /// Pauses the process. Its events are deferred while the rest of the machine keeps running.
    func halt() {
        guard process != nil, halted == nil else { return }
        world.trace.record(world.scheduler.now, "\(name) is halted")
        halted = []
    }

    func resume() {
        guard let events = halted else { return }
        world.trace.record(world.scheduler.now, "\(name) resumes")
        halted = nil
        let generation = self.generation
        for event in events { run(generation, event) }
    }

    /// Injects a disk failure that starts at a given call.
    func fail(_ failure: MemoryFileSystem.Failure) {
        disk.fail(failure)
        hasBadDisk = true
    }

    /// Replaces the machine's file system. No process may be running.
    func replaceDisk(with fresh: MemoryFileSystem) {
        precondition(process == nil, "a disk cannot be replaced while its node is running")
        disk = fresh
    }

    // MARK: Events

    /// Runs `action` unless that process has ended. Defers it while the process is halted.
    func run(_ generation: Int, _ action: @escaping () -> Void) {
        guard generation == self.generation else { return }
        if halted != nil { halted?.append(action) } else { action() }
    }

    /// Runs `action` after `delay` ns, unless the process has ended by then.
    func after(_ delay: Int64, _ generation: Int, _ action: @escaping () -> Void) {
        world.scheduler.after(delay) { [self] in run(generation, action) }
    }

    /// Runs `action` after a sync that takes `us` microseconds on a healthy disk.
    func afterSync(us: Int64, _ generation: Int, _ action: @escaping () -> Void) {
        after((us + stall.extraUs) * 1000, generation) { [self] in
            stall.whenResponsive { [self] in run(generation, action) }
        }
    }

    /// Runs a task of the controller thread, whose clock includes the task's slow syncs. Returns
    /// the number of those syncs.
    func countingSyncs(of task: () -> Void) -> Int64 {
        let before = disk.syncCount
        syncsBeforeTask = before
        task()
        syncsBeforeTask = nil
        return Int64(disk.syncCount - before)
    }

    private var controllerNow: ClockReading {
        guard let syncsBeforeTask, stall.includesMetadata else { return now }
        let us = Int64(disk.syncCount - syncsBeforeTask) * stall.extraUs
        return ClockReading(wallMs: now.wallMs + us / 1000, monotonicNs: monotonicNow + us * 1000)
    }

    // MARK: Environment

    func makeSurroundings() -> NodeEnvironment {
        let node = UncheckedReference(self)
        var environment = NodeEnvironment(
            fileSystem: disk, makeLock: { NoLock() },
            report: { event in
                let node = node.value
                if event.showsLostJournal, !node.world.mayHaveWrongFiles(node.id) {
                    node.world.violation("\(node.name) reports damage: \(event.words.text)")
                }
                if case .upload(.failed(let partition, let reason)) = event,
                    reason.hasPrefix(BrokenRule.prefix)
                {
                    node.world.violation("\(partition) on \(node.name): \(reason)")
                }
                node.world.onReport?(node.id, event)
                node.world.trace.record(
                    node.world.scheduler.now, "\(node.name) logs: \(event.words.text)")
            })
        if let plan = world.options.tiers {
            environment.stores = RemoteStores(
                own: "memory", source: plan.mirrored == nil ? nil : "memory")
        }
        return environment
    }

    func makeClock() -> @Sendable () -> ClockReading {
        let node = UncheckedReference(self)
        return { node.value.controllerNow }
    }
}

/// Passes a simulation object to code that requires `Sendable`.
struct UncheckedReference<Value: AnyObject>: @unchecked Sendable {
    // `@unchecked Sendable` is safe because a simulation is single-threaded.
    unowned let value: Value
    init(_ value: Value) { self.value = value }
}

extension NodeEvent {
    /// Whether it reports a damaged journal, or a log whose mark has outlived its journal.
    fileprivate var showsLostJournal: Bool {
        if case .recovery(.journal(.damaged)) = self { return true }
        return words.text.contains("without the journal")
    }
}
