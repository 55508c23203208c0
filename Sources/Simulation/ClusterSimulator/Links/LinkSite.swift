import BrokerCore
import ClusterController
import KafkaRecords
import KafkaReplication
import KafkaWire
import LogStorage
import NodeStatus

/// The batches that the leaders of one partition have committed, before any compaction or deletion.
struct CommittedLog {
    let topicID: KafkaUUID
    var batches: [DecodedBatch] = []
    /// The highest high watermark.
    var end: Int64 = 0

    /// The offset of the first batch, or else of the next one.
    var start: Int64 { batches.first?.header.baseOffset.rawValue ?? end }
}

/// One cluster of a `--links` world, and the history of its metadata and logs.
final class LinkSite {
    /// The times at which a group's consumer has started, last joined, and begun to stop.
    struct Presence {
        let startedNs: Int64
        var joinedNs: Int64?
        var stoppedNs: Int64?

        var isRunning: Bool { stoppedNs == nil }
    }

    let world: SimulatedWorld
    let name: String
    let client: SimulatedClient
    /// The newest metadata that any node has had, and its offset.
    private(set) var image = MetadataImage.empty
    private var imageOffset = Offset(-1)
    private(set) var states: [String: LinkedTopic] = [:]
    /// The time at which the cluster's link was requested, and each topic last entered each phase.
    var linkedNs: Int64 = 0
    private(set) var enteredNs: [String: [LinkedTopic.Phase: Int64]] = [:]
    /// The end of each partition when its topic last entered `syncing`.
    private(set) var drainedEnds: [PartitionKey: Int64] = [:]
    /// The stored verdict of the cluster's link.
    private(set) var verdict = LinkVerdict()
    /// The topics that were failed over because the source had deleted them.
    var abandoned: [String] = []
    /// The last report of each topic, and all offsets that any report listed as set aside.
    private(set) var reports: [String: LinkReport] = [:]
    private(set) var setAside: [PartitionKey: Set<Range<Int64>>] = [:]
    var logs: [PartitionKey: CommittedLog] = [:]
    /// The committed batches from before each alignment or restore.
    var former: [PartitionKey: [DecodedBatch]] = [:]
    /// The offsets below which the operator has allowed records to be deleted.
    var deletable: [PartitionKey: Int64] = [:]
    /// The records that were acknowledged, or whose transaction's commit was.
    var acknowledged: [(key: PartitionKey, record: Record, atNs: Int64)] = []
    /// The commits in `LinkPlan.events`, and the consumers, by group.
    var commits: [String: CommitHistory] = [:]
    var consumers: [String: Presence] = [:]
    /// The producers that have started here before the promotion was checked.
    var movedProducerIDs: Set<Int64> = []
    /// The start offset of each share group.
    var shareOffsets: [String: Int64] = [:]
    /// The error that all clocks of the cluster share, in ms.
    var skewMs: Int64 = 0
    var writers: [LinkWriter] = []
    var counts = LinkCounts()
    /// Whether faults have started.
    var hasFaults = false
    /// Called when a topic of a link has entered a phase.
    var onStep: (LinkedTopic.Phase) -> Void = { _ in }

    /// The recorded partitions in the newest metadata, in order.
    private(set) var partitions: [PartitionKey] = []
    /// Those that may not be cut.
    private var sampled: [Sampled] = []

    /// A partition's metadata, and the offsets of its leader's log at the last sample.
    private struct Sampled {
        let key: PartitionKey
        let topicID: KafkaUUID
        let leader: Int32
        let epoch: Int32
        var offsets = (Offset(-1), Offset.zero, Offset.zero, Offset.zero)
    }

    /// The topics whose logs are recorded.
    private static let topics = ["events", "keyed", "brief", "taken", "_schemas"]

