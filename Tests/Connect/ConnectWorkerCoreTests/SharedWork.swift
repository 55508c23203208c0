import ClientCore
import Testing

@testable import ConnectWorkerCore

/// Simulates a group of workers, with their config topic and group coordinator, on one thread in
/// virtual time. The test controls when starts and stops complete.
struct SharedWork {
    struct Worker {
        var isAlive = true
        var group: WorkerGroup
        var cluster: ClusterCore
        var core = WorkerCore(share: WorkSet())
        /// The number of config topic records that the worker has read.
        var position = 0
        var releasing: UInt64?
        var lastNumber: UInt64 = 0
        var runs: [UInt64: TaskID] = [:]
        /// Runs whose stop was requested but has not completed.
        var stopping: [UInt64] = []
        var stopCount = 0
        /// Runs whose pause was requested.
        var paused: Set<UInt64> = []
        /// The refreshes of connectors that are scheduled.
        var refreshes: [(due: ClientInstant, name: String, number: UInt64)] = []
        var wantsJoin = true
        var reassignmentTime: ClientInstant?
    }

    var workers: [String: Worker] = [:]
    var log: [ConfigRecord] = []
    var now = ClientInstant(nanoseconds: 0)
    var generation: Int32 = 0
    /// The members known to the coordinator. A dead member remains until its session expires.
    var members: [String] = []
    private var sessions: [String: ClientInstant] = [:]
    private var count = 0
    /// Whether a member has left since the last generation began.
    private var hasLeavers = false
    let delay: Duration
    /// Whether tasks report PAUSED at once. Otherwise the test does.
    var reportsPauses = true
    /// How often connectors look for new work, and the tasks or the error that they then find.
    var refreshInterval: Duration?
    var discoveredTasks: Int?
    var discoveryError: String?

    init(delay: Duration = .seconds(300)) { self.delay = delay }

    // MARK: Worker events

    @discardableResult
    mutating func start(url: String? = nil) -> String {
        count += 1
        let id = "w\(count)"
        let url = url ?? "http://\(id)/"
        workers[id] = Worker(
            group: WorkerGroup(.init(url: url, maxDelay: delay)),
            cluster: ClusterCore(workerID: url))
        members.append(id)
        return id
    }

    mutating func kill(_ id: String) {
        workers[id]?.isAlive = false
        workers[id]?.runs = [:]
        sessions[id] = now + .seconds(10)
    }

    /// Stops all of the worker's tasks and leaves the group.
    mutating func leave(_ id: String) {
        kill(id)
        members.removeAll { $0 == id }
        hasLeavers = true
    }

    var alive: [String] { members.filter { workers[$0]?.isAlive == true } }

    /// The number of workers currently running each task.
    var runs: [TaskID: Int] {
        workers.values.flatMap(\.runs.values).reduce(into: [:]) { $0[$1, default: 0] += 1 }
    }

    // MARK: Time

    /// Processes all events that are due, except that stopping runs do not complete.
    mutating func settle() {
        var quiet = 0
        while quiet < 3 {
            let before = (log.count, generation, runs)
            for id in alive { read(id) }
            for id in alive { advance(id) }
            rebalance()
            quiet = before == (log.count, generation, runs) ? quiet + 1 : 0
        }
    }

    mutating func endStops() {
        for id in alive { endStops(of: id) }
        settle()
    }

    mutating func endStops(of id: String) {
        for run in workers[id]?.stopping ?? [] { end(run, of: id, failure: nil) }
    }

    mutating func end(_ run: UInt64, of id: String, failure: RunFailure?) {
        workers[id]?.stopping.removeAll { $0 == run }
        workers[id]?.runs[run] = nil
        workers[id]?.core.taskEnded(run: run, failure: failure)
    }

    mutating func pass(_ duration: Duration) {
        now = now + duration
        settle()
        endStops()
        endStops()
    }

    private mutating func read(_ id: String) {
        guard var worker = workers[id] else { return }
        while worker.position < log.count {
            // Round-trips the record through its encoding in the topic.
            let record = log[worker.position]
            let again = ConfigRecord(key: record.key, value: record.value)
            #expect(again == record)
            worker.cluster.read(again, at: Int64(worker.position), &worker.core)
            worker.position += 1
        }
        worker.group.configured = worker.cluster.configured
        worker.cluster.begin()
        workers[id] = worker
    }

