import KafkaCoordinators
import KafkaProtocol
import KafkaRecords
import KafkaReplication
import KafkaWire
import NodeStatus
import Testing

@testable import ClusterController
@testable import ClusterLinks
@testable import LogStorage

/// A cluster of one broker with the link `east`, whose source has the partition `orders-0`.
final class LinkedBroker: LinkHost {
    var now = ClockReading(wallMs: 1_000_000, monotonicMs: 0)
    var controller = Controller(image: .empty, settings: .init(nodeID: 1, clusterID: "here"))
    var configured: ConfiguredLinks { ConfiguredLinks(controller.image) }
    var source = ScriptedSource()
    let maxResponseBytes = 100 << 20
    var latencyMs: Int64 = 80
    /// Any but the first are absent.
    var replicas = [BrokerID(1)]
    private(set) var replica: PartitionReplica?
    private(set) var published = BrokerLinkStatus(link: "")
    private var agent: LinkAgent?
    private var timers: [(atMs: Int64, body: () -> Void)] = []
    private var random = SplitMix64(seed: 1)

    init(
        _ settings: [String: String] = [:], nextProducerID: Int64 = 0, storesVerdicts: Bool = false
    ) throws {
        var broker = RegisterBrokerRecord()
        broker.brokerID = 1
        broker.fenced = false
        let features =
            [SupportedFeatures.links] + (storesVerdicts ? [SupportedFeatures.linkVerdicts] : [])
        broker.features = features.map { .init(name: $0, maxSupportedVersion: 1) }
        try controller.image.replay(
            BootstrapRecords.records(at: .latestProduction) + [
                .registerBrokerRecord(broker),
                .producerIDsRecord(.init(nextProducerID: nextProducerID)),
            ])
        let base = ["bootstrap.servers": "old:9092", "groups": "", "acls": "none"]
        #expect(command(.create, base.merging(settings) { $1 }) == .none)
        restartAgent()
    }

    var state: LinkedTopic? { controller.image.linkState(of: "orders") }
    var problem: LinkFinding.Kind? { published.partitions.first?.problem?.kind }
    var report: LinkReport? {
        controller.image.configs[.topic("orders")]["martlet.link.report"]
            .flatMap { JSONFields($0) }.map(LinkReport.init)
    }

    /// Drops everything that the link has in memory.
    func restartAgent() {
        timers = []
        published = BrokerLinkStatus(link: "")
        agent = configured.links["east"].map { LinkAgent($0, host: self) { self.published = $0 } }
    }

    @discardableResult
    func command(
        _ action: LinkCommand.Action, _ values: [String: String] = [:], topics: [String] = []
    ) -> KafkaError {
        var values = values
        values["command"] = LinkCommand(action, topics: topics).json
        let configs = values.map { key, value in
            IncrementalAlterConfigsRequest.AlterableConfig(
                name: "martlet.link.east.\(key)", value: value)
        }
        let response = decide(.init(resources: [.init(resourceType: 4, configs: configs)]))
        return KafkaError(code: response.responses[0].errorCode)
    }

    func run(ms: Int64) {
        let end = now.monotonicMs + ms
        while let next = timers.indices.min(by: { timers[$0].atMs < timers[$1].atMs }),
            timers[next].atMs <= end
        {
            let timer = timers.remove(at: next)
            now = ClockReading(wallMs: 1_000_000 + timer.atMs, monotonicMs: timer.atMs)
            timer.body()
        }
        now = ClockReading(wallMs: 1_000_000 + end, monotonicMs: end)
    }

