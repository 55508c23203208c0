import ClientCore
import CoreMetrics
import Foundation
import KafkaWire
import Logging
import MartletClient
import StreamsCore

/// One group member: fetches its tasks' input, runs the tasks, and produces and commits their
/// output. Assignment changes are handled in `WorkerTasks.swift`.
final class StreamsWorker {
    let topology: Topology
    let settings: StreamsSettings
    let log: Logger
    let metrics: StreamsMetrics
    private let control: ApplicationControl
    private let number: Int
    private let generation: Int
    let watch = WorkerWatch()
    let member: MemberRunner
    let consumer: Consumer
    let follower: StateFollower
    /// The tasks that are visible to queries.
    let registry: TaskRegistry
    let peers: Peers
    let globals: GlobalStates
    var tasks: [TaskID: RunningTask] = [:]
    var owners: [TopicPartition: RunningTask] = [:]
    var paused: Set<TopicPartition> = []
    /// The partition count of each input topic. A task reads only the partitions that exist.
    var partitionCounts: [String: Int] = [:]
    /// The partition count of each output topic whose partitions the tasks choose.
    var sinkCounts: [String: Int] = [:]
    var nextCounting = ContinuousClock.now
    /// The wait for async steps, while a commit is due.
    var drain: Drain?
    /// The group's committed offsets, as last known to this worker.
    var committed: [TopicPartition: CommittedOffset] = [:]
    /// The wall-clock time and stream time at which each task last processed a record.
    var lastActive: [TaskID: (now: Int64, streamTime: Int64)] = [:]
    /// The target assignment from the coordinator.
    var target = MemberTasks()
    /// Tasks whose storages are being copied from other instances.
    var fetches: [TaskID: CheckpointFetch] = [:]
    let writing: ProducerSettings
    /// The maximum sizes of output records; `nil` until the first task is assigned.
    var limits: ResultLimits?
    private let producer: Producer
    let admin: Admin
    private var transaction: Transaction?
    /// Whether records were sent since the last commit.
    private var hasSent = false
    private var isBackingOff = false
    private let globalReader: StateReader?
    private var nextCommit = ContinuousClock.now
    private var nextReport = ContinuousClock.now
    private var nextPurge = ContinuousClock.now + purgeInterval
    private var nextSettling = ContinuousClock.now + purgeInterval

    /// `repartition.purge.interval.ms`; also the interval at which on-disk stores checkpoint their
    /// changelog offsets.
    private static let purgeInterval = Duration.seconds(30)
    /// The number of records that a partition may queue while waiting for another before it is
    /// paused.
    private static let queueLimit = 1000
    /// The number of fetched records after which a round of the main loop processes them.
    private static let roundSize = 4000

    init(_ application: StreamsApplication, processID: String, number: Int) throws(ClientError) {
        // Read the generation first: a topology is replaced before the generation changes.
        generation = application.control.generation
        topology = application.topology
        settings = application.settings
        log = application.log
        metrics = application.metrics
        control = application.control
        registry = application.registry
        peers = application.peers
        self.number = number
        globals = GlobalStates(topology)
        globalReader = globals.topics.isEmpty ? nil : try StateReader(settings, log)
        member = try MemberRunner(
            topology, settings.network, processID: processID, endpoint: peers.own, log)
        follower = try StateFollower(settings, member, metrics, log)
        var reading = ConsumerSettings(network: settings.network)
        reading.offsetReset = settings.offsetReset
        // Report a missing topic instead of auto-creating it with an arbitrary partition count.
        reading.network.createsTopics = false
        settings.consumer(&reading)
        if settings.guarantee == .exactlyOnce { reading.isolation = .readCommitted }
        consumer = try Consumer(reading, logger: log)
        var writing = ProducerSettings(network: settings.network.ignoringCancellation)
        writing.linger = .milliseconds(100)
        writing.batchSize = 128 << 10
        settings.producer(&writing)
        if settings.guarantee == .exactlyOnce {
            writing.transactionalID = "\(topology.name)-\(processID)-\(number)"
            writing.transactionTimeout = .seconds(10)
        }
        self.writing = writing
        producer = try Producer(writing, logger: log)
        admin = try Admin(AdminSettings(network: settings.network), logger: log)
    }

