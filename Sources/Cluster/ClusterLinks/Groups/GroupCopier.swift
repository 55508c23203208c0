import ClusterController
import KafkaConfig
import KafkaCoordinators
import KafkaProtocol
import KafkaText
import KafkaWire
import NodeStatus

/// Copies the offsets of the groups that this broker coordinates.
///
/// A round reads the stored offsets, then the source's, then the local logs' bounds, and commits
/// the differences. While a topic is `syncing`, only a round without any failure counts.
final class GroupCopier {
    private struct Key: Hashable {
        let group: UTF8Key
        let partition: TopicPartition

        init(_ offset: CopiedOffset) {
            group = UTF8Key(offset.group)
            partition = offset.partition
        }
    }

    private final class Round {
        let topics: [String: LinkContext.Topic]
        let syncing: [LinkContext.Topic]
        let shards: [Int32]
        var stored: [Key: CopiedOffset] = [:]
        var findings: [LinkFinding] = []
        var isComplete = true

        init(_ topics: [LinkContext.Topic], shards: [Int32]) {
            self.topics = Dictionary(topics.map { ($0.image.name, $0) }) { $1 }
            syncing = topics.filter { $0.state.phase == .syncing }
            self.shards = shards
        }

        /// The source's topics whose leaders must be certain. The link may be denied the first.
        var confirmed: [String] {
            syncing.isEmpty ? [] : [TopicName.consumerOffsets] + syncing.map(\.image.name)
        }

        func fail(_ finding: LinkFinding?) {
            isComplete = false
            if let finding, !findings.contains(finding) { findings.append(finding) }
        }
    }

    private typealias Fetched = (group: SourceGroup, offsets: [CopiedOffset])

    private(set) var findings: [LinkFinding] = []
    /// The end of the last complete round, in ms since 1970.
    private(set) var copiedMs: Int64?
    private(set) var finalPass: BrokerLinkStatus.GroupPass?
    /// The groups that `finalPass` did not carry over.
    private(set) var omissions: [LinkFinding] = []
    private let context: LinkContext
    private let client: SourceClient
    private var schedule = RoundSchedule()
    /// The start offsets that share groups were given. Setting one discards the delivery state.
    private var shareOffsets: [Key: CopiedOffset] = [:]

    init(_ context: LinkContext) {
        self.context = context
        client = SourceClient(context)
    }

    func startIfDue() {
        let settings = context.settings
        let shards = context.groupShards
        let topics = context.topics { $0.copies }
        guard settings.copiesGroups, !settings.isPaused, !shards.isEmpty, !topics.isEmpty else {
            findings = []
            return
        }
        let round = Round(topics, shards: shards)
        let pass = BrokerLinkStatus.GroupPass(
            fingerprint: LinkProgress.fingerprint(round.syncing), shards: shards)
        let isAwaited = !round.syncing.isEmpty && pass != finalPass
        let pauseMs = isAwaited ? RoundSchedule.urgentMs : settings.syncIntervalMs
        guard schedule.start(context.host.now, pauseMs: pauseMs) else { return }
        read(round) { [self] in
            schedule.end(context.host.now)
            findings = round.findings
            guard round.isComplete else { return }
            copiedMs = context.host.now.wallMs
            finalPass = round.syncing.isEmpty ? nil : pass
        }
    }

    private func read(_ round: Round, then: @escaping () -> Void) {
        context.storedOffsets(in: Set(round.topics.keys), shards: round.shards) { [self] stored in
            guard let stored else {
                round.fail(nil)
                return then()
            }
            round.stored = Dictionary(stored.map { (Key($0), $0) }) { $1 }
            client.metadata(of: round.confirmed) { [self] result in
                switch result {
                case .success(let cluster): list(in: cluster, known: stored, round, then: then)
                case .failure(let failure):
                    round.fail(failure)
                    then()
                }
            }
        }
    }

    /// A final round counts only if the source's coordinators are the same before and after it.
    private func list(
        in cluster: SourceCluster, known: [CopiedOffset], _ round: Round, then: @escaping () -> Void
    ) {
        func confirm(_ next: @escaping () -> Void) {
            guard !round.confirmed.isEmpty else { return next() }
            client.confirmLeaders(of: round.confirmed, in: cluster) { doubt in
                if doubt != nil { round.fail(doubt) }
                next()
            }
        }
        confirm { [self] in
            client.groups(in: cluster) { [self] groups, failures in
                failures.forEach(round.fail)
                fetch(select(groups, known: known, round), round) { confirm(then) }
            }
        }
    }