    init(_ options: SimulationOptions, _ scheduler: Scheduler, print: ((String) -> Void)?) {
        world = SimulatedWorld(options, scheduler: scheduler)
        name = ["A", "B", "C"][options.links?.site ?? 0]
        client = SimulatedClient(world, "operator")
        world.trace.print = print.map { [name] print in { print("\(name) \($0)") } }
        world.onPublish = { [unowned self] in published($0) }
        world.onCleaning = { [unowned self] in sampleBeforeCompaction(on: $0) }
    }

    var brokers: [SimulatedNode] { world.options.topology.brokers.compactMap(world.node) }

    func partition(_ key: PartitionKey) -> PartitionImage? {
        image.topics[key.topic]?[key.partition]
    }

    func leader(of key: PartitionKey) -> SimulatedNode? { world.node(partition(key)?.leader ?? -1) }

    func end(of key: PartitionKey) -> Int64 { logs[key]?.end ?? 0 }

    /// Reads a running node's replica.
    func read<Value>(
        _ key: PartitionKey, on node: SimulatedNode?, _ body: (PartitionReplica) -> Value
    ) -> Value? {
        guard let id = image.topics[key.topic]?.id else { return nil }
        let cell = node?.process?.view.topic(id: id, name: key.topic, version: 13)?[key.partition]
        return cell?.locked { $0.currentEpoch == nil ? nil : body($0) }
    }

    /// Returns the local batches of a log between two offsets; `nil` if they cannot be read.
    static func batches(of log: PartitionLog, from start: Int64 = 0, upTo end: Offset)
        -> [DecodedBatch]?
    {
        ClusterChecker.bytes(log, max(Offset(start), log.localStartOffset), end)
            .flatMap { try? DecodedBatch.all(in: $0) }
    }

    // MARK: Metadata

    private func published(_ view: BrokerView) {
        guard view.imageOffset > imageOffset else { return }
        let before = image
        image = view.image
        imageOffset = view.imageOffset
        let all = Self.topics.compactMap { image.topics[$0] }.flatMap { topic in
            topic.partitions.map {
                Sampled(
                    key: .init(topic: topic.name, partition: $0.id), topicID: topic.id,
                    leader: $0.leader, epoch: $0.leaderEpoch)
            }
        }
        partitions = all.map(\.key)
        for topic in Self.topics where image.configs[.topic(topic)] != before.configs[.topic(topic)]
        {
            configsChanged(of: topic)
        }
        if image.configs[.allBrokers] != before.configs[.allBrokers] { linkChanged() }
        sampled = all.filter { !mayCut($0.key.topic) }
        let key = LinkPlan.events
        guard states[key.topic]?.phase.isCopy == true,
            before.topics[key.topic]?[0]?.leader != partition(key)?.leader,
            let end = read(key, on: leader(of: key), { $0.log.logEndOffset }),
            brokers.contains(where: { read(key, on: $0) { $0.log.logEndOffset > end } == true })
        else { return }
        counts.count(.followerAhead)
    }

    /// Checks that a local topic with records stays an open item, because a failover may take its
    /// verdict from those at any time.
    private func linkChanged() {
        let earlier = verdict.open.items
        verdict = LinkVerdict(
            json: image.configs[.allBrokers]["martlet.link.link.\(LinkVerdict.key)"])
        for key in partitions where earlier.contains(.topic(key.topic)) {
            let isLocal = states[key.topic].map { $0.alignment == .requireEmpty } ?? true
            if isLocal, end(of: key) > 0, !verdict.open.items.contains(.topic(key.topic)) {
                world.violation("\(key.topic) is no longer an open item, but is not copied")
            }
        }
    }

    /// Each new supervisor aligns an existing schema topic, only to learn whether it is empty.
    private func mayCut(_ topic: String) -> Bool {
        states[topic]?.phase == .aligning && states[topic]?.alignment != .requireEmpty
    }

