import ClusterController
import KafkaCoordinators
import KafkaProtocol
import KafkaReplication
import KafkaSecurity
import KafkaWire
import LogStorage
import RemoteLog
import Synchronization

@testable import BrokerCore
@testable import ClusterPeers
@testable import PartitionCells
@testable import TieredStorage

/// A clock that advances only when a test advances it.
final class VirtualClock: Sendable {
    private let elapsedMs = Mutex<Int64>(0)
    static let startMs: Int64 = 1_700_000_000_000

    var now: ClockReading {
        let elapsed = elapsedMs.withLock { $0 }
        return ClockReading(wallMs: Self.startMs + elapsed, monotonicNs: elapsed * 1_000_000)
    }
    func advance(ms: Int64) { elapsedMs.withLock { $0 += ms } }
}

/// The messages that a node has logged.
final class Reports: Sendable {
    private let texts = Mutex<[String]>([])
    var all: [String] { texts.withLock { $0 } }
    func add(_ text: String) { texts.withLock { $0.append(text) } }
}

/// A lock for single-threaded tests that traps if it is acquired while held.
final class TestLock: PartitionLock {
    private let isHeld = Mutex(false)
    func enter() {
        isHeld.withLock {
            precondition(!$0, "a partition's lock is taken while it is held")
            $0 = true
        }
    }
    func leave() { isHeld.withLock { $0 = false } }
}

/// A complete node on an in-memory disk, without sockets, threads or a real clock. It is a minimal
/// version of the `MartletServer` shell.
///
/// `TestClient` sends it requests. All effects run immediately after each event, but flushes can be
/// deferred (`holdsFlushes`) to inspect the requests that wait for them.
final class TestNode {
    let fileSystem: MemoryFileSystem
    /// The random seed, which differs for each process.
    private let seed: UInt64
    let clock: VirtualClock
    let reports: Reports
    let options: NodeOptions
    let controller: NodeController
    let loops: [BrokerLoop]
    /// The latest view published to the event loops.
    private(set) var view: BrokerView
    /// While true, work that is acknowledged only once durable waits for `flush`.
    var holdsFlushes = false
    private var unflushed: [PartitionCell] = []
    /// While true, data that is not in memory is read only by `warm`.
    var holdsWarming = false
    private var unwarmed: [(slices: [FileSlice], ticket: WaitTicket)] = []
    /// While true, batches that are validated off the loop wait for `runValidation`.
    var holdsValidations = false
    private(set) var validations: [BackgroundJob] = []
    /// While true, jobs for I/O threads wait for `runJobs`.
    var holdsJobs: Bool
    /// Whether the later steps of the controller's large tasks wait for `runTimers`.
    var holdsSteps = false
    /// While true, requests for the controller thread wait for `runControllerJobs`.
    var holdsControllerJobs = false
    private(set) var controllerJobs: [ControllerJob] = []
    /// While true, the slices of long tasks wait for `runSlice`.
    var holdsSlices = false
    /// The number of jobs that event loops have passed to I/O threads.
    private(set) var backgroundJobCount = 0
    /// Whether the node accepts clients.
    private(set) var serves = false
    private(set) var jobs: [DiskJob] = []
    private var inboxes: [ConnectionID: [[UInt8]]] = [:]
    /// The fatal error that stopped the node.
    private(set) var failure: String?
    /// The reason each closed connection was closed.
    private(set) var closed: [ConnectionID: String] = [:]
    /// Connections whose reads are paused.
    private(set) var paused: Set<ConnectionID> = []
    /// The bytes held by each connection's pending requests.
    private(set) var held: [ConnectionID: Int] = [:]
    /// Requests to other nodes, with their sender: the index of an event loop, or `nil` for the
    /// controller.
    private(set) var peerRequests: [(loop: Int32?, request: PeerRequest)] = []
    private var nextConnection: UInt64 = 1
    /// The node's remote stores; `nil` if it has none.
    let stores: TestStores?
    private(set) var tiering: NodeTiering?

