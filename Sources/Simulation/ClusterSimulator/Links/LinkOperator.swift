import ClusterController
import KafkaProtocol
import KafkaRecords
import KafkaWire
import NodeStatus

/// Runs the clusters of a `--links` world, and sends an operator's requests. Each method returns
/// when its work is complete, so that a scenario reads as a sequence of steps.
final class LinkOperator {
    /// A broken expectation, which ends the run.
    struct Violation: Error { let text: String }

    let scheduler = Scheduler()
    let draws: Draws
    var sites: [LinkSite] = []
    /// Restores the faults that must outlast a healing.
    var afterHealing: () -> Void = {}
    private var nextWriter: UInt16 = 0

    /// The time within which clusters without faults must complete any step.
    private static let timeoutMs: Int64 = 60_000
    /// The time after which a client abandons an attempt, in ns.
    private static let attemptNs: Int64 = 2_000_000_000
    /// The interval at which the logs are recorded and conditions are checked.
    static let sampleMs: Int64 = 20

    init(seed: UInt64) { draws = Draws(seed: seed ^ 0x11A4_0905) }

    // MARK: Time and faults

    /// Runs all clusters for a random time.
    func run(ms: ClosedRange<Int64>) throws {
        let end = scheduler.now + draws.draw(ms) * 1_000_000
        while scheduler.now < end {
            let next = min(end, scheduler.now + Self.sampleMs * 1_000_000)
            while scheduler.runNext(upTo: next) {}
            for site in sites { site.sample() }
            guard sites.allSatisfy(\.world.violations.isEmpty) else { throw Violation(text: "") }
        }
    }

    /// Runs until `condition` holds. If that takes long, the faults pause until it does.
    func expect(
        _ failure: @autoclosure () -> String, everyMs: Int64 = sampleMs,
        unless condition: () throws -> Bool
    ) throws {
        var deadline = scheduler.now + draws.draw(1500...5000) * 1_000_000
        var healed: [LinkSite]?
        while try !condition() {
            if scheduler.now >= deadline {
                guard healed == nil else { throw Violation(text: failure()) }
                healed = heal()
                deadline = scheduler.now + Self.timeoutMs * 1_000_000
            }
            try run(ms: everyMs...everyMs)
        }
        healed?.forEach(startFaults)
    }

    /// Ends the faults, and returns the clusters that had some.
    @discardableResult func heal() -> [LinkSite] {
        let faulty = sites.filter { $0.hasFaults && !$0.world.isHealed }
        for site in faulty { site.world.heal() }
        if !faulty.isEmpty { afterHealing() }
        return faulty
    }

    /// Starts or resumes a cluster's faults.
    func startFaults(at site: LinkSite) {
        let world = site.world
        site.hasFaults = true
        world.resumeFaults()
        Faults(world).start()
        world.repeatingFault(world.options.partitionMs / 2) { [self] in
            guard let other = draws.pick(sites.filter { $0.world.source === world }) else { return }
            let ways = cut(draws.pick(2, of: other.brokers), from: site)
            scheduler.after(draws.draw(50...4000) * 1_000_000) { world.network.unblock(ways) }
        }
        world.repeatingFault(world.options.links?.has(.wrongClocks) == true ? 2500 : 0) { [self] in
            guard let node = draws.pick(world.nodes) else { return }
            node.wallSkewMs = site.skewMs + draws.draw(-TierPlan.maxSkewMs...TierPlan.maxSkewMs)
            world.fault("\(node.name)'s wall clock is off by \(node.wallSkewMs) ms")
        }
    }

    /// Blocks the paths between some nodes and their link's source, and returns them.
    @discardableResult
    func cut(_ nodes: [SimulatedNode], from source: LinkSite) -> [SimulatedNetwork.Way] {
        let ways = nodes.flatMap { node in
            source.brokers.flatMap {
                [
                    SimulatedNetwork.Way(from: node.remoteHost, to: $0.id),
                    .init(from: $0.id, to: node.remoteHost),
                ]
            }
        }
        source.world.fault("network cuts off the hosts \(nodes.map(\.remoteHost))")
        source.world.network.block(ways)
        source.counts.count(.cut)
        return ways
    }