    private mutating func advance(_ id: String) {
        guard var worker = workers[id] else { return }
        for (due, name, number) in worker.refreshes where due <= now {
            worker.core.refresh(name, after: number)
        }
        worker.refreshes.removeAll { $0.due <= now }
        for effect in worker.cluster.update(&worker.core) {
            switch effect {
            case .released(let number): if worker.releasing == number { worker.releasing = nil }
            case .write(let record):
                #expect(StatusRecord(key: record.key, value: record.value) == record)
                for other in workers.keys where other != id {
                    workers[other]?.cluster.statuses.read(record)
                }
                worker.cluster.statuses.read(record)
            case .updateConfigured, .publish, .setLevel: break
            }
        }
        for effect in worker.core.takeEffects() { perform(effect, &worker) }
        if let at = worker.reassignmentTime, at <= now {
            worker.reassignmentTime = nil
            worker.wantsJoin = true
        }
        workers[id] = worker
    }

    private mutating func perform(_ effect: WorkerCore.Effect, _ worker: inout Worker) {
        switch effect {
        case .startConnector(let name, let config, let number):
            let change = startConnector(name, config, number, &worker)
            if case .tasks(let name, let configs)? = change {
                log += configs.enumerated().map { .task(TaskID(name, $0), $1) }
                log.append(.commit(name, tasks: configs.count))
            }
        case .startTask(let id, _, let run, let isPaused):
            worker.runs[run] = id
            if isPaused { worker.paused.insert(run) }
            worker.core.taskIsRunning(run: run, isPaused: isPaused)
        case .stopTask(let run):
            worker.stopping.append(run)
            worker.stopCount += 1
        case .pauseTask(let run):
            worker.paused.insert(run)
            if reportsPauses { worker.core.taskIsRunning(run: run, isPaused: true) }
        case .resumeTask(let run):
            worker.paused.remove(run)
            worker.core.taskIsRunning(run: run, isPaused: false)
        case .settled: break
        }
    }

    private func startConnector(
        _ name: String, _ config: [String: String], _ number: UInt64, _ worker: inout Worker
    ) -> ConfigChange? {
        if let error = discoveryError {
            let retry = worker.core.connectorIsRetrying(
                name, number: number, error: error, configs: nil)
            if let retry { worker.refreshes.append((now + retry.delay, name, number)) }
            return nil
        }
        if let refreshInterval { worker.refreshes.append((now + refreshInterval, name, number)) }
        let count = discoveredTasks ?? Int(config["tasks"] ?? "") ?? 0
        let tasks = (0..<count).map { ["n": "\($0)"] }
        return worker.core.connectorStarted(name, number: number, .success(tasks))
    }

    // MARK: Coordinator

    private mutating func rebalance() {
        let gone = members.filter { sessions[$0].map { $0 <= now } ?? false }
        members.removeAll { gone.contains($0) }
        if !gone.isEmpty { hasLeavers = true }
        let wants = alive.contains { id in
            guard let worker = workers[id], worker.releasing == nil else { return false }
            return worker.wantsJoin || worker.group.isOutdated
        }
        // All members must rejoin, so a dead member blocks the rebalance until its session expires.
        let isReady =
            members.allSatisfy { workers[$0]?.isAlive == true }
            && alive.allSatisfy { workers[$0]?.releasing == nil }
        guard hasLeavers || wants, isReady, let leader = alive.first else { return }
        hasLeavers = false
        generation += 1
        do {
            let told = try alive.map { id in
                let offer = try workers[id]?.group.offers().first
                return (id: id, metadata: offer?.metadata ?? [])
            }
            let shares = try workers[leader]?.group.assign(
                told, leaderID: leader, .sessioned, mayWait: false, now: now)
            for (id, bytes) in shares ?? [] { try take(bytes, id, leader) }
        } catch { Issue.record(error) }
    }

    private mutating func take(_ bytes: [UInt8], _ id: String, _ leader: String) throws {
        guard var worker = workers[id] else { return }
        if id != leader { worker.group.follow(.sessioned) }
        try worker.group.take(bytes)
        worker.wantsJoin = false
        worker.lastNumber += 1
        worker.releasing = worker.lastNumber
        let delay = worker.group.assignment?.delayMs ?? 0
        worker.reassignmentTime = delay > 0 ? now + .milliseconds(Int64(delay)) : nil
        worker.cluster.assigned(
            GroupAssignment(
                number: worker.lastNumber, share: worker.group.share, generation: generation,
                configOffset: worker.group.assignment?.configOffset ?? -1,
                leadership: worker.group.leadership, delayMs: delay))
        workers[id] = worker
    }
}