    init(
        on fileSystem: MemoryFileSystem = MemoryFileSystem(), clock: VirtualClock = VirtualClock(),
        directories: [String] = ["/data"], loops count: Int32 = 1,
        limits: LoopLimits = LoopLimits(), seed: UInt64 = 1, holdsJobs: Bool = false,
        authorization: Authorizer.Settings? = nil, tokens: DelegationTokenSettings? = nil,
        stores: TestStores? = nil, customize: (inout NodeOptions) -> Void = { _ in }
    ) throws {
        let reports = Reports()
        var options = NodeOptions(
            nodeID: BrokerID(1), logDirectories: directories,
            listeners: [.init(name: "PLAINTEXT", host: "localhost", port: 9092)],
            controllerListener: .init(name: "CONTROLLER", host: "localhost", port: 9093))
        stores?.configure(&options)
        customize(&options)
        var environment = NodeEnvironment(
            fileSystem: fileSystem, makeLock: { TestLock() },
            report: { reports.add($0.words.text) })
        if let stores { environment.stores = stores.locations }
        environment.site = options.site(inode: stores?.inode ?? 0)
        let staticConfigs = options.staticConfigs
        fileSystem.setTime(clock.now.wallMs)
        let controller = try NodeStart.start(
            options,
            settings: {
                var settings = ControllerSettings(
                    nodeID: options.nodeID.rawValue, clusterID: $0, staticConfigs: staticConfigs)
                settings.authorization = authorization
                settings.delegationTokens = tokens
                return settings
            },
            environment: environment, seed: seed, clock: { clock.now })
        let view = controller.currentView
        self.holdsJobs = holdsJobs
        self.fileSystem = fileSystem
        self.seed = seed
        self.clock = clock
        self.reports = reports
        self.options = options
        self.controller = controller
        self.view = view
        self.stores = stores
        loops = (0..<count).map {
            BrokerLoop(
                index: $0, view: view, limits: limits, random: SplitMix64(seed: UInt64($0)))
        }
        if let stores {
            stores.abandonHeld()
            tiering = NodeTiering(
                host: NodeTierHost(view, controller.environment), seed: seed, now: clock.now)
            tiering?.published(NodeTierHost(view, controller.environment), now: clock.now)
        }
        carryOut(controller.takeEffects())
        settle()
    }

    deinit { tiering?.stop() }

    var clusterID: String { view.settings.clusterID }

    // MARK: Lifetime

    /// Shuts down cleanly, as on SIGTERM.
    func stop() { controller.stop() }

    /// Returns the node as restarted after a kill.
    func restartedAfterKill() throws -> TestNode { try again(on: fileSystem.afterKill()) }

    /// Returns the node as restarted after a power failure. All unsynced data is lost or, with
    /// `seed`, a random part of it.
    func restartedAfterPowerCut(seed: UInt64? = nil) throws -> TestNode {
        try again(on: fileSystem.afterPowerCut(seed: seed))
    }

    /// Returns the node as restarted after a clean shutdown.
    func restarted() throws -> TestNode {
        stop()
        return try again(on: fileSystem)
    }

    /// Returns the node as started on another disk.
    func again(on fileSystem: MemoryFileSystem) throws -> TestNode {
        let options = self.options
        return try TestNode(
            on: fileSystem, clock: clock, loops: Int32(loops.count), seed: seed + 1, stores: stores
        ) {
            $0 = options
        }
    }

    // MARK: Connections

    func connect(
        listener: String = "PLAINTEXT", serves: APIListeners = .broker, loop: Int = 0,
        as principal: Principal = .anonymous
    ) -> TestClient {
        let id = ConnectionID(nextConnection)
        nextConnection += 1
        inboxes[id] = []
        loops[loop].connected(
            id, listener: listener, serves: serves, clientAddress: "127.0.0.1", now: clock.now)
        loops[loop].identified(id, as: principal)
        return TestClient(node: self, id: id, loop: loop)
    }

