import ClientCore
import ConnectCore
import ConnectWorkerCore
import Foundation
import KafkaSecurity
import KafkaText
import KafkaWire
import Logging
import MartletClient
import MartletHTTPClient
import Synchronization

/// A worker's connection to its group. It reads and writes the internal topics, maintains group
/// membership, and sends requests to other workers.
final class WorkerCluster: Sendable {
    let worker: Worker
    let levels: LogLevels
    /// The offsets topics of sources that have their own.
    let ownTopics: OwnOffsetTopics
    let configs: SharedTopic
    let log: Logger
    let settings: WorkerSettings
    /// The TLS settings for requests to other workers.
    let tls: TLSSettings
    private let offsets: TopicOffsetStorage
    private let statuses: StatusTopic
    private let runner: GroupMemberRunner
    /// Signals changes of the worker's assignment and of the leader.
    let assignments = AsyncCondition()
    /// The transactional producer with which the leader writes to the config topic. Nil if
    /// `exactly.once.source.support` is disabled, in which case the leader uses no transactions.
    private let leader: LeaderWriter?
    /// One mutex per connector, so that the leader handles its zombie fencing requests one at a
    /// time.
    private let fencings = Mutex(UTF8Dictionary<AsyncMutex>())
    private let keyRenewalTask = Mutex<Task<Void, Never>?>(nil)
    /// The member's requests to read the config topic to its end.
    private let lags = AsyncStream<Void>.makeStream()
    private let catchUpTask = Mutex<Task<Void, Never>?>(nil)
    private let allStopped = AsyncStream<Void>.makeStream()
    /// The URL that a worker without a REST API advertises, as in Kafka. Such workers write task
    /// configs themselves instead of sending them to the leader.
    static let noAddress = "NOTUSED"
    private static let lastNumber = UInt64.max

    /// - Parameter url: the URL advertised to other workers.
    init(
        _ worker: Worker, _ offsets: TopicOffsetStorage, _ clients: ClientConfigs,
        levels: LogLevels, url: String
    ) throws {
        self.worker = worker
        self.offsets = offsets
        self.levels = levels
        settings = worker.environment.settings
        log = worker.environment.log
        ownTopics = OwnOffsetTopics(offsets, settings, log)
        var others = NetworkSettings(bootstrap: [])
        try others.apply(settings.restSecurity.merging(["security.protocol": "SSL"]) { $1 })
        tls = others.tls ?? TLSSettings()
        leader =
            settings.exactlyOnceSources == .disabled
            ? nil : try LeaderWriter(clients, groupID: settings.groupID)
        let id = "connect-\(settings.groupID)"
        configs = try SharedTopic(
            settings.storageTopic("config"), clients, clientID: "\(id)-configs", onDeletion: .stop
        ) { records in
            worker.updateCluster { cluster, core in
                for record in records {
                    let key = String(decoding: record.key ?? [], as: UTF8.self)
                    cluster.read(
                        ConfigRecord(key: key, value: record.value), at: record.offset.rawValue,
                        &core)
                }
            }
        }
        statuses = try StatusTopic(worker, clients, clientID: "\(id)-statuses")
        var network = NetworkSettings(bootstrap: [])
        try network.apply(clients.shared(["client.id": id]))
        let lags = lags.continuation
        runner = try GroupMemberRunner(
            .init(settings, url: url), network, log, catchUp: { lags.yield() },
            onAssignment: { assignment in
                worker.updateCluster { cluster, _ in cluster.assigned(assignment) }
            })
    }

    /// The reasons why the worker cannot take part in its group or use an internal topic now.
    var problems: [String] {
        [runner.problem].compactMap { $0 } + configs.problems + offsets.problems + statuses.problems
    }

