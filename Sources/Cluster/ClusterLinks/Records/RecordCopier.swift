import ClusterController
import KafkaText
import KafkaWire
import NodeStatus

/// Copies the records of the linked partitions that this broker leads. It serves each partition's
/// next need, and assigns it to the fetcher of its leader at the source.
final class RecordCopier {
    private let context: LinkContext
    private let client: SourceClient
    private let throttle = CopyThrottle()
    /// In order of name.
    private var partitions: [CopiedPartition] = []
    private var fetchers: [HostPort: SourceFetcher] = [:]
    private var refresh = RoundSchedule()
    private var raises = RoundSchedule()
    /// The consecutive refreshes that a partition needed.
    private var refreshes = 0
    private var comparing: Set<TopicPartition> = []
    private var isStepDue = false

    /// The interval of metadata requests while nothing fails, in ms.
    private static let refreshMs: Int64 = 10_000
    private static let backoff = Backoff(first: 50, longest: 2000)
    /// The local epoch is raised this far above the source's, so that few elections need a raise.
    private static let epochMargin: Int64 = 100
    private static let maxComparisons = 64

    init(_ context: LinkContext) {
        self.context = context
        client = SourceClient(context)
    }

    /// Applies the current metadata.
    func reconcile() {
        let known = Dictionary(partitions.map { ($0.name, $0) }) { $1 }
        let nodeID = context.nodeID
        partitions = []
        for (topic, state) in context.topics(where: { _ in true }) {
            for image in topic.partitions where image.leader == nodeID {
                let leader = LocalLeader(
                    partition: TopicPartition(topic: topic.name, partition: image.id),
                    topicID: topic.id, epoch: LeaderEpoch(image.leaderEpoch))
                let old = known[leader.partition].flatMap {
                    $0.leader.topicID == topic.id ? $0 : nil
                }
                guard old?.leader == leader || context.host.read(leader, { _ in }) != nil else {
                    continue
                }
                old?.update(leader, state)
                partitions.append(old ?? CopiedPartition(leader, state, context))
            }
        }
        step()
    }

    /// Does the partitions' periodic work, and returns their statuses.
    func maintain() -> [PartitionLinkStatus] { partitions.compactMap { $0.maintain() } }

    private func stepSoon() {
        guard !isStepDue else { return }
        isStepDue = true
        context.after(ms: 10) { [self] in
            isStepDue = false
            step()
        }
    }

    private func step() {
        for fetcher in fetchers.values { fetcher.partitions = [] }
        guard !context.settings.isPaused else {
            for partition in partitions { partition.suspend(nil) }
            return
        }
        var needsRoute = false
        var isCopying = false
        var epochs: [(partition: CopiedPartition, epoch: Int32)] = []
        for partition in partitions {
            switch partition.need {
            case .nothing: continue
            case .route: needsRoute = true
            case .epoch(let epoch): epochs.append((partition, epoch))
            case .comparison(let source): compare(partition, with: source)
            case .records(let source): fetcher(of: source.address).partitions.append(partition)
            }
            isCopying = true
        }
        fetchers = fetchers.filter { $0.value.isBusy || !$0.value.partitions.isEmpty }
        for (_, fetcher) in fetchers.sorted(by: { "\($0.key)" < "\($1.key)" }) { fetcher.fetch() }
        if !epochs.isEmpty { raise(epochs) }
        if isCopying { refreshRoutes(isNeeded: needsRoute) }
    }

    private func fetcher(of address: HostPort) -> SourceFetcher {
        let fetcher =
            fetchers[address]
            ?? SourceFetcher(address, context, throttle) { [weak self] in self?.stepSoon() }
        fetchers[address] = fetcher
        return fetcher
    }

    private func compare(_ partition: CopiedPartition, with source: SourceCluster.Leader) {
        guard comparing.count < Self.maxComparisons, comparing.insert(partition.name).inserted
        else { return }
        partition.compare(with: source, client) { [self] in
            comparing.remove(partition.name)
            stepSoon()
        }
    }

    private func refreshRoutes(isNeeded: Bool) {
        let pauseMs = isNeeded ? Self.backoff.delay(after: refreshes) : Self.refreshMs
        let idleMs = refresh.idleMs(context.host.now)
        guard refresh.start(context.host.now, pauseMs: pauseMs) else { return }
        refreshes = isNeeded && idleMs < Self.refreshMs / 2 ? refreshes + 1 : 0
        if refreshes > 2 { client.rotate() }
        let requested = partitions.filter { $0.state.phase.isCopy }
        examineSource(of: requested) { [self] result in
            refresh.end(context.host.now)
            for partition in requested {
                // Another broker's failure must not interrupt a working fetch.
                if case .failure(let problem) = result, !problem.kind.stops,
                    partition.need != .route
                {
                    continue
                }
                partition.route(
                    to: result.flatMap { $0.leader(of: partition.name, copiedAs: partition.state) })
            }
            if !context.isStopped { step() }
            context.after(ms: Self.backoff.delay(after: refreshes)) { [self] in stepSoon() }
        }
    }

    /// Requests the partitions' leaders. Those that may be behind also get the source's configs
    /// before they fetch.
    private func examineSource(
        of requested: [CopiedPartition], then: @escaping SourceClient.Then<SourceCluster>
    ) {
        client.metadata(of: Set(requested.map(\.name.topic)).sorted()) { [self] result in
            guard case .success = result, context.settings.checksTombstones else {
                return then(result)
            }
            let behind = requested.filter { $0.need == .route || $0.isBehind }
            let names = Set(behind.map(\.name.topic)).sorted()
            client.configs(of: names, keys: TombstoneLifetime.keys) { configs in
                for partition in behind {
                    if let found = configs[partition.name.topic] {
                        partition.tombstones.note(found)
                    }
                }
                then(result)
            }
        }
    }

    /// Requests local leader epochs above the source's. The new metadata continues the partitions.
    private func raise(_ epochs: [(partition: CopiedPartition, epoch: Int32)]) {
        guard raises.start(context.host.now, pauseMs: RoundSchedule.urgentMs) else { return }
        var steps: [LinkStep] = []
        for (partition, epoch) in epochs {
            guard let topic = context.image.topics[partition.leader.topicID] else { continue }
            if steps.last?.topicID != topic.id || steps.last?.epochs.count == 1000 {
                steps.append(LinkStep(.raise, topic, partition.state))
            }
            let pair = [Int64(partition.name.partition), Int64(epoch) + Self.epochMargin]
            steps[steps.count - 1].epochs.append(pair)
        }
        context.submit(steps) { [self] failures in
            raises.end(context.host.now)
            guard let failure = failures.first else { return }
            for (partition, epoch) in epochs where partition.need == .epoch(epoch) {
                partition.suspend(failure)
            }
        }
    }
}
