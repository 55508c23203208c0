import ClusterController
import KafkaConfig
import KafkaCoordinators
import KafkaProtocol
import KafkaText
import KafkaWire
import NodeStatus

/// Reads the source's groups for one round. In a final round, it also finds those that are still
/// in use there. Their members and transactions are read before their offsets.
final class GroupReader {
    /// A group and its offsets in the link's topics.
    typealias Fetched = (group: SourceGroup, found: SourceOffsets)

    private let round: GroupRound
    private let cluster: SourceCluster
    private let memory: GroupMemory
    private let context: LinkContext
    private let client: SourceClient
    /// The IDs of all groups that the source has listed.
    private var listed = UTF8Set()
    private var members: UTF8Dictionary<SourceMembers> = [:]

    /// The time for which naming all partitions need not be repeated for an idle group, in ms.
    private static let probeValidityMs: Int64 = 60_000

    /// - Parameter cluster: in a final round, it has all topics.
    init(
        _ round: GroupRound, _ cluster: SourceCluster, _ memory: GroupMemory,
        _ context: LinkContext, _ client: SourceClient
    ) {
        self.round = round
        self.cluster = cluster
        self.memory = memory
        self.context = context
        self.client = client
    }

    /// `then` receives the groups whose offsets could be read.
    func read(then: @escaping ([Fetched]) -> Void) {
        shardOffsets(isStable: false) { [self] ends in
            list { [self] groups in
                describe(groups) { [self] in
                    shardOffsets(isStable: true) { [self] stable in
                        probe(unsettled(groups, ends: ends, stable: stable)) { [self] in
                            fetch(groups, then: then)
                        }
                    }
                }
            }
        }
    }

    // MARK: Groups

    private func list(then: @escaping ([SourceGroup]) -> Void) {
        client.groups(in: cluster) { [self] groups, failures in
            failures.forEach(round.fail)
            let isOwn = selection()
            let own = groups.filter { listed.insert($0.id).inserted && isOwn($0.id) }
            // No broker lists a group that is deleted, or whose coordinator is moving.
            let needsAll = round.isFinal || context.settings.isReverse
            let known = round.stored.sortedByKey().filter { id, offsets in
                failures.isEmpty && !listed.contains(id) && isOwn(id)
                    && (needsAll || offsets.values.contains(where: round.isCopied))
            }.map(\.key)
            gather(known, client.find(group:then:)) { [self] results in
                let found = zip(known, results).compactMap { id, result in
                    value(of: result, for: SourceGroup(id: id))
                }
                then(own + found)
            }
        }
    }

    /// Returns the test for the groups that this broker copies.
    private func selection() -> (String) -> Bool {
        let settings = context.settings
        let count = Int32(max(1, context.groupShardCount))
        return { [round] id in
            round.covers(shard: CoordinatorPartition.of(id, partitions: count))
                // The source's table writers report in this group, as this cluster's do.
                && settings.selects(group: id) && id != TableConfigs.group
        }
    }

    /// Returns a request's value, or records the failure: as an omission if it will last.
    private func value<Value>(of result: Result<Value, LinkFinding>, for group: SourceGroup)
        -> Value?
    {
        guard case .failure(let failure) = result else { return try? result.get() }
        guard failure.kind == .denied || failure.kind == .incompatible else {
            round.fail(failure)
            return nil
        }
        let omission = GroupOmission.rejected(failure.kind, message: failure.message)
        let copied = (round.stored[group.id] ?? [:]).values.filter(round.isCopied)
        if listed.contains(group.id), group.protocolName != .other {
            round.omit(group.id, omission, in: [])
        } else if !copied.isEmpty {
            // Without copied offsets, nothing shows that the source has the group.
            round.omit(group.id, omission, in: copied.map(\.partition.topic))
        }
        return nil
    }

    private func describe(_ groups: [SourceGroup], then: @escaping () -> Void) {
        let active = groups.filter { round.isFinal && $0.hasMembers != false }
        client.members(of: active) { [self] results in
            for (group, result) in zip(active, results) {
                switch result {
                case .success(let found): members[group.id] = found
                case .failure(let failure) where failure.kind == .unavailable: round.fail(failure)
                case .failure: if group.hasMembers == true { members[group.id] = .unknown }
                }
            }
            then()
        }
    }

    // MARK: First offsets in open transactions

    /// Reads the ends of the source's `__consumer_offsets` in a final round. `then` receives none
    /// after a denial or a failure, which only makes `probe` cover all groups.
    private func shardOffsets(isStable: Bool, then: @escaping ([Int64]) -> Void) {
        let name = TopicName.consumerOffsets
        client.offsets(
            ofTopics: round.isFinal ? [name] : [], in: cluster,
            at: SpecialTimestamp.latest.rawValue, isStable: isStable
        ) { then((try? $0[name]?.get()) ?? []) }
    }

