import ClientCore
import ConnectWorkerCore
import KafkaWire
import Logging
import MartletClient
import Synchronization

/// Reads the source partitions of a mirror's task, as their `PartitionCopy` decides.
///
/// The consumer is assigned exactly the partitions that are in a pass. A background job starts the
/// others once both of their logs are available, so that none delays the rest.
actor MirrorReader {
    /// The time between attempts to start partitions.
    private static let startInterval = Duration.milliseconds(250)
    /// The time between checks for deleted and recreated topics.
    private static let checkInterval = Duration.seconds(5)

    private let settings: MirrorSettings
    private let task: TaskContext
    private let copies: PartitionCopies
    private let consumer: Consumer
    private let isolation: IsolationLevel
    private let startsAtEnd: Bool
    private let progress: MirrorProgress
    private let source: Admin
    private let target: Admin
    /// Whether a transform chooses the records' topics. A remote topic may then be unused, so its
    /// deletion must neither stop the copying nor repeat it.
    private let isRouted: Bool
    /// The remote topics whose writes are denied, and whose source topics are not read meanwhile.
    private let pausedTopics = Mutex<Set<String>>([])
    private var hasPausedPartitions = false
    /// The partitions whose pass has started since the last poll.
    private var started: [TopicPartition] = []
    private var errors = PartitionErrors()
    private var job: Task<Void, Never>?

    init(_ settings: MirrorSettings, _ task: TaskContext, _ copies: PartitionCopies) throws {
        self.settings = settings
        self.task = task
        self.copies = copies
        var consuming = ConsumerSettings(network: NetworkSettings(bootstrap: []))
        let defaults = [
            "auto.offset.reset": "earliest", "enable.auto.commit": "false",
            "allow.auto.create.topics": "false",
        ]
        try consuming.apply(settings.client("source", "consumer", defaults))
        isolation = consuming.isolation
        startsAtEnd = consuming.offsetReset == .latest
        consumer = try Consumer(consuming, logger: task.log)
        let source = try settings.admin("source", task.log)
        self.source = source
        progress = MirrorProgress(task, copies, source: source)
        target = try settings.admin("target", task.log)
        isRouted = settings.config.contains { key, value in
            key.hasPrefix("transforms.") && key.hasSuffix(".type")
                && (value.hasSuffix("Router") || value.contains("ExtractTopic"))
        }
    }

    /// Starts all partitions again at their stored offsets.
    func resume(after offsets: SourceOffsets) async throws {
        await endJob()
        for partition in copies.partitions {
            let stored = offsets[key(partition)]
            copies.update(partition) { $0.resume(after: stored) }
        }
        try assign()
        job = Task { [progress] in
            async let measured: Void = progress.run()
            await self.run()
            await measured
        }
    }

    /// Closes the clients.
    func close() async {
        await endJob()
        await consumer.close()
        await source.close()
        await target.close()
    }

    private func endJob() async {
        job?.cancel()
        await job?.value
    }

    /// Returns the Connect source partition under which a topic partition's offset is stored. Its
    /// keys are in Java's `HashMap` order, because Java workers look it up by its serialized bytes.
    private func key(_ partition: TopicPartition) -> ConnectMap {
        [
            "cluster": .string(settings.source),
            "partition": .int64(Int64(partition.partition)), "topic": .string(partition.topic),
        ]
    }

    // MARK: Records

    /// Returns the next records, or none after a second.
    ///
    /// - Throws: `RetriableError` for an error that concerns all partitions.
    func next() async throws -> [SourceRecord] {
        let identified = exchange(&started, with: []).compactMap(identifiedOffset)
        guard identified.isEmpty else { return identified }
        try applyPauses()
        let batch: ConsumerBatch?
        do throws(ClientError) { batch = try await consumer.poll(timeout: .seconds(1)) } catch {
            try handle(error)
            return []
        }
        if takeResets() { try assign() }
        guard let batch else {
            await progress.polled(idleAt: consumer.positions.mapValues(\.offset.rawValue))
            return []
        }
        let records = try copy(batch)
        await progress.polled(idleAt: nil)
        return records
    }

    private func copy(_ batch: ConsumerBatch) throws -> [SourceRecord] {
        let partition = batch.partition
        let topicID = consumer.topicIDs(of: [partition])[partition]
        // The ID is that of the batch only if the partition was not reset before it was read.
        guard consumer.owns(ConsumedInput(after: batch)) else { return [] }
        let upstream = batch.records.map(\.offset.rawValue)
        guard let offsets = copies.update(partition, { $0.read(upstream, from: topicID) }) ?? nil
        else {
            try assign()
            return []
        }
        let key = key(partition)
        let remote = settings.remote(partition)
        return zip(batch.records, offsets).map { record, offset in
            SourceRecord(Self.copy(record, to: remote), sourcePartition: key, sourceOffset: offset)
        }
    }

    private func identifiedOffset(of partition: TopicPartition) -> SourceRecord? {
        let offset = copies.update(partition) { $0.takeIdentifiedOffset() } ?? nil
        return offset.map {
            SourceRecord(.offsetOnly, sourcePartition: key(partition), sourceOffset: $0)
        }
    }

    /// Stops or resumes reading the source of a remote topic, from the next poll on.
    nonisolated func setPaused(_ isPaused: Bool, remote topic: String) {
        pausedTopics.withLock { topics in
            if isPaused { topics.insert(topic) } else { topics.remove(topic) }
        }
    }

    private func applyPauses() throws(ClientError) {
        let topics = pausedTopics.withLock { $0 }
        guard hasPausedPartitions || !topics.isEmpty else { return }
        hasPausedPartitions = !topics.isEmpty
        let wanted = Set(consumer.assignment.filter { topics.contains(settings.remote($0).topic) })
        let paused = Set(consumer.paused)
        guard wanted != paused else { return }
        try consumer.pause(wanted.subtracting(paused).sorted())
        try consumer.resume(paused.subtracting(wanted).sorted())
    }

    private static func copy(_ record: ConsumerRecord, to remote: TopicPartition) -> ConnectRecord {
        func bytes(_ bytes: [UInt8]?) -> SchemaAndValue {
            SchemaAndValue(.optionalBytes, bytes.map { .bytes($0) } ?? .null)
        }
        return ConnectRecord(
            topic: remote.topic, partition: remote.partition, key: bytes(record.key),
            value: bytes(record.value), timestamp: record.timestamp < 0 ? nil : record.timestamp,
            headers: record.headers.map { ConnectHeader($0.key, bytes($0.value)) })
    }

    private func handle(_ error: ClientError) throws {
        let stopped = consumer.partitions(stoppedBy: error)
        let problem = "cannot consume from cluster \(settings.source): \(error)"
        for partition in stopped { fail(partition, problem) }
        guard stopped.isEmpty else { return try assign() }
        // The consumer is already retrying the denied partition, and reports it again if it lasts.
        if error.kafkaError != .topicAuthorizationFailed { throw RetriableError(problem) }
    }

    private func fail(_ partition: TopicPartition, _ problem: String) {
        copies.update(partition) { $0.stop() }
        errors.add(problem, of: partition)
    }

    /// Reports the gaps in the input. Returns whether a pass has ended.
    @discardableResult
    private func takeResets() -> Bool {
        let resets = consumer.takeResets()
        for reset in resets {
            if reset.cause == .recreated {
                copies.update(reset.partition) { $0.stop() }
            } else {
                copies.update(reset.partition) { $0.move(to: reset.offset.rawValue) }
                task.report(reset)
            }
        }
        return resets.contains { $0.cause == .recreated }
    }

    /// Removes the partitions whose pass has ended from the consumer, and adds the new ones.
    private func assign() throws(ClientError) {
        takeResets()
        try consumer.assign(copies.partitions(where: \.isReading))
    }

    // MARK: Passes

    private func run() async {
        var nextCheck = ContinuousClock.now + Self.checkInterval
        var delays = Backoff.mirror
        while !Task.isCancelled {
            followConsumer()
            let subject = "the flow from \(settings.source) to \(settings.target)"
            let done: Void? = await task.attempt(to: "inspect its topics", of: subject) {
                try await startPartitions()
                guard nextCheck <= .now else { return }
                try await checkTopics()
                nextCheck = .now + Self.checkInterval
            }
            errors.report(to: task)
            if done != nil { delays.reset() }
            let pause = done == nil ? .milliseconds(delays.next()) : Self.startInterval
            guard case .success = await result({ try await Task.sleep(for: pause) }) else { return }
        }
    }

    private func followConsumer() {
        for (partition, position) in consumer.positions {
            copies.update(partition) { $0.reach(position.offset.rawValue) }
        }
        // A newly assigned partition has a lag once a fetch has succeeded.
        for partition in errors.partitions where consumer.lag(of: partition) != nil {
            errors.remove(partition)
        }
    }

    private func startPartitions() async throws {
        let partitions = copies.partitions(where: \.canStart).filter(errors.mayRetry)
        guard !partitions.isEmpty else { return }
        let sources = try await query(settings.source) {
            try await source.logs(of: partitions, isolation: isolation)
        }
        let remotes = try await query(settings.target) {
            try await target.logs(of: partitions.map(settings.remote))
        }.mapValues { log in
            guard isRouted else { return log }
            return .success(PartitionLog(topic: nil, start: 0, end: (try? log.get().end) ?? 0))
        }
        let rollback = MirrorRollback(settings: settings, source: source, target: target)
        let relations = try await rollback.relations(
            of: isRouted ? [] : partitions, remotes: remotes.compactMapValues { try? $0.get() })
        let obstacles = try await rollback.obstacles(
            of: isRouted ? [] : Set(partitions.map(\.topic)).sorted())
        // A pass that an acknowledgement has ended may still have its partition assigned.
        try assign()
        var offsets: [TopicPartition: Int64] = [:]
        for partition in partitions {
            guard let (from, remote) = both(of: partition, sources, remotes) else { continue }
            if let obstacle = obstacles[partition.topic] {
                fail(partition, obstacle)
                continue
            }
            guard let to = log(remote, of: partition, from, relations[partition], rollback),
                let start = copies.update(partition, { $0.start(from: from, to: to) })
            else { continue }
            offsets[partition] = start.offset
            started.append(partition)
            if let change = start.change { report(change, of: partition, from) }
        }
        try assign()
        for (partition, offset) in offsets { try consumer.seek(partition, to: Offset(offset)) }
    }

    /// Returns a remote log with the records that it shares with the source's. Returns nil and
    /// stops the partition if adding the later ones would give a wrong result.
    private func log(
        _ remote: PartitionLog, of partition: TopicPartition, _ sourceLog: PartitionLog,
        _ relation: MirrorRollback.Relation?, _ rollback: MirrorRollback
    ) -> PartitionLog? {
        let needsStart =
            !startsAtEnd && copies.update(partition, { $0.hasPosition(in: sourceLog) }) == false
        let isNewPair = needsStart || copies.update(partition) { $0.isReplaced(by: remote) } == true
        let problem: String
        switch relation {
        case .circle(let link)?:
            problem =
                "link \(link) copies it from cluster \(settings.target), so its records would "
                + "circle. Promote it, or add it to topics.exclude"
        case .unknown(let reason)? where needsStart: problem = reason
        case .shared? where needsStart && !settings.isRollback:
            problem =
                "it was promoted from cluster \(settings.target), but the flow is not a rollback. "
                + MirrorRollback.usePolicy
        case nil where isNewPair && settings.isRollback && remote.end > remote.start:
            problem =
                "\(partition) has records in cluster \(settings.target) that it does not continue, "
                + "as after a recreation of the topic. \(rollback.wholeCopy)"
        case .shared(let end, true)? where needsStart && end > 0 && sourceLog.end > end:
            problem =
                "it was promoted more than delete.retention.ms ago, so deleted keys could stay in "
                + "the target. \(rollback.wholeCopy)"
        case .shared(let end, _)? where needsStart:
            var remote = remote
            remote.sharedEnd = end
            return remote
        default: return remote
        }
        fail(partition, problem)
        return nil
    }

    private func checkTopics() async throws {
        let partitions = copies.partitions(where: \.isReading)
        let sources = try await query(settings.source) {
            try await source.identities(of: partitions)
        }
        let remotes = try await query(settings.target) {
            try await target.identities(of: partitions.map(settings.remote))
        }.mapValues { isRouted ? .success(nil) : $0 }
        for partition in partitions {
            guard let (from, to) = both(of: partition, sources, remotes) else { continue }
            copies.update(partition) { $0.verify(source: from, remote: to) }
        }
        try assign()
    }

    private func query<Value>(
        _ cluster: String, _ body: () async throws -> Value
    ) async throws -> Value {
        do { return try await body() } catch { throw RunFailure("cluster \(cluster): \(error)") }
    }

    /// Returns both clusters' results for a partition. If one is an error, stops the partition.
    private func both<Value>(
        of partition: TopicPartition, _ sources: [TopicPartition: Result<Value, ClientError>],
        _ remotes: [TopicPartition: Result<Value, ClientError>]
    ) -> (Value, Value)? {
        let remote = settings.remote(partition)
        switch (sources[partition], remotes[remote]) {
        case (.success(let from)?, .success(let to)?): return (from, to)
        case (.failure(let error)?, _):
            fail(partition, "it is unavailable in cluster \(settings.source): \(error)")
        case (_, .failure(let error)?):
            let isMissing = error.kafkaError == .unknownTopicOrPartition
            fail(
                partition,
                "\(remote.topic) is unavailable in cluster \(settings.target): \(error)"
                    + (isMissing ? " (the connector creates it at its next refresh or start)" : ""))
        case (nil, _), (_, nil): break
        }
        return nil
    }

    private func report(
        _ change: PartitionCopy.Change, of partition: TopicPartition, _ log: PartitionLog
    ) {
        let remote = "\(settings.remote(partition)) in cluster \(settings.target)"
        switch change {
        case .sourceRecreated:
            task.log.warning(
                """
                task \(task.id) reads \(partition) from its start, because its topic was recreated \
                in cluster \(settings.source); any uncopied records of the deleted topic are lost
                """)
            if log.start > 0 { task.reportMissed(Offset(0)..<Offset(log.start), of: partition) }
        case .remoteRecreated:
            task.log.warning(
                """
                task \(task.id) copies \(partition) again from offset \(log.start), the first that \
                the source still has, because the topic of \(remote) was recreated
                """)
        case .sourceMigrated:
            task.log.warning(
                """
                task \(task.id) continues \(partition) at its stored offset, although cluster \
                \(settings.source) has another cluster ID. If that cluster was rebuilt instead of \
                migrated, records are missed: reset the connector's offsets
                """)
        case .remoteTruncated:
            task.log.warning(
                """
                task \(task.id) has found that \(remote) has lost records; to copy them again, \
                reset the connector's offset for \(partition)
                """)
        }
    }
}
