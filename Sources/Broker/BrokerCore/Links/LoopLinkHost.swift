import BrokerMetrics
import ClusterController
import ClusterLinks
import ClusterPeers
import KafkaCoordinators
import KafkaProtocol
import KafkaReplication
import KafkaWire
import LogStorage
import NodeStatus
import PartitionCells

/// Gives links the services of an event loop.
final class LoopLinkHost: LinkHost {
    private unowned let loop: BrokerLoop
    /// Every callback sets it before it runs.
    var now = ClockReading(wallMs: 0, monotonicNs: 0)

    init(_ loop: BrokerLoop) { self.loop = loop }

    var controller: Controller { loop.view.controller }
    var configured: ConfiguredLinks { loop.view.links }
    var maxResponseBytes: Int { loop.limits.frameBytes }

    func after(ms: Int64, _ body: @escaping () -> Void) {
        loop.after(ms, now: now) { [self] _, now in
            self.now = now
            body()
        }
    }

    /// Returns a callback of the loop that records the time.
    private func timed<Value>(_ then: @escaping (Value) -> Void) -> (Value, ClockReading) -> Void {
        { [self] value, now in
            self.now = now
            then(value)
        }
    }

    func log(_ level: LinkLogLevel, link: String, _ text: String) {
        let event: LinkEvent =
            switch level {
            case .info: .progress(link: link, text)
            case .warning: .problem(link: link, text)
            case .error: .stopped(link: link, text)
            }
        loop.emit(.report(.link(event)))
    }

    // MARK: Other nodes

    func send<Request: KafkaRequest>(
        _ request: Request, versions: ClosedRange<Int16>, to route: SourceRoute,
        then: @escaping (Result<(Request.Response, [UInt8]), LinkFinding>) -> Void
    ) {
        var endpoint = PeerEndpoint(
            host: route.address.host, port: UInt16(clamping: route.address.port))
        endpoint.link = route.connection
        let handle = timed { (outcome: PeerOutcome) in
            var body: [UInt8] = []
            if case .answered(_, let bytes) = outcome { body = bytes }
            then(
                outcome.decoded(Request.Response.self).map { ($0, body) }.mapError { failure in
                    LinkFinding(
                        failure == .unsupportedVersion
                            ? .incompatible : failure.isOversized ? .conflict : .unavailable, "",
                        "\(Request.apiKey.name) failed at the source's \(route.address): \(failure)."
                    )
                })
        }
        loop.sendRequest(
            .none, at: endpoint, lane: route.isFetch ? .replica(0) : .control, request,
            versions: versions, timeoutMs: route.timeoutMs, then: handle)
    }

    func submit(
        _ request: IncrementalAlterConfigsRequest,
        then: @escaping (IncrementalAlterConfigsResponse?) -> Void
    ) {
        loop.submitSteps(request, then: timed(then))
    }

    func status(
        at broker: Int32, link: String, topics: [String],
        then: @escaping (BrokerLinkStatus?) -> Void
    ) {
        let view = loop.view
        guard let endpoint = view.remote(broker) else {
            let isOwn = broker == view.settings.nodeID.rawValue
            let status = isOwn ? view.linkStatuses(link: link, topics: topics).first : nil
            return after(ms: 0) { then(status) }
        }
        let query = StatusQuery.links(named: link, topics: topics)
        let request = DescribeConfigsRequest(status: query.keys, of: broker)
        let handle = timed { (outcome: PeerOutcome) in
            // The caller reports a missing status as the reason why it waits.
            let response = try? outcome.decoded(DescribeConfigsResponse.self).get()
            let entries = response?.results.first?.configs ?? []
            then(query.decode(entries.compactMap(\.value))?.first)
        }
        loop.sendRequest(BrokerID(broker), at: endpoint, request, timeoutMs: 5000, then: handle)
    }

    // MARK: Local replicas

    private func cell(of leader: LocalLeader) -> PartitionCell? {
        loop.view.topic(id: leader.topicID, name: "", version: 13)?[leader.partition.partition]
    }

    func read<Value>(_ leader: LocalLeader, _ body: (PartitionReplica) -> Value) -> Value? {
        guard let cell = cell(of: leader) else { return nil }
        return cell.locked { $0.leaderEpoch == leader.epoch ? body($0) : nil }
    }