    /// Returns the groups that may have offsets in a transaction that was open before the round.
    private func unsettled(_ groups: [SourceGroup], ends: [Int64], stable: [Int64]) -> [SourceGroup]
    {
        let shards = cluster.topics[TopicName.consumerOffsets]?.partitions ?? []
        let isKnown = !shards.isEmpty && ends.count == shards.count && stable.count == shards.count
        let oldestMs = context.host.now.monotonicMs - Self.probeValidityMs
        return groups.filter { group in
            guard round.isFinal, !group.isShareGroup, group.protocolName != .other,
                memory.probed[group.id] ?? .min < oldestMs
            else { return false }
            guard isKnown else { return true }
            let index = Int(CoordinatorPartition.of(group.id, partitions: Int32(shards.count)))
            return cluster.brokers[shards[index].leaderID] != group.coordinator
                || ends[index] < 0 || stable[index] < ends[index]
        }
    }

    /// Names every `syncing` partition for some groups, which reveals their pending first offsets.
    private func probe(_ groups: [SourceGroup], then: @escaping () -> Void) {
        guard !groups.isEmpty else { return then() }
        let named = round.syncing.map { topic, _ in
            OffsetFetchRequest.OffsetFetchRequestTopics(
                name: topic.name, partitionIndexes: topic.partitions.map(\.id))
        }
        client.offsets(of: groups, in: Set(named.map(\.name)), isStable: true, naming: named) {
            [self] results in
            for (group, result) in zip(groups, results) {
                guard let found = value(of: result, for: group) else { continue }
                guard found.pending.isEmpty else {
                    round.omit(group.id, .transactionAtSource, in: found.pending.map(\.topic))
                    continue
                }
                memory.probed[group.id] = context.host.now.monotonicMs
            }
            then()
        }
    }

    // MARK: Offsets

    private func fetch(_ groups: [SourceGroup], then: @escaping ([Fetched]) -> Void) {
        let quietSinceMs = context.host.now.monotonicMs - context.settings.quietMs
        client.offsets(of: groups, in: Set(round.topics.keys), isStable: round.isFinal) {
            [self] results in
            let fetched = zip(groups, results).compactMap { group, result -> Fetched? in
                value(of: result, for: group).map { (group, $0) }
            }
            remember(fetched)
            if round.isFinal {
                let unlinked = unlinkedStateTopics()
                for one in fetched { checkUse(of: one, unlinked, quietSinceMs: quietSinceMs) }
            }
            then(fetched + deletedShareGroups())
        }
    }

    private func remember(_ fetched: [Fetched]) {
        let nowMs = context.host.now.monotonicMs
        let earlier = memory.sightings
        if round.isComplete { memory.sightings = [:] }
        for (group, found) in fetched {
            let old = earlier[group.id] ?? [:]
            var seen = old.filter { _ in !found.pending.isEmpty }
            for offset in found.offsets {
                let last = old[offset.partition]
                let sinceMs = last?.offset == offset.offset ? last?.sinceMs : nil
                seen[offset.partition] = (offset.offset, sinceMs ?? nowMs)
            }
            memory.sightings[group.id] = seen
        }
    }

    private func deletedShareGroups() -> [Fetched] {
        let isOwn = selection()
        return memory.shareOffsets.keys.sortedByBytes()
            .filter { round.isComplete && !listed.contains($0) && isOwn($0) }
            .map { (SourceGroup(id: $0, protocolName: .share), SourceOffsets()) }
    }

    /// Omits a group that the source's clients still use, or whose state is not linked.
    private func checkUse(
        of fetched: Fetched, _ unlinked: UTF8Dictionary<[String]>, quietSinceMs: Int64
    ) {
        let id = fetched.group.id
        let found = fetched.found
        func omit(_ omission: GroupOmission, in topics: some Sequence<String>) {
            let own = topics.filter(round.isSyncing)
            if !own.isEmpty { round.omit(id, omission, in: own) }
        }
        let committed = Set(found.offsets.map(\.partition.topic) + found.pending.map(\.topic))
        var used = members[id]?.topics ?? []
        if members[id]?.isPartial == true {
            let isNew = used.isEmpty && committed.isEmpty && !found.hasOtherTopics
            used.formUnion(isNew ? round.syncing.map(\.image.name) : Array(committed))
        }
        let changed = (memory.sightings[id] ?? [:]).filter { $0.value.sinceMs > quietSinceMs }
        omit(.membersAtSource, in: used)
        omit(.transactionAtSource, in: found.pending.map(\.topic))
        omit(.recentCommit, in: changed.keys.map(\.topic).filter { !used.contains($0) })
        if let names = unlinked[id] { omit(.unlinkedState(names), in: committed) }
    }

    /// Returns the Streams topics that are not linked, by group. Each belongs to the listed group
    /// with the longest matching ID.
    private func unlinkedStateTopics() -> UTF8Dictionary<[String]> {
        var taken = Set(context.states.keys)
        var found: UTF8Dictionary<[String]> = [:]
        for (id, names) in cluster.stateTopicsByGroup().sortedByKey().reversed()
        where listed.contains(id) {
            let own = names.filter { taken.insert($0).inserted }
            if !own.isEmpty { found[id] = own }
        }
        return found
    }
}