    // MARK: Main loop

    /// Runs until the application stops or removes this worker.
    ///
    /// - Throws: `TaskFailure` for a record that cannot be processed; `ClientError`.
    func run() async throws {
        let watching = startWatching()
        defer { watching.cancel() }
        do {
            try await loadGlobals()
            while isWanted {
                try await readGlobals()
                try await follow(member.takeChanges())
                try await begin()
                if control.isPaused { try await rest() } else { try await work() }
                if drain != nil || nextCommit <= .now
                    || tasks.values.contains(where: \.needsCommit),
                    try isReadyToCommit()
                {
                    try await commit(isPeriodic: true)
                }
                if nextReport <= .now { report() }
                // Yield, because the calls above may never suspend, which would starve other Swift
                // tasks of this thread.
                await Task.yield()
            }
            try await commitBeforeRelease(of: Set(tasks.keys))
            try await settle(tasks.values)
        } catch {
            // Abort without committing. The records are reprocessed, here or on another instance.
            await end(isAborting: true)
            throw error
        }
        await end(isAborting: false)
    }

    private var isWanted: Bool { control.wants(worker: number) && control.generation == generation }

    private func startWatching() -> Task<Void, Never> {
        let readers = [follower.reader] + (globalReader.map { [$0] } ?? [])
        return Task { [watch, admin, settings, control, log, member, producer, consumer] in
            await watch.run(admin, settings, control, log) {
                member.abandon()
                await producer.abandon()
                await admin.close()
                await consumer.close()
                for reader in readers { await reader.close() }
            }
        }
    }

    /// How long to wait for records. A completed call of an async step ends the wait.
    private var retryInterval: Duration {
        guard follower.beginning.isEmpty else { return .zero }
        guard drain == nil else { return .milliseconds(25) }
        return max(.zero, min(.milliseconds(25), ContinuousClock.now.duration(to: nextCommit)))
    }

    private func end(isAborting: Bool) async {
        // If the abort fails, the coordinator aborts the transaction when it times out.
        if isAborting { try? await abort() }
        await closeAll()
        report()
        await watch.waiting(for: .request("remove this member from the group")) {
            await member.leave()
        }
        await consumer.close()
        await follower.close()
        await globalReader?.close()
        await producer.abandon()
        await admin.close()
    }

    private func rest() async throws {
        if !isBackingOff { try await commit() }
        isBackingOff = true
        for task in tasks.values { task.become(.paused) }
        // Reset the idle timers, so that the paused time does not advance event time.
        lastActive = [:]
        try await Task.sleep(for: retryInterval)
    }

    private func work() async throws {
        if isBackingOff { for task in tasks.values { task.become(.running) } }
        isBackingOff = false
        var timeout = retryInterval
        // Take the buffered batches of many partitions, so that their tasks can run in parallel.
        var count = 0
        while count < Self.roundSize, let batch = try await consumer.poll(timeout: timeout) {
            try owners[batch.partition]?.use { try $0.add(batch) }
            count += batch.records.count
            timeout = .zero
        }
        let now = Int64(Date().timeIntervalSince1970 * 1000)
        let counts = try await process(at: now)
        metrics.processed.increment(by: counts.values.reduce(0, +))
        for task in tasks.values.sorted(by: { $0.id < $1.id }) {
            let outputs: [ProducerRecord] = try task.use { core in
                let isIdle = counts[task.id] == 0 && !core.hasPendingCalls && !core.isDraining
                try moveTime(of: task.id, core, isIdle: isIdle, now)
                // Outputs enter a transaction only when their task commits, so that a slow call
                // neither makes it time out nor holds back the other tasks.
                let holdsOutputs = task.hasAsyncSteps && settings.guarantee == .exactlyOnce
                return holdsOutputs ? [] : core.takeOutputs()
            }
            try await send(outputs)
        }
        try pauseLongQueues()
    }