    func append(
        to leader: LocalLeader, bytes: Int, _ body: (PartitionReplica) throws(AppendError) -> Void
    ) -> String? {
        guard let cell = cell(of: leader) else { return "the replica has left this broker" }
        guard bytes == 0 || loop.hasSpace(bytes, in: cell, for: .records) else {
            return "the log directory is full"
        }
        let replica = cell.enter()
        defer { cell.leave() }
        guard replica.leaderEpoch == leader.epoch, replica.log.config.access.isLinked else {
            return "the leader epoch has changed"
        }
        let end = replica.log.logEndOffset
        let durability = loop.view.settings.durability
        var failure: String?
        do throws(AppendError) { try body(replica) } catch {
            failure = error.description
            if case .io(let cause) = error {
                loop.emit(.directoryFailed(path: cell.logDirectory, cause))
            }
        }
        guard replica.log.logEndOffset != end else { return failure }
        loop.traffic.countReplicated(bytes: bytes)
        let wakes =
            replica.appended(durability: durability) + (loop.view.damage?.check(replica) ?? [])
        if !wakes.isEmpty { loop.emit(.wake(wakes)) }
        if durability == .flushed {
            loop.emit(.flush(cell))
        } else {
            loop.requestFlush(replica, cell)
        }
        return failure
    }

    func examine<Value: Sendable>(
        _ leader: LocalLeader, from offset: Offset, maxBytes: Int,
        _ body: @escaping @Sendable ([UInt8]) throws -> Value,
        then: @escaping (Result<Value, any Error>) -> Void
    ) {
        let cell = cell(of: leader)
        let work: @Sendable () throws -> Value = {
            guard let cell else { throw LinkFinding(.unavailable, "", "the replica has moved") }
            return try body(cell.batches(from: offset, maxBytes: maxBytes))
        }
        loop.inBackground({ _ in Result(catching: work) }, then: timed(then))
    }

    func raiseLogStart(of leader: LocalLeader, to offset: Offset) {
        guard let cell = cell(of: leader), !cell.locked({ _ in cell.holds.keepsStart }) else {
            return
        }
        loop.emit(.wake(cell.raiseLogStart(to: offset, inEpoch: leader.epoch)))
    }

    func cut(_ leader: LocalLeader, _ cut: LogCut, then: @escaping () -> Void) {
        guard let cell = cell(of: leader) else { return after(ms: 0, then) }
        let target: FollowerTruncation.Target =
            switch cut {
            case .truncate(let offset): .init(kind: .end, offset: offset)
            case .restart(let offset, let setsAside):
                .init(kind: .start, offset: offset, hasDiverged: setsAside)
            }
        let truncation = FollowerTruncation(
            cell: cell, leader: loop.view.settings.nodeID, epoch: leader.epoch, target: target,
            view: loop.view)
        loop.inBackground({ $0 = truncation.run() }, then: timed { (_: Void) in then() })
    }

    // MARK: Local groups

    func withGroups<Value: Sendable>(
        inShard shard: Int32, _ operation: (GroupMachine, ClockReading) -> Value,
        then: @escaping (Value?) -> Void
    ) {
        let handle = timed { (result: Result<Value, KafkaError>) in then(try? result.get()) }
        loop.afterCommit(loop.view.coordinators.groups[shard], now: now, operation, then: handle)
    }

    func startShareGroup(
        at offsets: [CopiedOffset], inShard shard: Int32, then: @escaping (KafkaError) -> Void
    ) {
        let view = loop.view
        guard view.groupEnvironment.hasShareGroups else { return then(.unsupportedVersion) }
        guard let cell = view.coordinators.groups[shard], let group = offsets.first?.group else {
            return then(.notCoordinator)
        }
        let starts: [(key: SharePartitionKey, offset: Int64)] = offsets.compactMap { copy in
            view.image.topics.id(of: copy.partition.topic).map {
                (
                    .init(groupID: group, topicID: $0, partition: copy.partition.partition),
                    copy.offset
                )
            }
        }
        let finish = timed { (result: Result<[ShareStateOutcome], KafkaError>) in
            switch result {
            case .failure(let error): then(error)
            case .success(let outcomes):
                for case .failure(let error) in outcomes.map(\.result) { return then(error.code) }
                then(.none)
            }
        }
        loop.afterCommit(cell, now: now) { machine, moment in
            machine.resetShareOffsets(starts, of: group, moment)
        } then: { [unowned loop] result, now in
            switch result.flattened() {
            case .failure(let error): finish(.failure(error.code), now)
            case .success(let operations):
                loop.initializeShareState(operations, in: cell, now: now, then: finish)
            }
        }
    }

    func shareStates(of keys: [SharePartitionKey], then: @escaping ([ShareState]?) -> Void) {
        let finish = timed { (outcomes: [ShareStateOutcome]) in
            then(try? outcomes.map { try $0.result.get() })
        }
        loop.persist(keys.map { ShareStateOperation(.summary, $0) }, now: now, then: finish)
    }

    func createGroupTopic() {
        guard let kind = InternalTopic(named: TopicName.consumerOffsets) else { return }
        // The supervisor repeats this until the topic exists.
        loop.createTopics(CreateTopicsRequest(topics: [controller.creation(of: kind)])) { _, _ in }
    }
}