    /// Kills a node or cuts its power, and starts it again before or after it is fenced.
    func crash(_ node: SimulatedNode?) {
        guard let node, node.isUp else { return }
        node.world.fault("crash of \(node.name)")
        if draws.chance(30) { node.kill() } else { node.world.crash(node) }
        let ms = draws.draw(draws.chance(60) ? 1...300 : 1500...2500)
        scheduler.after(ms * 1_000_000) { node.start() }
    }

    /// Traces a step of the scenario.
    func note(_ text: String, at site: LinkSite) {
        site.world.trace.record(scheduler.now, "operator: \(text)")
    }

    // MARK: Requests

    /// Repeats a request until its error is one of `accepted`, and returns the response.
    ///
    /// - Parameter isFinal: whether no later request to the controller undoes this one.
    @discardableResult func call<Request: KafkaRequest>(
        _ request: Request, version: Int16, at site: LinkSite,
        to destination: SimulatedClient.Destination = .anyone, accepted: [KafkaError] = [.none],
        isFinal: Bool = false, errorCode: @escaping (Request.Response) -> Int16?
    ) throws -> SimulatedClient.Answer<Request.Response> {
        var result: SimulatedClient.Answer<Request.Response>?
        var last: Request.Response?
        site.client.repeatCall(request, version: version, to: destination) { response in
            last = response.message
            if accepted.contains(KafkaError(code: errorCode(response.message) ?? -1)) {
                result = response
            }
            return result != nil
        }
        let start = scheduler.now
        while true {
            if let result {
                let isAbandoned = destination == .anyone && scheduler.now - start >= Self.attemptNs
                if isAbandoned, !isFinal { try awaitAbandonedAttempts(at: site) }
                return result
            }
            try expect("\(site.name) rejects \(request) with \(last.map { "\($0)" } ?? "silence")")
            {
                result != nil
            }
        }
    }

    /// A halted broker or a blocked path still delivers an abandoned attempt, which would then undo
    /// the operator's next request.
    private func awaitAbandonedAttempts(at site: LinkSite) throws {
        guard site.world.nodes.count > 1 else { return }
        let faulty = heal()
        try expect("\(site.name) does not recover") { site.world.checker.obstacle == nil }
        // A connection to the controller may be in its longest backoff.
        try run(ms: 1300...1300)
        faulty.forEach(startFaults)
    }

    /// Sets configs of a topic, or with `nil` those of the cluster's link.
    func alter(
        _ topic: String?, _ configs: [(String, String)], at site: LinkSite, isFinal: Bool = false
    ) throws {
        note("sets \(configs) for \(topic ?? "the link")", at: site)
        let prefix = topic == nil ? "martlet.link.link." : ""
        let resource = IncrementalAlterConfigsRequest.AlterConfigsResource(
            resourceType: topic == nil ? 4 : 2, resourceName: topic ?? "",
            configs: configs.map { .init(name: prefix + $0.0, configOperation: 0, value: $0.1) })
        let request = IncrementalAlterConfigsRequest(resources: [resource])
        try call(request, version: 1, at: site, isFinal: isFinal) {
            $0.responses.first?.errorCode
        }
    }

    func command(
        _ action: LinkCommand.Action, _ topics: [String] = [], accepting items: [LinkItem] = [],
        at site: LinkSite, isFinal: Bool = false
    ) throws {
        let json = LinkCommand(action, topics: topics, accepted: items).json
        try alter(nil, [(LinkCommand.key, json)], at: site, isFinal: isFinal)
    }

    /// Creates a topic, whose replicas are in the order of `brokers` if that is given.
    func create(
        _ name: String, partitions: Int32 = 1, brokers: [Int32]? = nil,
        configs: [(String, String)] = [], at site: LinkSite
    ) throws {
        let topic = CreateTopicsRequest.CreatableTopic(
            name: name, numPartitions: brokers == nil ? partitions : -1, replicationFactor: -1,
            assignments: brokers.map { [.init(brokerIDs: $0)] } ?? [],
            configs: configs.map { .init(name: $0.0, value: $0.1) })
        try call(
            CreateTopicsRequest(topics: [topic], timeoutMs: 1500), version: 7, at: site,
            accepted: [.none, .topicAlreadyExists]
        ) { $0.topics.first?.errorCode }
    }

    /// Deletes a topic by its ID, so that a late attempt spares a successor.
    func delete(_ topic: String, at site: LinkSite) throws {
        note("deletes \(topic)", at: site)
        try expect("\(site.name) has no topic \(topic)") { site.image.topics[topic] != nil }
        let request = DeleteTopicsRequest(
            topics: [.init(name: nil, topicID: site.image.topics[topic]?.id ?? .zero)],
            timeoutMs: 1500)
        try call(request, version: 6, at: site, accepted: [.none, .unknownTopicID]) {
            $0.responses.first?.errorCode
        }
    }