    func disconnect(_ id: ConnectionID, loop: Int) {
        loops[loop].disconnected(id)
        settle()
    }

    /// Delivers a frame, without its length prefix.
    func deliver(_ frame: [UInt8], on id: ConnectionID, loop: Int) {
        deliver([frame], on: id, loop: loop)
    }

    /// Delivers frames as if they were received in one read.
    func deliver(_ frames: [[UInt8]], on id: ConnectionID, loop: Int) {
        deliver(frames.map { ($0, id) }, loop: loop)
    }

    /// Delivers frames as if they were received in one event loop wake-up.
    func deliver(_ frames: [(bytes: [UInt8], connection: ConnectionID)], loop: Int) {
        for index in frames.indices {
            var (bytes, id) = frames[index]
            loops[loop].bytesArrived(from: id, now: clock.now)
            var span = bytes.mutableSpan
            var raw = span.mutableBytes
            loops[loop].received(
                &raw, on: id, isFollowed: index < frames.count - 1, now: clock.now)
        }
        settle()
    }

    /// Returns the requests sent to other nodes since the last call.
    func takePeerRequests() -> [(loop: Int32?, request: PeerRequest)] {
        defer { peerRequests = [] }
        return peerRequests
    }

    /// Delivers the outcome of a request to another node to its sender.
    func respondAsPeer(_ sent: (loop: Int32?, request: PeerRequest), _ outcome: PeerOutcome) {
        if let loop = sent.loop {
            loops[Int(loop)].peerResponded(sent.request.id, outcome, now: clock.now)
        } else {
            controller.peerResponded(sent.request.id, outcome)
            carryOut(controller.takeEffects())
        }
        settle()
    }

    /// Returns the next response on a connection, without its length prefix.
    func takeAnswer(_ id: ConnectionID) -> [UInt8]? {
        guard inboxes[id]?.isEmpty == false else { return nil }
        return inboxes[id]?.removeFirst()
    }

    // MARK: Time

    /// Advances the clock and runs the timers that are due.
    func advance(ms: Int64) {
        clock.advance(ms: ms)
        runTimers()
    }

    /// Advances the clock in steps, so that timers that start other timers run too.
    func run(ms: Int64, step: Int64 = 100) {
        for _ in 0..<max(1, ms / step) { advance(ms: step) }
    }

    /// Performs the store requests that `TestStores.holds` deferred.
    func releaseHeld() {
        guard let stores else { return }
        for (ticket, role, request) in stores.takeHeld() {
            tiering?.completed(ticket, stores.perform(request, on: role), now: clock.now)
        }
        settle()
    }

    /// Runs `body` on the tiering thread, and then its effects.
    func onTiering(_ body: (NodeTiering) -> Void) {
        if let tiering { body(tiering) }
        settle()
    }

    /// Runs the timers that are due.
    func runTimers() {
        fileSystem.setTime(clock.now.wallMs)
        for loop in loops { loop.timersDue(now: clock.now) }
        tiering?.timersDue(now: clock.now)
        if let due = controller.nextDeadline, due <= clock.now.monotonicMs {
            controller.timersDue()
            carryOut(controller.takeEffects())
        }
        settle()
    }

    /// Runs the controller's timers while the event loops are stalled.
    func runControllerTimers() {
        controller.timersDue()
        carryOut(controller.takeEffects())
    }

    /// Runs the requests that `holdsControllerJobs` deferred, as one group.
    func runControllerJobs() {
        var jobs = controllerJobs[...]
        controllerJobs = []
        controller.submit(taking: { jobs.popFirst() })
        carryOut(controller.takeEffects())
        settle()
    }

    /// Requests a controlled shutdown, as on SIGTERM.
    func leave() {
        controller.leave()
        carryOut(controller.takeEffects())
        settle()
    }

    /// Performs the flushes that `holdsFlushes` deferred.
    func flush() {
        let cells = unflushed
        unflushed = []
        for cell in cells { sync(cell) }
        settle()
    }

