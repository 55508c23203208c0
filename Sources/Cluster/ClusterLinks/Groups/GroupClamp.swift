import ClusterController
import KafkaConfig
import KafkaCoordinators
import KafkaWire
import NodeStatus

/// Maintains the copied offsets of this broker's groups without the source. In `finishing` and
/// after a truncation, it moves those beyond the end of the copy back, or consumers would skip new
/// records. Until a promotion, it commits them again before they expire.
final class GroupClamp {
    private(set) var finalPass: BrokerLinkStatus.GroupPass?
    private let context: LinkContext
    private var clamps = RoundSchedule()
    private var renewals = RoundSchedule()

    init(_ context: LinkContext) { self.context = context }

    func startIfDue() {
        let shards = context.groupShards
        guard !shards.isEmpty else { return }
        renew(shards)
        let due = context.topics { $0 == .finishing || $0 == .aligning }.filter(\.state.needsClamp)
        let isDone = finalPass?.fingerprint == LinkProgress.fingerprint(due)
        let isAwaited = !isDone && due.contains { $0.state.phase == .finishing }
        let pauseMs = isAwaited ? 0 : RoundSchedule.urgentMs
        guard !due.isEmpty, clamps.start(context.host.now, pauseMs: pauseMs) else { return }
        context.statuses(of: due) { [self] progress in
            let topics = progress.clamped(among: due)
            let pass = BrokerLinkStatus.GroupPass(
                fingerprint: LinkProgress.fingerprint(topics), shards: shards)
            let found = topics.map { try? progress.settled($0).get() }
            guard !topics.isEmpty, pass != finalPass, found.allSatisfy({ $0 != nil }) else {
                return clamps.end(context.host.now)
            }
            let logs = Dictionary(found.flatMap { $0 ?? [] }.map { ($0.partition, $0) }) { $1 }
            clamp(to: logs, shards) { [self] isComplete in
                clamps.end(context.host.now)
                if isComplete { finalPass = pass }
            }
        }
    }

    private func clamp(
        to logs: [TopicPartition: PartitionLinkStatus], _ shards: [Int32],
        then: @escaping (Bool) -> Void
    ) {
        let revisions = Dictionary(logs.map { ($0.key.topic, $0.value.revision) }) { $1 }
        gather(shards) { [context] (shard, done: @escaping (Bool?) -> Void) in
            let states = context.states
            let names = Set(revisions.filter { states[$0.key]?.revision == $0.value }.keys)
            context.host.withGroups(
                inShard: shard,
                { machine, now in
                    let moved = machine.offsets(in: names).compactMap { offset in
                        logs[offset.partition].flatMap {
                            offset.offset > $0.highWatermark ? offset.clamped(to: $0) : nil
                        }
                    }
                    // The members of a group that rejects this have their own positions.
                    _ = machine.commit(moved, now)
                    return true
                }, then: done)
        } then: {
            then($0.allSatisfy { $0 == true })
        }
    }

    private func renew(_ shards: [Int32]) {
        let retentionMs =
            context.host.controller.brokerConfigs.number(.offsetsRetentionMinutes) * 60_000
        guard renewals.start(context.host.now, pauseMs: min(retentionMs / 8, 3_600_000)) else {
            return
        }
        let names = Set(context.states.filter { $0.value.phase.isCopy }.keys)
        gather(shards) { [context] (shard, done: @escaping (()?) -> Void) in
            context.host.withGroups(
                inShard: shard,
                { machine, now in
                    machine.renewOffsets(in: names, before: now.wallMs - retentionMs / 2, now)
                }, then: done)
        } then: { [self] _ in
            renewals.end(context.host.now)
        }
    }
}

extension LinkContext {
    /// The number of partitions of `__consumer_offsets`; 0 if it does not exist.
    var groupShardCount: Int { image.topics[TopicName.consumerOffsets]?.partitions.count ?? 0 }

    /// Those that this broker leads.
    var groupShards: [Int32] {
        let nodeID = nodeID
        let partitions = image.topics[TopicName.consumerOffsets]?.partitions
        return partitions?.filter { $0.leader == nodeID }.map(\.id) ?? []
    }

    /// Returns the partition of `__consumer_offsets` that holds a group.
    func shard(of group: String) -> Int32 {
        CoordinatorPartition.of(group, partitions: Int32(max(1, groupShardCount)))
    }

    /// Reads the committed offsets in some topics. `then` receives `nil` if a shard is not loaded.
    func storedOffsets(
        in topics: Set<String>, shards: [Int32], then: @escaping ([CopiedOffset]?) -> Void
    ) {
        gather(shards) { [host] (shard, done: @escaping ([CopiedOffset]?) -> Void) in
            host.withGroups(
                inShard: shard, { machine, _ in machine.offsets(in: topics) }, then: done)
        } then: { found in
            then(found.allSatisfy { $0 != nil } ? found.flatMap { $0 ?? [] } : nil)
        }
    }
}