    func decide(_ request: IncrementalAlterConfigsRequest) -> IncrementalAlterConfigsResponse {
        let context = DecisionContext(now: now.wallMs, requestVersion: 1)
        let decision = controller.alterLinks(request, context: context, using: &random)
        #expect(throws: Never.self) {
            try controller.image.replay(decision.records)
            try lead()
        }
        agent?.viewChanged()
        return decision.response
    }

    private func lead() throws {
        guard let topic = controller.image.topics["orders"], let image = topic[0] else { return }
        if replica == nil {
            let files = MemoryFileSystem()
            try files.createDirectory("/orders-0")
            let log = try PartitionLog.open(
                directory: "/orders-0", topicPartition: .init(topic: "orders", partition: 0),
                topicID: topic.id, config: LogConfig(), fileSystem: files, recoveryPoint: .zero,
                logStartOffset: .zero, cleanShutdown: true, now: now.wallMs)
            replica = PartitionReplica(log: log, role: .offline(reason: ""), highWatermark: .zero)
        }
        replica?.log.config.compact = source.isCompacted
        let assignment = PartitionAssignment(
            leader: BrokerID(1), leaderEpoch: LeaderEpoch(image.leaderEpoch),
            partitionEpoch: image.partitionEpoch, replicas: replicas, isr: [BrokerID(1)])
        _ = replica?.adopt(assignment, as: BrokerID(1), durability: .replicated)
    }

    // MARK: LinkHost

    func after(ms: Int64, _ body: @escaping () -> Void) {
        timers.append((now.monotonicMs + ms, body))
    }
    func log(_ level: LinkLogLevel, link: String, _ text: String) {}

    func send<Request: KafkaRequest>(
        _ request: Request, versions: ClosedRange<Int16>, to route: SourceRoute,
        then: @escaping (Result<(Request.Response, [UInt8]), LinkFinding>) -> Void
    ) {
        after(ms: latencyMs) { [self] in
            let version = min(versions.upperBound, ScriptedSource.versions[Request.apiKey] ?? 0)
            var input = WireWriter()
            var output = WireWriter()
            do {
                #expect(versions.contains(version))
                try request.encode(to: &input, version: version)
                try source.respond(to: request).encode(to: &output, version: version)
                let body = output.toArray()
                then(.success((try Request.Response(decoding: body, version: version), body)))
            } catch {
                #expect(error is LinkFinding)
                then(.failure(LinkFinding(.unavailable, "", "\(error)")))
            }
        }
    }

    func submit(
        _ request: IncrementalAlterConfigsRequest,
        then: @escaping (IncrementalAlterConfigsResponse?) -> Void
    ) {
        after(ms: 5) { [self] in then(decide(request)) }
    }

    func status(
        at broker: Int32, link: String, topics: [String],
        then: @escaping (BrokerLinkStatus?) -> Void
    ) {
        after(ms: 1) { [self] in then(BrokerLinkStatus.parse(published.entries.map(\.value)).first)
        }
    }

    func read<Value>(_ leader: LocalLeader, _ body: (PartitionReplica) -> Value) -> Value? {
        guard let replica, replica.leaderEpoch == leader.epoch else { return nil }
        return body(replica)
    }

    func append(
        to leader: LocalLeader, bytes: Int, _ body: (PartitionReplica) throws(AppendError) -> Void
    ) -> String? {
        guard let replica, replica.leaderEpoch == leader.epoch else { return "fenced" }
        do { try body(replica) } catch { return "\(error)" }
        _ = replica.appended(durability: .replicated)
        return nil
    }

    func examine<Value: Sendable>(
        _ leader: LocalLeader, from offset: Offset, maxBytes: Int,
        _ body: @escaping @Sendable ([UInt8]) throws -> Value,
        then: @escaping (Result<Value, any Error>) -> Void
    ) {
        let result = Result<Value, any Error> {
            let log = try #require(replica?.log)
            let read = try log.read(
                from: offset, maxBytes: maxBytes, upTo: log.logEndOffset, atLeastOneBatch: true)
            return try body(read.slice?.bytes() ?? [])
        }
        after(ms: 1) { then(result) }
    }

    func raiseLogStart(of leader: LocalLeader, to offset: Offset) {
        replica?.log.raiseStart(to: offset)
    }

    func cut(_ leader: LocalLeader, _ cut: LogCut, then: @escaping () -> Void) {
        #expect(throws: Never.self) {
            switch cut {
            case .restart(let offset, _): try replica?.truncateFullyAndStart(at: offset)
            case .truncate(let offset):
                var planned = try #require(try replica?.planSetAside(from: offset))
                try planned.copy()
                _ = try replica?.truncate(planned)
            }
        }
        after(ms: 1, then)
    }

    func withGroups<Value: Sendable>(
        inShard shard: Int32, _ operation: (GroupMachine, ClockReading) -> Value,
        then: @escaping (Value?) -> Void
    ) { then(nil) }
    func startShareGroup(
        at offsets: [CopiedOffset], inShard shard: Int32, then: @escaping (KafkaError) -> Void
    ) { then(.notCoordinator) }
    func createGroupTopic() {}
}