    /// Performs the reads that `holdsWarming` deferred.
    func warm() {
        readUnwarmed()
        settle()
    }

    private func readUnwarmed() {
        let reads = unwarmed
        unwarmed = []
        for (slices, ticket) in reads {
            // Reads from the in-memory disk do not fail.
            for slice in slices { try? slice.prefetch() }
            loops[Int(ticket.loop)].warmed(ticket)
        }
    }

    /// Runs a round of maintenance.
    func maintain(_ round: (NodeMaintenance) -> MaintenanceOutcome) {
        carryOut(round(NodeMaintenance(view: view, environment: controller.environment)))
    }

    /// Removes the files whose deletion delay has elapsed.
    func removeDueFiles() {
        controller.removeDueFiles()
        carryOut(controller.takeEffects())
    }

    func carryOut(_ outcome: MaintenanceOutcome) {
        apply(outcome)
        settle()
    }

    private func apply(_ outcome: MaintenanceOutcome) {
        wake(outcome.wakes)
        for (directory, error) in outcome.failures {
            controller.fail(directory: directory, reason: error.description)
        }
        for cell in outcome.flushes { sync(cell) }
        for cell in outcome.moved { controller.replicaMoved(cell) }
        controller.removeLater(outcome.deletions)
        controller.removeLater(directories: outcome.directories)
        controller.propose(outcome.proposals)
        if outcome.affectsSpace { controller.spaceChecked() }
        carryOut(controller.takeEffects())
    }

    /// Runs one slice that was held on the first loop, and returns whether there was one.
    func runSlice() -> Bool {
        defer { settle() }
        return loops[0].runSlice(now: clock.now)
    }

    /// Runs the oldest validation job that was held.
    func runValidation() {
        guard !validations.isEmpty else { return }
        let job = validations.removeFirst()
        complete(job.ticket, job.run().result)
        settle()
    }

    // MARK: Effects

    private func settle() {
        var isQuiet = false
        while !isQuiet {
            isQuiet = true
            for loop in loops {
                for effect in loop.takeEffects() {
                    isQuiet = false
                    carryOut(effect, of: loop)
                }
                if !holdsSlices, loop.runSlice(now: clock.now) { isQuiet = false }
            }
            if carryOutTiering() { isQuiet = false }
            if !holdsSteps, controller.hasDueStep {
                isQuiet = false
                controller.continueWork()
                carryOut(controller.takeEffects())
            }
        }
    }

    /// Performs the effects of `tiering`. Returns whether they may have caused others.
    private func carryOutTiering() -> Bool {
        guard let tiering, let stores else { return false }
        let effects = tiering.takeEffects()
        apply(effects.outcome)
        for (loop, run) in effects.loopJobs { run(loops[Int(loop)], clock.now) }
        for job in effects.controllerJobs {
            job(controller)
            carryOut(controller.takeEffects())
        }
        for work in effects.work {
            switch work {
            case .job(let ticket, let run): tiering.finished(ticket, run(), now: clock.now)
            case .request(let ticket, let role, let request):
                guard let outcome = stores.receive(ticket, role, request) else { continue }
                tiering.completed(ticket, outcome, now: clock.now)
            }
        }
        let counts = [
            effects.work.count, effects.loopJobs.count, effects.controllerJobs.count,
            effects.outcome.wakes.count, effects.outcome.flushes.count,
        ]
        return counts.contains { $0 > 0 }
    }