    private func configsChanged(of topic: String) {
        let old = states[topic]
        let state = image.linkState(of: topic)
        states[topic] = state
        let json = image.configs[.topic(topic)]["martlet.link.report"]
        reports[topic] = json.flatMap { JSONFields($0) }.map(LinkReport.init)
        for range in reports[topic]?.setAside ?? [] {
            let key = PartitionKey(topic: topic, partition: range.partition)
            if setAside[key, default: []].insert(range.start..<range.end).inserted {
                counts.count(.setAside)
            }
        }
        guard let state, state.revision != old?.revision else { return }
        world.trace.log(
            world.scheduler.now, "\(topic) is \(state.phase), report \(json ?? "missing")")
        enteredNs[topic, default: [:]][state.phase] = world.scheduler.now
        for key in partitions where key.topic == topic && state.phase == .syncing {
            drainedEnds[key] = end(of: key)
        }
        for key in partitions where key.topic == topic && mayCut(topic) {
            former[key, default: []] += logs.removeValue(forKey: key)?.batches ?? []
        }
        onStep(state.phase)
    }

    // MARK: Logs

    /// Records the newly committed batches, and checks that the leaders still have the others.
    func sample() {
        for (index, partition) in sampled.enumerated() {
            let key = partition.key
            let cell = world.node(partition.leader)?.process?.view.topic(
                id: partition.topicID, name: key.topic, version: 13)?[key.partition]
            cell?.locked { replica in
                let log = replica.log
                let offsets = (
                    log.logStartOffset, log.localStartOffset, replica.highWatermark,
                    log.logEndOffset
                )
                guard replica.leaderEpoch?.rawValue == partition.epoch, offsets != partition.offsets
                else { return }
                sampled[index].offsets = offsets
                startHistory(of: partition, with: log)
                sample(key, replica)
            }
        }
    }

    /// Records the batches that a node could compact before the next sample. Another replica or a
    /// copy may keep their records.
    private func sampleBeforeCompaction(on node: SimulatedNode) {
        let key = LinkPlan.keyed
        guard let partition = sampled.first(where: { $0.key == key }) else { return }
        read(key, on: node) { replica in
            startHistory(of: partition, with: replica.log)
            let next = end(of: key)
            let committed = replica.highWatermark
            guard committed.rawValue > next,
                let found = Self.batches(of: replica.log, from: next, upTo: committed)
            else { return }
            logs[key]?.batches += found
            logs[key]?.end = committed.rawValue
        }
    }

    private func startHistory(of partition: Sampled, with log: PartitionLog) {
        guard logs[partition.key]?.topicID != partition.topicID else { return }
        // The final read checks the batches that an alignment left in the remote store.
        let remote = former[partition.key]?.filter {
            $0.header.lastOffset >= log.logStartOffset
                && $0.header.lastOffset < log.localStartOffset
        }
        logs[partition.key] = CommittedLog(topicID: partition.topicID, batches: remote ?? [])
    }

    private func sample(_ key: PartitionKey, _ replica: PartitionReplica) {
        let log = replica.log
        let next = logs[key]?.batches.last?.header.nextOffset ?? .zero
        if let first = logs[key]?.batches.first?.header,
            log.logEndOffset < next
                || log.logStartOffset > max(first.lastOffset, Offset(deletable[key] ?? 0))
        {
            return world.violation(
                "\(key): the leader has the offsets \(log.logStartOffset) to \(log.logEndOffset), "
                    + "but \(first.baseOffset) to \(next) were committed")
        }
        let committed = replica.highWatermark
        guard committed > next, committed > log.localStartOffset,
            let found = Self.batches(of: log, from: next.rawValue, upTo: committed)
        else {
            logs[key]?.end = max(next, min(committed, log.localStartOffset)).rawValue
            return
        }
        logs[key]?.batches += found
        logs[key]?.end = committed.rawValue
        if let epoch = found.last?.header.partitionLeaderEpoch, epoch > replica.leaderEpoch ?? epoch
        {
            world.violation("\(key): the log has epoch \(epoch), which is above its leader's")
        }
    }
}
