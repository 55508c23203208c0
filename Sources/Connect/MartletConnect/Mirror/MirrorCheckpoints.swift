import ConnectWorkerCore
import Foundation
import KafkaText
import KafkaWire
import Logging
import MartletClient

/// Translates consumer group offsets into target cluster offsets, so that consumers can fail over.
///
/// An error of a group or an internal topic is reported, and retried in the job's next run.
actor MirrorCheckpoints: SourceConnector {
    static let className = "org.apache.kafka.connect.mirror.MirrorCheckpointConnector"
    /// The number of groups that are queried at a time.
    private static let concurrentGroups = 64
    /// How long a task waits for permission to read its earlier checkpoints. It then continues
    /// without them, because earlier versions did not need that permission.
    private static let restoreTimeout = Duration.seconds(30)
    /// How long a sync of group offsets waits for a round of checkpoints that is in progress.
    private static let syncDelay = Duration.seconds(5)

    private let settings: MirrorSettings
    private let task: TaskContext
    private let source: Admin
    private let target: Admin
    private let syncs: MirrorTopicReader
    private let startTime = ContinuousClock.now
    private var schedule: CheckpointSchedule
    private var core: GroupCheckpoints
    /// The checkpoints that have changed since the last job ended, in order.
    private var changed: [Checkpoint] = []
    private var hasTopic = false
    private var hasSyncs = false
    private var isRestored = false
    /// When reading the checkpoints topic was first denied.
    private var deniedSince: ContinuousClock.Instant?

    private var topic: String { settings.replicationPolicy.checkpointsTopic(settings.source) }

    static func check(_ settings: MirrorSettings) -> [(key: String, error: String)] {
        MirrorSettings.check(settings)
    }

    init(_ settings: MirrorSettings, _ task: TaskContext) async throws {
        self.settings = settings
        self.task = task
        source = try settings.admin("source", task.log)
        target = try settings.admin("target", task.log)
        syncs = try MirrorTopicReader(
            settings.syncsTopicName,
            settings.internalClient(settings.syncsLocation, "offset-syncs", task), task.log)
        core = GroupCheckpoints(sourceAlias: settings.source)
        let syncsGroups = settings.syncsGroups && settings.syncGroupsSeconds >= 0
        schedule = CheckpointSchedule(
            checkpointInterval: .interval(seconds: settings.checkpointSeconds),
            syncInterval: syncsGroups ? .interval(seconds: settings.syncGroupsSeconds) : nil)
    }

    func stop() async {
        await syncs.close()
        await source.close()
        await target.close()
    }

    func batches(after offsets: SourceOffsets) async -> AsyncThrowingStream<
        [SourceRecord], any Error
    > {
        // After a retry, the last checkpoints may not have been written.
        core.forgetCheckpoints()
        changed = []
        isRestored = false
        _ = await restore()
        return AsyncThrowingStream { try await self.runNextJob() }
    }

    private func runNextJob() async throws -> [SourceRecord] {
        let (job, due) = schedule.next
        try await Task.sleep(until: startTime + due)
        let mayEmit = job == .emitCheckpoints ? await restore() : false
        // The resets must not wait for a round that an unreachable source makes long.
        if mayEmit { _ = await resetCheckpoints() }
        guard changed.isEmpty else { return try exchange(&changed, with: []).map(record) }
        schedule.start(job, now: .now - startTime)
        if job == .syncGroupOffsets {
            await syncGroups()
        } else if mayEmit {
            let meanwhile = Task { await self.syncGroupsMeanwhile() }
            await updateCheckpoints()
            meanwhile.cancel()
            await meanwhile.value
        }
        return try exchange(&changed, with: []).map(record)
    }

    /// Keeps syncing group offsets during a round of checkpoints. An unreachable source makes that
    /// round take minutes, just when groups are about to fail over.
    private func syncGroupsMeanwhile() async {
        let earliest = ContinuousClock.now + Self.syncDelay
        while let due = schedule.nextSync {
            do { try await Task.sleep(until: max(startTime + due, earliest)) } catch { return }
            let start = ContinuousClock.now - startTime
            await syncGroups()
            // An interrupted sync stays due.
            if Task.isCancelled { return }
            schedule.start(.syncGroupOffsets, now: start)
        }
    }

    // MARK: Checkpoints

    /// Creates the checkpoints topic and reads it. Returns whether checkpoints may be emitted.
    private func restore() async -> Bool {
        guard !isRestored else { return true }
        await task.attempt(to: "load the earlier checkpoints", of: "topic \(topic)") {
            if !hasTopic {
                try await target.createMirrorTopic(
                    topic, replicationFactor: settings.checkpointsReplicationFactor)
                hasTopic = true
            }
            try await readCheckpoints()
        }
        return isRestored || deniedSince.map { $0 + Self.restoreTimeout <= .now } ?? false
    }

    private func readCheckpoints() async throws {
        let reader = try MirrorTopicReader(
            topic, settings.internalClient("target", "checkpoints", task), task.log)
        let groups = Set(settings.taskGroups)
        var restored = core
        do {
            try await reader.readToEnd(target) { key, value, headers in
                guard let checkpoint = Checkpoint(key: key, value: value, headers: headers),
                    groups.contains(checkpoint.group)
                else { return }
                restored.restore(checkpoint)
            }
        } catch {
            await reader.close()
            if (error as? ClientError)?.kafkaError == .topicAuthorizationFailed {
                deniedSince = deniedSince ?? .now
            }
            throw error
        }
        await reader.close()
        core = restored
        isRestored = true
        deniedSince = nil
    }

    /// Reads the new syncs. If that fails, those that were read before are still true.
    private func readSyncs() async {
        let admin = settings.syncsLocation == "source" ? source : target
        await task.attempt(to: "read offset syncs", of: "topic \(syncs.topic)") {
            try await syncs.readToEnd(admin) { key, value, headers in
                guard var sync = OffsetSync(key: key, value: value, headers: headers) else {
                    return
                }
                sync.partition = settings.remote(sync.partition)
                core.read(sync)
            }
            hasSyncs = true
        }
    }

    /// Translates the groups' offsets. Without syncs, it only resets the checkpoints of recreated
    /// remote topics.
    private func updateCheckpoints() async {
        await readSyncs()
        let committed = await forEachGroup(hasSyncs ? settings.taskGroups : [], in: settings.source)
        {
            [source, settings] group in
            let offsets = try await source.listGroupOffsets(group)
            return Dictionary(
                offsets.filter { settings.mirrors($0.key.topic) }
                    .map { (settings.remote($0.key), $0.value) }, uniquingKeysWith: { $1 })
        }
        let partitions = Array(Set(committed.values.flatMap(\.keys)))
        let logs = await addingSharedEnds(to: remoteLogs(with: partitions), of: partitions)
        for group in settings.taskGroups {
            changed += core.update(group, committed: committed[group], logs: logs)
        }
    }

    /// A partition whose shared records are unknown only gets an earlier checkpoint, and the task
    /// that copies it reports the reason.
    private func addingSharedEnds(
        to logs: [TopicPartition: PartitionLog], of partitions: [TopicPartition]
    ) async -> [TopicPartition: PartitionLog] {
        var logs = logs
        let rollback = MirrorRollback(settings: settings, source: source, target: target)
        await task.attempt(to: "find them", of: "the promoted topics") {
            let relations = try await rollback.relations(of: partitions, remotes: logs)
            for case (let partition, .shared(let end, _)) in relations {
                logs[partition]?.sharedEnd = end
            }
        }
        return logs
    }

    /// Resets the checkpoints of recreated remote topics, which needs only the target cluster.
    /// Returns the logs of the partitions that have a checkpoint.
    private func resetCheckpoints() async -> [TopicPartition: PartitionLog] {
        let logs = await remoteLogs(with: [])
        for group in settings.taskGroups {
            changed += core.update(group, committed: nil, logs: logs)
        }
        return logs
    }

    /// Returns the available logs of the partitions that have a checkpoint, and of `others`.
    private func remoteLogs(with others: [TopicPartition]) async -> [TopicPartition: PartitionLog] {
        let partitions = Set(settings.taskGroups.flatMap { core.partitions(of: $0) } + others)
        var logs: [TopicPartition: PartitionLog] = [:]
        await task.attempt(to: "inspect remote topics", of: "cluster \(settings.target)") {
            var problem: RunFailure?
            let found = try await target.logs(of: partitions.sorted())
            for (partition, log) in found.sorted(by: { $0.key < $1.key }) {
                do throws(ClientError) { logs[partition] = try log.get() } catch {
                    // A topic that is not mirrored yet, or was deleted, has no offsets to name.
                    guard error.kafkaError != .unknownTopicOrPartition else { continue }
                    problem = problem ?? RunFailure("\(partition): \(error)")
                }
            }
            if let problem { throw problem }
        }
        return logs
    }

    private func record(_ checkpoint: Checkpoint) throws -> SourceRecord {
        let record = ConnectRecord(
            topic: topic, partition: 0, key: .init(.bytes, .bytes(try checkpoint.key())),
            value: .init(.bytes, .bytes(try checkpoint.value())),
            timestamp: Int64(Date().timeIntervalSince1970 * 1000),
            headers: checkpoint.headers.map {
                ConnectHeader($0.key, .init(.bytes, .bytes($0.value ?? [])))
            })
        return SourceRecord(
            record,
            sourcePartition: [
                "partition": .int64(Int64(checkpoint.partition.partition)),
                "topic": .string(checkpoint.partition.topic), "group": .string(checkpoint.group),
            ], sourceOffset: ["offset": .int64(0)])
    }

    // MARK: Groups

    /// Commits the translated offsets of the groups that are inactive in the target cluster.
    private func syncGroups() async {
        let groups = settings.taskGroups.filter { !core.partitions(of: $0).isEmpty }
        guard !groups.isEmpty else { return }
        let logs = await resetCheckpoints()
        _ = await forEachGroup(groups, in: settings.target) { [target, core] group in
            try await target.sync(group, core, logs)
        }
    }

    /// Calls `body` for each group, and reports its error or recovery. Returns the results of the
    /// calls that succeeded.
    private func forEachGroup<Value: Sendable>(
        _ groups: [String], in cluster: String,
        _ body: @escaping @Sendable (String) async throws -> Value
    ) async -> UTF8Dictionary<Value> {
        var values = UTF8Dictionary<Value>()
        for first in stride(from: 0, to: groups.count, by: Self.concurrentGroups) {
            let part = groups[first...].prefix(Self.concurrentGroups)
            let outcomes = await withTaskGroup(of: (String, Result<Value, any Error>).self) {
                calls in
                for group in part {
                    calls.addTask { (group, await result { try await body(group) }) }
                }
                var outcomes: [(String, Result<Value, any Error>)] = []
                for await outcome in calls { outcomes.append(outcome) }
                return outcomes
            }
            if Task.isCancelled { break }
            var timeouts = 0
            for (group, outcome) in outcomes {
                let subject = "group \(group) in cluster \(cluster)"
                do {
                    values[group] = try outcome.get()
                    task.reportRecovery(of: subject)
                } catch {
                    task.reportError("cannot sync its offsets: \(error)", of: subject)
                    if (error as? ClientError)?.isRetriable == true { timeouts += 1 }
                }
            }
            // The cluster is unreachable, and the other groups would only delay the other job.
            if timeouts == part.count { break }
        }
        return values
    }
}

extension Admin {
    /// Commits the offsets that `core` chooses for a group, unless the group has members.
    fileprivate func sync(
        _ group: String, _ core: GroupCheckpoints, _ logs: [TopicPartition: PartitionLog]
    ) async throws {
        var existing: [TopicPartition: CommittedOffset] = [:]
        do throws(ClientError) {
            let description = try await describeGroups([group])[group]?.get()
            guard description?.members.isEmpty ?? true else { return }
            existing = try await listGroupOffsets(group)
        } catch {
            guard error.kafkaError == .groupIDNotFound else { throw error }
        }
        let offsets = core.commits(for: group, existing: existing, logs: logs)
        guard !offsets.isEmpty else { return }
        var topicIDs: [TopicPartition: KafkaUUID] = [:]
        for partition in offsets.keys { topicIDs[partition] = logs[partition]?.topic?.topicID }
        let replies = try await alterGroupOffsets(group, offsets, topicIDs: topicIDs)
        for (_, reply) in replies.sorted(by: { $0.key < $1.key }) {
            // A consumer may have joined the group since the check above.
            if case .failure(let error) = reply, !error.isRebalance { throw error }
        }
    }
}