    private func carryOut(_ effect: LoopEffect, of loop: BrokerLoop) {
        switch effect {
        case .send(let id, let response): inboxes[id]?.append(Self.bytes(of: response))
        case .close(let id, let reason, _): closed[id] = reason
        case .flush(let cell, _):
            if holdsFlushes { unflushed.append(cell) } else { sync(cell) }
        case .wake(let tickets): wake(tickets)
        case .controller(let job) where holdsControllerJobs: controllerJobs.append(job)
        case .controller(let job):
            controller.submit(job)
            carryOut(controller.takeEffects())
        case .background(let job) where job.isValidation && holdsValidations:
            validations.append(job)
        case .background(let job):
            backgroundJobCount += 1
            let (result, effects) = job.run()
            wake(effects.wakes)
            for (directory, error) in effects.failures {
                controller.fail(directory: directory, reason: error.description)
            }
            carryOut(controller.takeEffects())
            loop.completed(job.ticket, with: result, now: clock.now)
        case .warm(let slices, let ticket):
            unwarmed.append((slices, ticket))
            if !holdsWarming { readUnwarmed() }
        case .directoryFailed(let path, let error):
            controller.fail(directory: path, error: error)
            carryOut(controller.takeEffects())
        case .peer(let request): peerRequests.append((loop.index, request))
        case .brokerDisconnected(let id, let epoch):
            controller.brokerDisconnected(id, epoch: epoch)
            carryOut(controller.takeEffects())
        case .isr(let proposals):
            controller.propose(proposals)
            carryOut(controller.takeEffects())
        case .complete(let ticket, let result): complete(ticket, result)
        case .reloadCoordinator(let cell):
            controller.reloadCoordinator(cell)
            carryOut(controller.takeEffects())
        case .report(let event): reports.add(event.words.text)
        case .pauseReading(let id, _): paused.insert(id)
        case .resumeReading(let id, _): paused.remove(id)
        case .holding(let id, let bytes): held[id] = bytes
        case .tiering(let job): tiering?.submit(job, now: clock.now)
        case .loggedIn, .checkCredentials: break
        }
    }

    private func carryOut(_ effects: NodeController.Effects) {
        if let view = effects.view {
            self.view = view
            for loop in loops { loop.published(view) }
            tiering?.published(NodeTierHost(view, controller.environment), now: clock.now)
        }
        wake(effects.wakes)
        for (ticket, result) in effects.completions { complete(ticket, result) }
        for load in effects.loads {
            if let task = load.load() { loops[0].run(task, now: clock.now) }
        }
        if let reason = effects.failure { failure = reason }
        serves = serves || effects.serves
        jobs += effects.jobs
        if !holdsJobs { runJobs() }
        peerRequests += effects.peers.map { (nil, $0) }
        for task in effects.tasks { loops[0].run(task, now: clock.now) }
    }

    /// Runs the jobs that the node has queued for I/O threads.
    func runJobs() {
        while !jobs.isEmpty {
            controller.finished(jobs.removeFirst().run())
            carryOut(controller.takeEffects())
        }
    }

    private func complete(_ ticket: WaitTicket, _ result: WaitResult) {
        loops[Int(ticket.loop)].completed(ticket, with: result, now: clock.now)
    }

    private func wake(_ tickets: [WaitTicket]) {
        for loop in loops { loop.woken(tickets, now: clock.now) }
    }

    private func sync(_ cell: PartitionCell) {
        guard let ticket = cell.locked({ $0.beginFlush() }) else { return }
        do throws(FileError) {
            wake(try cell.completeFlush(ticket.run(), durability: options.durability))
        } catch {
            controller.fail(directory: cell.logDirectory, reason: error.description)
            carryOut(controller.takeEffects())
        }
    }

    /// Returns the response's bytes with its file slices inserted, without the length prefix.
    static func bytes(of response: OutgoingResponse) -> [UInt8] {
        var bytes: [UInt8] = []
        response.withUnsafeBytes { fields in
            var position = 0
            for (index, splice) in response.splices.enumerated() {
                bytes += fields[position..<splice.position]
                position = splice.position
                do throws(FileError) {
                    bytes += try response.slices[index].bytes()
                } catch {
                    preconditionFailure("cannot read a response's file slice: \(error)")
                }
            }
            bytes += fields[position...]
        }
        return Array(bytes.dropFirst(4))
    }
}