    /// Reads the internal topics and joins the group.
    ///
    /// - Throws: the same errors as `SharedTopic.start`, after closing all connections.
    func start(_ admin: Admin) async throws {
        do {
            // Sinks run without these two topics, and an offset lookup first reads to the end.
            try await offsets.start(admin, requiresRecords: false)
            try await statuses.start(admin)
            try await configs.start(admin)
        } catch {
            await close()
            throw error
        }
        worker.join(self)
        worker.updateCluster { cluster, _ in cluster.begin() }
        Task { await self.run() }
        catchUpTask.withLock { $0 = Task { await self.catchUp() } }
        runner.updateConfigured(worker.updateCluster { cluster, _ in cluster.configured })
    }

    /// Stops all local connectors and tasks, and leaves the group.
    func stop() async {
        worker.updateCluster { cluster, _ in cluster.stop(number: Self.lastNumber) }
        for await _ in allStopped.stream { break }
        keyRenewalTask.withLock { $0 }?.cancel()
        catchUpTask.withLock { $0 }?.cancel()
        await close()
    }

    private func close() async {
        await worker.stopJava()
        await runner.leave()
        worker.finish()
        await leader?.close()
        await ownTopics.close()
        await configs.close()
        await statuses.close()
        await offsets.close()
    }

    // MARK: Core effects

    private func run() async {
        for await effect in worker.clusterEffects.stream {
            switch effect {
            case .write(let record): statuses.write(record)
            case .released(Self.lastNumber): allStopped.continuation.yield()
            case .released(let number):
                reportAssignment()
                runner.released(number)
                keepKey()
                assignments.announce()
            case .updateConfigured(let configured): runner.updateConfigured(configured)
            case .publish(let name, let configs, let number):
                Task { await self.publish(name, configs, number) }
            case .setLevel(let name, let level): _ = levels.set(name, level)
            }
        }
    }

    /// Lets the worker return to its group whenever it has left because of a lag.
    private func catchUp() async {
        for await _ in lags.stream {
            let outcome = await result {
                try await retrying("read the config topic") { try await configs.refresh() }
            }
            if case .success = outcome { runner.caughtUp() }
        }
    }

    /// Repeats an operation with a backoff until it succeeds, and logs each failure.
    ///
    /// - Parameter action: the operation as it follows "cannot" in the log.
    /// - Throws: `CancellationError`.
    func retrying(_ action: String, _ body: () async throws -> Void) async throws {
        var delays = Backoff.connect(longest: 10_000)
        var random = SystemRandomNumberGenerator()
        while case .failure(let error) = await result(body) {
            try Task.checkCancellation()
            let delay = delays.next(using: &random)
            log.warning("cannot \(action), retrying in \(delay) ms: \(error)")
            try await Task.sleep(for: .milliseconds(delay))
        }
    }

    private func reportAssignment() {
        let assignment = worker.updateCluster { cluster, _ in cluster.assignment }
        guard let assignment, assignment.generation >= 0 else { return }
        let connectors = assignment.share.connectors.count
        let tasks = assignment.share.tasks.count
        let role = assignment.leadership == nil ? "follows \(assignment.leaderURL)" : "leads"
        let has = "\(connectors) connectors and \(tasks) tasks"
        log.info(
            """
            joined generation \(assignment.generation): this worker \(role), and is assigned \(has)
            """
        )
    }

    /// Publishes task configs through the leader, retrying indefinitely.
    private func publish(_ name: String, _ tasks: [[String: String]], _ number: UInt64) async {
        _ = await result {
            try await retrying("write the task configs of connector \(name)") {
                guard worker.update({ $0.awaitsTasks(name, number: number) }) else { return }
                try await setTasks(name, tasks)
            }
        }
    }

    private func setTasks(_ name: String, _ tasks: [[String: String]]) async throws {
        let writesItself = worker.updateCluster { cluster, _ in
            cluster.isLeader || cluster.leaderURL == Self.noAddress
        }
        if writesItself { return try await write(.tasks(name, tasks)) }
        try await sendToLeader(
            "POST", "connectors/\(PercentEncoding.encode(name))/tasks",
            body: PlainJSON.bytes(.array(tasks.map(APIBody.properties))))
    }