    /// Processes the queued records of all tasks in parallel. Returns each task's record count.
    private func process(at now: Int64) async throws -> [TaskID: Int] {
        let process = { @Sendable [consumer, partitionCounts] (task: RunningTask) in
            try task.process(at: now) {
                !$0.exists(in: partitionCounts) || consumer.lag(of: $0) == 0
            }
        }
        // Run all but one of the busy tasks in child tasks, and the rest on this thread.
        // Tasks with async steps only start calls, which run in parallel anyway.
        let others = tasks.values.filter { !$0.hasAsyncSteps && $0.use(\.hasRecords) }.dropFirst()
        return try await withThrowingTaskGroup(of: (TaskID, Int).self) { group in
            for task in others { group.addTask { (task.id, try process(task)) } }
            var counts: [TaskID: Int] = [:]
            for task in tasks.values where !others.contains(where: { $0 === task }) {
                counts[task.id] = try process(task)
            }
            for try await (id, count) in group { counts[id] = count }
            return counts
        }
    }

    /// Pauses partitions whose queued records are waiting for other partitions.
    private func pauseLongQueues() throws {
        let full = owners.filter { id, task in task.use { $0.waiting(id) } > Self.queueLimit }.keys
        let new = Set(full).subtracting(paused)
        let free = paused.subtracting(full)
        paused = Set(full)
        if !new.isEmpty { try consumer.pause(Array(new)) }
        if !free.isEmpty { try consumer.resume(Array(free)) }
    }

    /// Advances the event time of a task that has had no records for `idleTime`.
    private func moveTime(
        of id: TaskID, _ task: StreamTask, isIdle: Bool, _ now: Int64
    ) throws {
        guard let limit = settings.idleTime, let time = task.streamTime else { return }
        guard isIdle, let last = lastActive[id] else {
            lastActive[id] = (now, time)
            return
        }
        let idle = now - last.now
        guard Duration.milliseconds(idle) >= limit else { return }
        try task.advanceStreamTime(to: last.streamTime.saturatingSum(idle))
    }

    private func send(_ records: [ProducerRecord]) async throws {
        guard !records.isEmpty else { return }
        hasSent = true
        try await openTransaction()
        for record in records where try record.needsPartitionCount || !producer.tryEnqueue(record) {
            var record = record
            record.resolvePartition(count: try await partitionCount(of: record.topic))
            try await watch.waiting(for: .request("acknowledge records")) {
                try await producer.enqueue(record)
            }
        }
    }

    /// Returns the partition count of an output topic, waiting for the topic if necessary.
    func partitionCount(of topic: String) async throws -> Int {
        try await watch.waiting(for: .topic(topic)) { try await producer.partitionCount(of: topic) }
    }

    /// Enqueues a record if that is possible without waiting. Returns whether it was enqueued.
    private func trySend(_ record: ProducerRecord) throws -> Bool {
        guard settings.guarantee == .atLeastOnce || transaction != nil else { return false }
        hasSent = true
        return try producer.tryEnqueue(record)
    }

    private func openTransaction() async throws {
        guard settings.guarantee == .exactlyOnce, transaction == nil else { return }
        transaction = try await watch.waiting(for: .request("start a transaction")) {
            try await producer.beginTransaction()
        }
    }

    // MARK: Commits

    /// Commits the work of all tasks, except those with pending calls, which drain instead.
    ///
    /// - Parameter isPeriodic: whether to skip the commit if nothing but idle time has advanced.
    func commit(isPeriodic: Bool = false) async throws {
        nextCommit = .now + settings.commitInterval
        var offsets: [TopicPartition: CommittedOffset] = [:]
        drain = nil
        let ready = try tasks.values.sorted { $0.id < $1.id }.filter { task in
            try task.use { core in
                core.isDraining = try !core.flushBeforeCommit()
                return !core.isDraining
            }
        }
        for task in ready {
            let (new, outputs) = try task.use {
                (try $0.prepareCommit(offering: trySend), $0.takeOutputs())
            }
            offsets.merge(new) { $1 }
            try await send(outputs)
        }
        reportSkipped()
        // Read the IDs first, so that a topic that is replaced in between keeps its old ID.
        let topicIDs = consumer.topicIDs(of: Array(offsets.keys))
        for partition in offsets.keys where hasOffsetOfDeletedTopic(partition) {
            offsets[partition] = nil
            committed[partition] = nil
        }
        // Also commit an unchanged offset whose metadata changed: windows can close while a task is
        // idle, and only the metadata records that their results were emitted.
        let includesMetadata = hasSent || !isPeriodic
        offsets = offsets.filter { partition, new in
            let old = committed[partition]
            return old?.offset != new.offset || (includesMetadata && old?.metadata != new.metadata)
        }
        let hasChanged = hasSent || !offsets.isEmpty
        if hasChanged {
            try await watch.waiting(for: .request("commit")) {
                try await commit(offsets, topicIDs: topicIDs)
            }
        }
        for task in ready { try task.use { try $0.committed() } }
        // Drained tasks have queued records, so the next poll must not wait.
        if ready.contains(where: \.hasAsyncSteps) { consumer.interrupt() }
        if hasChanged, nextPurge <= .now { await purge() }
        guard nextSettling <= .now else { return }
        // Checkpoint the changelog end offsets only after a commit, which proves that this worker
        // wrote them. Otherwise just write the committed changes to disk, so that stores do not lag
        // for longer than the changelogs retain tombstones.
        guard hasChanged else {
            return try tasks.values.forEach { try $0.use { try $0.writeCommitted() } }
        }
        nextSettling = .now + Self.purgeInterval
        try await settle(tasks.values)
    }