/// A source with the request versions of Apache Kafka 2.8, and one record in each batch.
struct ScriptedSource {
    static let versions: [APIKey: Int16] = [
        .metadata: 11, .fetch: 12, .listOffsets: 6, .offsetForLeaderEpoch: 4, .describeConfigs: 4,
    ]

    var clusterID = "there"
    var topicID = KafkaUUID(high: 7, low: 7)
    var start = Int64(0)
    var end = Int64(0)
    var epoch = Int32(0)
    var isDown = false
    var isCompacted = false
    var configs = ["retention.ms": "77"]
    var batches: [(offset: Int64, epoch: Int32, bytes: [UInt8])] = []

    /// Appends batches, which belong to an open transaction if they have a producer.
    mutating func append(_ count: Int, producer: Int64? = nil) throws {
        for _ in 0..<count {
            var builder = RecordBatchBuilder(
                .init(
                    baseOffset: Offset(end), partitionLeaderEpoch: LeaderEpoch(epoch),
                    producerID: ProducerID(producer ?? -1), producerEpoch: producer == nil ? -1 : 3,
                    baseSequence: producer == nil ? -1 : 0, isTransactional: producer != nil))
            builder.append(timestamp: 1_000_000, key: [1], value: [2])
            batches.append((end, epoch, try builder.finish()))
            end += 1
        }
    }

    /// Appends one batch with several records, which is listed under its last offset.
    mutating func appendBatch(of count: Int64) throws {
        var builder = RecordBatchBuilder(
            .init(baseOffset: Offset(end), partitionLeaderEpoch: LeaderEpoch(epoch)))
        for _ in 0..<count { builder.append(timestamp: 1_000_000, key: [1], value: [2]) }
        end += count
        batches.append((end - 1, epoch, try builder.finish()))
    }

    /// Holds an unclean election that loses the records from `offset`.
    mutating func truncate(to offset: Int64) {
        batches.removeAll { $0.offset >= offset }
        end = offset
        epoch += 1
    }

    private func end(of last: Int32) -> Int64 { batches.first { $0.epoch > last }?.offset ?? end }

    func respond(to request: some KafkaRequest) throws -> any KafkaMessage {
        if isDown { throw LinkFinding(.unavailable, "", "down") }
        switch request {
        case let fetch as FetchRequest: return respond(fetch.topics[0].partitions[0])
        case let list as ListOffsetsRequest:
            let offset = list.topics[0].partitions[0].timestamp == -2 ? start : end
            return ListOffsetsResponse(topics: [
                .init(name: "orders", partitions: [.init(offset: offset)])
            ])
        case let epochs as OffsetForLeaderEpochRequest:
            let last = epochs.topics[0].partitions[0].leaderEpoch
            return OffsetForLeaderEpochResponse(topics: [
                .init(partitions: [.init(leaderEpoch: last, endOffset: end(of: last))])
            ])
        case is DescribeConfigsRequest:
            return DescribeConfigsResponse(results: [
                .init(resourceName: "orders", configs: configs.map { .init(name: $0, value: $1) })
            ])
        default:
            return MetadataResponse(
                brokers: [.init(nodeID: 0, host: "old", port: 9092)], clusterID: clusterID,
                topics: [
                    .init(name: "orders", topicID: topicID, partitions: [.init(leaderEpoch: epoch)])
                ])
        }
    }

    private func respond(_ fetch: FetchRequest.FetchPartition) -> FetchResponse {
        var data = FetchResponse.PartitionData(highWatermark: end, logStartOffset: start)
        if fetch.currentLeaderEpoch != epoch {
            data.errorCode = KafkaError.fencedLeaderEpoch.rawValue
        } else if fetch.fetchOffset < start {
            data.errorCode = KafkaError.offsetOutOfRange.rawValue
        } else if fetch.lastFetchedEpoch >= 0, end(of: fetch.lastFetchedEpoch) < fetch.fetchOffset {
            data.divergingEpoch = .init(
                epoch: fetch.lastFetchedEpoch, endOffset: end(of: fetch.lastFetchedEpoch))
        } else {
            data.records = .bytes(
                batches.filter { $0.offset >= fetch.fetchOffset }.flatMap(\.bytes))
        }
        return FetchResponse(responses: [.init(topic: "orders", partitions: [data])])
    }
}