    /// Sends an internal REST request to the leader, signed with the session key (KIP-507).
    ///
    /// - Throws: `RunFailure` if there is no leader, or it responds with an error or not at all.
    func sendToLeader(_ method: String, _ path: String, body: [UInt8] = []) async throws {
        let (url, key) = worker.updateCluster { cluster, _ in
            (cluster.leaderURL, cluster.sessionKey)
        }
        guard let url else { throw RunFailure("the Connect group has no leader yet") }
        let reply = try await WorkerRequest(
            method: method, url: url + path, body: body, signature: key.map { $0.sign(body) }
        ).send(tls)
        guard reply.status < 300 else {
            throw RunFailure(
                "the leader at \(url) responded with an error: "
                    + "\(String(decoding: reply.body, as: UTF8.self))"
            )
        }
    }

    // MARK: Leader operations

    /// Writes changes to the config topic, and waits until this worker has applied them.
    func write(_ changes: ConnectWorkerCore.ConfigChange...) async throws {
        try await write(changes.flatMap(\.records))
    }

    func write(_ record: ConfigRecord) async throws { try await write([record]) }

    private func write(_ records: [ConfigRecord]) async throws {
        let isLeaderOnly = records.contains(where: \.isLeaderOnly)
        try await configs.write(
            records.map { (Array($0.key.utf8), $0.value) }, as: isLeaderOnly ? leader : nil)
    }

    func fencingMutex(of name: String) -> AsyncMutex {
        fencings.withLock { fencings in
            let mutex = fencings[name] ?? AsyncMutex()
            fencings[name] = mutex
            return mutex
        }
    }

    /// Deletes a connector's active topics from the status topic.
    func forgetTopics(of name: String) {
        let topics = worker.updateCluster { cluster, _ in cluster.statuses.topics(of: name) }
        for topic in topics { statuses.write(.topic(topic, connector: name, found: nil)) }
    }

    /// Restarts the background task that replaces the session key when it expires, or cancels it if
    /// this worker is no longer the leader.
    private func keepKey() {
        keyRenewalTask.withLock { keeper in
            keeper?.cancel()
            let isLeader = worker.updateCluster { cluster, _ in cluster.isLeader }
            keeper = isLeader ? Task { _ = await result { try await self.renewKeys() } } : nil
        }
    }

    /// Throws only when it is cancelled.
    private func renewKeys() async throws {
        if let leader { try await retrying("fence previous leaders") { try await leader.claim() } }
        while true {
            try Task.checkCancellation()
            if let rest = remainingKeyLifetime { try await Task.sleep(for: rest) }
            try await retrying("write the session key to the config topic") {
                // An earlier attempt may have been stored although it failed.
                guard remainingKeyLifetime == nil else { return }
                let key = (0..<settings.keyLength).map { _ in UInt8.random(in: 0...255) }
                let now = Int64(Date().timeIntervalSince1970 * 1000)
                try await write(.sessionKey(SessionKey(key: key, createdMs: now)))
            }
        }
    }

    /// The time until the session key expires; nil if it has expired or there is none.
    private var remainingKeyLifetime: Duration? {
        guard let key = worker.updateCluster({ cluster, _ in cluster.sessionKey }) else {
            return nil
        }
        let created = Date(timeIntervalSince1970: Double(key.createdMs) / 1000)
        let rest = settings.keyLifetime - .seconds(-created.timeIntervalSinceNow)
        return rest > .zero ? rest : nil
    }
}

extension ConnectMember.Settings {
    fileprivate init(_ settings: WorkerSettings, url: String) {
        self.init(
            group: .init(
                url: url, kind: settings.workerProtocol, maxDelay: settings.maxDelay),
            groupID: settings.groupID, sessionTimeout: settings.sessionTimeout,
            rebalanceTimeout: settings.rebalanceTimeout,
            heartbeatInterval: settings.heartbeatInterval, syncTimeout: settings.syncTimeout)
    }
}

extension SessionKey {
    /// Returns the HMAC-SHA256 of a request body, which authenticates the sender as a worker of the
    /// group.
    func sign(_ body: [UInt8]) -> [UInt8] { ScramHash.sha256.code(of: body, key: key) }
}