    private func select(_ listed: [SourceGroup], known: [CopiedOffset], _ round: Round)
        -> [SourceGroup]
    {
        var seen = UTF8Set()
        // No broker lists a group whose coordinator is moving.
        let unlisted = round.syncing.isEmpty ? [] : known.map { SourceGroup(id: $0.group) }
        let settings = context.settings
        return (listed + unlisted).filter {
            seen.insert($0.id).inserted && round.shards.contains(context.shard(of: $0.id))
                // The source's table writers report in this group, as this cluster's do.
                && settings.selects(group: $0.id) && $0.id != TableConfigs.group
        }
    }

    private func fetch(_ groups: [SourceGroup], _ round: Round, then: @escaping () -> Void) {
        // The open transactions of applications that keep running must not delay a promotion.
        let final = Set(round.syncing.map(\.image.name))
        let names = final.isEmpty ? Set(round.topics.keys) : final
        let stable = round.syncing.map { topic, _ in
            OffsetFetchRequest.OffsetFetchRequestTopic(
                name: topic.name, partitionIndexes: topic.partitions.map(\.id))
        }
        gather(groups) { [client] group, done in
            client.offsets(of: group, in: names, stable: final.isEmpty ? nil : stable, then: done)
        } then: { [self] (results: [Result<[CopiedOffset], LinkFinding>]) in
            var changed: [Fetched] = []
            for (group, result) in zip(groups, results) {
                switch result {
                case .failure(let failure)
                where failure.kind == .denied && group.coordinator == nil:
                    break
                case .failure(let failure): round.fail(failure)
                case .success(let offsets):
                    let known =
                        group.isShareGroup ? (final.isEmpty ? shareOffsets : [:]) : round.stored
                    changed.append((group, offsets.filter { known[Key($0)] != $0 }))
                }
            }
            let affected = Set(changed.flatMap { $0.offsets.map(\.partition.topic) }).sorted()
            context.statuses(of: affected.compactMap { round.topics[$0] }) { [self] progress in
                gather(changed) { [self] (fetched, done: @escaping (()) -> Void) in
                    commit(fetched, progress, round) { done(()) }
                } then: { _ in
                    then()
                }
            }
        }
    }

    private func commit(
        _ fetched: Fetched, _ progress: LinkProgress, _ round: Round, then: @escaping () -> Void
    ) {
        let group = fetched.group
        let states = context.states
        var offsets: [CopiedOffset] = []
        for offset in fetched.offsets {
            let name = offset.partition
            guard let topic = round.topics[name.topic], topic.image[name.partition] != nil else {
                continue
            }
            guard let status = progress.status(of: name.partition, in: topic),
                states[name.topic]?.revision == topic.state.revision,
                status.isSettled || topic.state.phase != .syncing
            else {
                round.fail(nil)
                continue
            }
            let clamped = offset.clamped(to: status)
            if clamped != round.stored[Key(offset)] { offsets.append(clamped) }
        }
        guard !offsets.isEmpty else { return then() }
        func finish(_ error: KafkaError) {
            if error.isRetriable {
                round.fail(nil)
            } else if error != .none {
                let isActive = error == .unknownMemberID || error == .nonEmptyGroup
                let reason = isActive ? "it has members in this cluster" : error.name
                round.findings.append(
                    LinkFinding(
                        .conflict, group.id, "The group's offsets are not copied: \(reason)."))
            } else if group.isShareGroup {
                for offset in offsets { shareOffsets[Key(offset)] = offset }
            }
            then()
        }
        let shard = context.shard(of: group.id)
        guard !group.isShareGroup else {
            return context.host.startShareGroup(at: offsets, inShard: shard, then: finish)
        }
        context.host.withGroups(inShard: shard) { machine, now in
            machine.commit(offsets, now).first?.error ?? KafkaError.none
        } then: {
            finish($0 ?? .notCoordinator)
        }
    }
}

extension CopiedOffset {
    /// Returns the offset within a log's committed records. Consumers hang on a leader epoch that
    /// the partition has not reached, and the epoch of a moved offset belongs to another record.
    func clamped(to log: PartitionLinkStatus) -> CopiedOffset {
        if PlantedBug.linkUnclampedOffset.isPlanted { return self }
        var clamped = self
        clamped.offset = min(max(offset, log.logStartOffset), log.highWatermark)
        if clamped.offset != offset || leaderEpoch > log.leaderEpoch { clamped.leaderEpoch = -1 }
        return clamped
    }
}