    /// Returns the start offset of a partition's leader.
    func logStart(of key: PartitionKey, at site: LinkSite) throws -> Int64 {
        var start: Int64?
        try expect("\(site.name): \(key) has no leader") {
            start = site.read(key, on: site.leader(of: key)) { $0.log.logStartOffset.rawValue }
            return start != nil
        }
        return start ?? 0
    }

    /// Writes one batch, whose values are `nil` for a tombstone, and returns its offset.
    @discardableResult func write(
        _ values: [[UInt8]?], key: String = "", to partition: PartitionKey, at site: LinkSite,
        accepted: [KafkaError] = [.none]
    ) throws -> Int64 {
        var builder = RecordBatchBuilder(.init())
        for value in values {
            builder.append(timestamp: site.world.wallMs, key: Array(key.utf8), value: value)
        }
        let request = site.client.produceRequest([], key: "", to: partition, builder: builder)
        return try send(request, to: partition, at: site, accepted: accepted)
    }

    /// Sends a batch, and returns its offset.
    func send(
        _ request: ProduceRequest, to partition: PartitionKey, at site: LinkSite,
        accepted: [KafkaError] = [.none]
    ) throws -> Int64 {
        try call(request, version: 12, at: site, to: .leader(partition), accepted: accepted) {
            $0.responses.first?.partitionResponses.first?.errorCode
        }.message.responses[0].partitionResponses[0].baseOffset
    }

    /// Commits an offset for a group without members.
    func commit(
        _ offset: Int64, of group: String, in key: PartitionKey = LinkPlan.events, at site: LinkSite
    ) throws {
        let entry = OffsetCommitRequest.OffsetCommitRequestPartition(
            partitionIndex: key.partition, committedOffset: offset,
            committedMetadata: "at \(offset)")
        let request = OffsetCommitRequest(
            groupID: group, topics: [.init(name: key.topic, partitions: [entry])])
        let isRecorded = key == LinkPlan.events
        if isRecorded { site.commits[group, default: .init()].begin(offset, atNs: scheduler.now) }
        try call(request, version: 8, at: site, to: .group(group)) {
            $0.topics.first?.partitions.first?.errorCode
        }
        if isRecorded { site.commits[group]?.end(isAcknowledged: true, atNs: scheduler.now) }
    }

    /// Returns a group's offset.
    func offset(of group: String, in key: PartitionKey = LinkPlan.events, at site: LinkSite) throws
        -> OffsetFetchResponse.OffsetFetchResponsePartition
    {
        let request = OffsetFetchRequest(
            groupID: group, topics: [.init(name: key.topic, partitionIndexes: [key.partition])])
        return try read(request, version: 7, of: group, at: site) {
            $0.errorCode != 0 ? $0.errorCode : $0.topics.first?.partitions.first?.errorCode
        }.message.topics[0].partitions[0]
    }

    /// Repeats a request until a broker responds that knew the current coordinators when it was
    /// sent. One that has been deposed without knowing it still serves its old state.
    private func read<Request: KafkaRequest>(
        _ request: Request, version: Int16, of group: String, at site: LinkSite,
        errorCode: @escaping (Request.Response) -> Int16?
    ) throws -> SimulatedClient.Answer<Request.Response> {
        func epochs(_ image: MetadataImage?) -> [[Int32]?] {
            [TopicName.consumerOffsets, TopicName.shareGroupState].map {
                image?.topics[$0]?.partitions.map(\.leaderEpoch)
            }
        }
        var found: SimulatedClient.Answer<Request.Response>?
        try expect("\(site.name): no current coordinator of \(group) responds") {
            let current = site.brokers.filter {
                epochs($0.process?.view.image) == epochs(site.image)
            }
            let response = try call(
                request, version: version, at: site, to: .group(group), errorCode: errorCode)
            if current.contains(where: { $0.id == response.node }) { found = response }
            return found != nil
        }
        guard let found else { preconditionFailure("the expectation was met") }
        return found
    }