    /// Returns whether the partition's topic was recreated, and its task has processed no record of
    /// the new one.
    private func hasOffsetOfDeletedTopic(_ partition: TopicPartition) -> Bool {
        guard let origin = owners[partition]?.use({ $0.origin(of: partition) }) else {
            return false
        }
        return !consumer.owns(origin)
    }

    private func commit(
        _ offsets: [TopicPartition: CommittedOffset], topicIDs: [TopicPartition: KafkaUUID]
    ) async throws {
        switch settings.guarantee {
        case .atLeastOnce:
            try await producer.flush()
            if !offsets.isEmpty { try await member.commit(offsets, topicIDs: topicIDs) }
        case .exactlyOnce:
            try await openTransaction()
            try await transaction?.sendOffsets((offsets, member.groupMetadata, topicIDs))
            try await producer.commitTransaction()
            transaction = nil
        }
        hasSent = false
        committed.merge(offsets) { $1 }
        metrics.commits.increment()
    }

    /// Aborts the open transaction after its tasks were reassigned.
    func abort() async throws {
        guard transaction.take() != nil else { return }
        try await watch.waiting(for: .request("abort a transaction")) {
            try await producer.abortTransaction()
        }
    }

    /// Deletes processed records from repartition topics, which have no other consumers.
    private func purge() async {
        nextPurge = .now + Self.purgeInterval
        let own = Set(topology.parts.flatMap { $0.repartitionSources.map(\.name) })
        let done = committed.filter { own.contains($0.key.topic) && owners[$0.key] != nil }
        guard !done.isEmpty else { return }
        do {
            let results = try await watch.waiting(for: .request("purge repartition topics")) {
                try await admin.deleteRecords(before: done.mapValues(\.offset))
            }
            for result in results.values { _ = try result.get() }
        } catch {
            log.warning("cannot purge processed records from repartition topics: \(error)")
        }
    }

    // MARK: Reports

    private func reportSkipped() {
        for task in tasks.values {
            for (cause, count) in task.takeSkipped() {
                log.warning("task \(task.id) skipped \(count) records: \(cause.rawValue)")
                metrics.skipped(count, cause)
            }
        }
    }

    private func report() {
        nextReport = .now + .seconds(1)
        metrics.report(registry.all.map(\.status))
    }

    // MARK: Global tables

    /// Loads the global tables, before any task starts.
    private func loadGlobals() async throws {
        guard let reader = globalReader else { return }
        let ends = try await watch.waiting(for: .request("list the offsets of global tables")) {
            try await reader.ends(
                of: try await reader.partitions(of: globals.topics), confirmedBy: admin)
        }
        try reader.assign(ends.mapValues { _ in Offset(0) })
        var count = 0
        while try !reader.hasReached(ends) {
            guard isWanted else { return }
            count += try await reader.readNext(.milliseconds(100), globals.take)
        }
        log.info("restored \(count) records of global tables")
    }

    /// Applies the new records of global tables.
    private func readGlobals() async throws {
        guard let globalReader else { return }
        while isWanted, try await globalReader.readNext(.zero, globals.take) > 0 {}
    }
}
