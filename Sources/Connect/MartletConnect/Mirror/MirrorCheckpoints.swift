import ConnectWorkerCore
import Foundation
import KafkaText
import KafkaWire
import Logging
import MartletClient
import Synchronization

/// Translates consumer group offsets into target cluster offsets, so that consumers can fail over.
struct MirrorCheckpoints: SourceConnector {
    static let className = "org.apache.kafka.connect.mirror.MirrorCheckpointConnector"

    private let settings: MirrorSettings
    private let log: Logger
    private let source: Admin
    private let target: Admin
    private let syncs: SharedTopic
    private let state: State
    private let startTime = ContinuousClock.now

    private final class State: Sendable {
        let translation = Mutex(OffsetTranslation())
        /// The last emitted checkpoints, by group.
        let lastEmitted = Mutex(UTF8Dictionary<[TopicPartition: Checkpoint]>())
        let schedule: Mutex<CheckpointSchedule>

        init(_ settings: MirrorSettings) {
            let syncsGroups = settings.syncsGroups && settings.syncGroupsSeconds >= 0
            schedule = Mutex(
                CheckpointSchedule(
                    checkpointInterval: .interval(seconds: settings.checkpointSeconds),
                    syncInterval: syncsGroups ? .interval(seconds: settings.syncGroupsSeconds) : nil
                ))
        }
    }

    static func check(_ settings: MirrorSettings) -> [(key: String, error: String)] {
        MirrorSettings.check(settings)
    }

    init(_ settings: MirrorSettings, _ task: TaskContext) async throws {
        self.settings = settings
        log = task.log
        let state = State(settings)
        self.state = state
        source = try settings.admin("source", log)
        target = try settings.admin("target", log)
        syncs = try settings.syncsTopic(log) { records in
            state.translation.withLock { translation in
                for record in records {
                    guard let key = record.key, let value = record.value,
                        let sync = try? OffsetSync(key: key, value: value)
                    else { continue }
                    translation.read(sync)
                }
            }
        }
        do {
            try await target.createMirrorTopic(
                settings.replicationPolicy.checkpointsTopic(settings.source),
                replicationFactor: settings.checkpointsReplicationFactor)
            try await syncs.start(settings.syncsLocation == "source" ? source : target)
        } catch {
            await stop()
            throw error
        }
    }

    func stop() async {
        await syncs.close()
        await source.close()
        await target.close()
    }

    func batches(after offsets: SourceOffsets) -> AsyncThrowingStream<[SourceRecord], any Error> {
        AsyncThrowingStream {
            let (job, due) = state.schedule.withLock { $0.next }
            try await Task.sleep(until: startTime + due)
            state.schedule.withLock { $0.start(job, now: .now - startTime) }
            do {
                guard job == .emitCheckpoints else {
                    for group in settings.taskGroups { try await commit(group) }
                    return []
                }
                try await syncs.refresh()
                var records: [SourceRecord] = []
                for group in settings.taskGroups {
                    let checkpoints = try await checkpoints(of: group)
                    records += try checkpoints.map(record)
                }
                return records
            } catch let error as ClientError where error.isRetriable {
                throw RetriableError("cannot translate consumer group offsets: \(error)")
            }
        }
    }

    /// Returns a group's checkpoints that changed since they were last emitted.
    private func checkpoints(of group: String) async throws -> [Checkpoint] {
        let committed = try await source.listGroupOffsets(group)
        let policy = settings.replicationPolicy
        return state.lastEmitted.withLock { lastEmitted in
            var new: [Checkpoint] = []
            for (partition, offset) in committed.sorted(by: { $0.key < $1.key }) {
                let upstream = offset.offset.rawValue
                let found = state.translation.withLock { $0.downstream(upstream, of: partition) }
                guard settings.mirrors(partition.topic), let downstream = found else { continue }
                let topic = policy.remoteTopic(partition.topic, of: settings.source)
                let remote = TopicPartition(topic: topic, partition: partition.partition)
                let old = lastEmitted[group]?[remote]
                // Emit a checkpoint only if the translated offset advanced or the group itself
                // rewound. Dropping old offset syncs can lower a translation, which must not rewind
                // the group.
                guard old.map({ upstream < $0.upstream || downstream > $0.downstream }) ?? true
                else { continue }
                let checkpoint = Checkpoint(
                    group: group, remote, upstream: upstream, downstream: downstream,
                    metadata: offset.metadata)
                lastEmitted[group, default: [:]][remote] = checkpoint
                new.append(checkpoint)
            }
            return new
        }
    }

    private func record(_ checkpoint: Checkpoint) throws -> SourceRecord {
        let topic = settings.replicationPolicy.checkpointsTopic(settings.source)
        let record = ConnectRecord(
            topic: topic, partition: 0, key: .init(.bytes, .bytes(try checkpoint.key())),
            value: .init(.bytes, .bytes(try checkpoint.value())),
            timestamp: Int64(Date().timeIntervalSince1970 * 1000))
        return SourceRecord(
            record,
            sourcePartition: [
                "partition": .int64(Int64(checkpoint.partition.partition)),
                "topic": .string(checkpoint.partition.topic), "group": .string(checkpoint.group),
            ], sourceOffset: ["offset": .int64(0)])
    }

    /// Commits translated offsets for a group that is inactive in the target cluster. Never
    /// rewinds.
    private func commit(_ group: String) async throws {
        let known = state.lastEmitted.withLock { $0[group] ?? [:] }
        guard !known.isEmpty else { return }
        if case .success(let description)? = await target.describeGroups([group])[group],
            !description.members.isEmpty
        {
            return
        }
        let old = (try? await target.listGroupOffsets(group)) ?? [:]
        let new = known.filter { partition, checkpoint in
            old[partition].map { $0.offset.rawValue < checkpoint.downstream } ?? true
        }
        guard !new.isEmpty else { return }
        let offsets = new.mapValues { CommittedOffset(Offset($0.downstream)) }
        for reply in try await target.alterGroupOffsets(group, offsets).values {
            // Only log a failed commit: it is expected if a consumer has joined the group in the
            // target cluster since the check above.
            if case .failure(let error) = reply {
                log.info(
                    """
                    cannot sync the offsets of group \(group) to cluster \(settings.target): \
                    \(error)
                    """
                )
            }
        }
    }
}