    /// Sets the start offset of a new share group in `LinkPlan.events`.
    func startShareGroup(_ group: String, at site: LinkSite) throws {
        let key = LinkPlan.events
        let offset = site.end(of: LinkPlan.events)
        let request = AlterShareGroupOffsetsRequest(
            groupID: group,
            topics: [.init(topicName: key.topic, partitions: [.init(startOffset: offset)])])
        try call(request, version: 0, at: site, to: .group(group)) {
            $0.errorCode != 0 ? $0.errorCode : $0.responses.first?.partitions.first?.errorCode
        }
        site.shareOffsets[group] = offset
    }

    /// Returns a share group's start offset in `LinkPlan.events`; -1 if it has none.
    func shareOffset(of group: String, at site: LinkSite) throws -> Int64 {
        let request = DescribeShareGroupOffsetsRequest(groups: [
            .init(
                groupID: group, topics: [.init(topicName: LinkPlan.events.topic, partitions: [0])])
        ])
        return try read(request, version: 0, of: group, at: site) {
            $0.groups.first.map { $0.topics.first?.partitions.first?.errorCode ?? $0.errorCode }
        }.message.groups[0].topics.first?.partitions.first?.startOffset ?? -1
    }

    /// Queries all brokers until their statuses meet `condition`.
    func awaitStatus(
        at site: LinkSite, _ failure: @autoclosure () -> String,
        unless condition: ([BrokerLinkStatus]) throws -> Bool
    ) throws {
        var statuses: [BrokerLinkStatus] = []
        try expect("\(site.name): \(failure()): \(Self.describe(statuses))", everyMs: 200) {
            statuses = try status(at: site)
            return try condition(statuses)
        }
    }

    /// Waits until a broker reports a finding.
    func awaitFinding(_ kind: LinkFinding.Kind, at site: LinkSite) throws {
        try awaitStatus(at: site, "no broker reports \(kind)") { statuses in
            statuses.flatMap { $0.findings + $0.partitions.compactMap(\.problem) }
                .contains { $0.kind == kind }
        }
    }

    /// Returns the statuses of the brokers that respond.
    func status(at site: LinkSite) throws -> [BrokerLinkStatus] {
        var statuses = [BrokerLinkStatus]()
        var waiting = site.brokers.count
        for broker in site.brokers {
            let request = DescribeConfigsRequest(resources: [
                .init(
                    resourceType: 4, resourceName: "\(broker.id)",
                    configurationKeys: StatusKey.link.keys())
            ])
            site.client.call(request, version: 4, to: .node(broker.id)) { response in
                let entries = response?.message.results.first?.configs ?? []
                statuses += BrokerLinkStatus.parse(entries.compactMap(\.value))
                waiting -= 1
            }
        }
        while waiting > 0 { try run(ms: 10...10) }
        return statuses
    }

    /// Describes statuses, for failure reports.
    static func describe(_ statuses: [BrokerLinkStatus]) -> String {
        statuses.flatMap { status in
            (status.findings + status.unaccepted).map { "\($0)" }
                + status.partitions.map {
                    "\($0.partition) \($0.phase) \($0.logStartOffset)..<\($0.highWatermark) "
                        + "\($0.isSettled ? "settled" : "unsettled") \($0.problem?.message ?? "")"
                }
        }.joined(separator: "; ")
    }

    // MARK: Producers

    /// Creates the producers of a cluster, which have yet to write.
    func addWriters(at site: LinkSite) {
        let kinds = draws.pick(3, of: [LinkWriter.Kind.plain, .idempotent, .version1, .version2])
        site.writers = (kinds.contains(.plain) ? kinds : [.plain] + kinds.dropLast()).map {
            newWriter($0, at: site)
        }
    }

    func newWriter(_ kind: LinkWriter.Kind, at site: LinkSite) -> LinkWriter {
        nextWriter += 1
        return LinkWriter(site, kind, number: nextWriter)
    }

    func startWriters(at site: LinkSite) {
        if site.writers.isEmpty { addWriters(at: site) }
        for writer in site.writers { writer.isWriting = true }
    }

    /// Lets the producers complete their writes and transactions.
    func stopWriters(at site: LinkSite) throws {
        for writer in site.writers { writer.isWriting = false }
        try expect("the producers of \(site.name) do not finish") {
            site.writers.allSatisfy(\.isIdle)
        }
    }

    /// Ends the producers, whatever they are doing.
    func abandonWriters(at site: LinkSite) {
        for writer in site.writers { writer.abandon() }
        site.writers = []
    }
}
