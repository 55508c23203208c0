import KafkaConfig
import KafkaCoordinators
import KafkaProtocol
import KafkaReplication
import KafkaWire
import LogStorage
import NodeStatus
import Testing

@testable import ClusterController
@testable import ClusterLinks

/// Adds a coordinator to a `LinkedBroker` that has copied 10 records, and the group "g" to its
/// source. Its own agent has no groups, so a promotion stays in `syncing`.
final class GroupHost: LinkHost {
    let broker: LinkedBroker
    /// The source's group. It is not listed while it has no offset.
    var sourceOffset: Int64? = 4
    var state = "Empty"
    var protocolType = "consumer"
    var shareLag = Int64(-1)
    /// The error of each request about the group.
    var errors: [APIKey: KafkaError] = [:]
    /// Replaces the leader's status, which may lag behind the source.
    var frozen: BrokerLinkStatus?
    private(set) var copier: GroupCopier?
    private let machine = GroupMachine(random: SplitMix64(seed: 1))

    private struct Metadata: GroupMetadataSource {
        let image: MetadataImage
        var version: Int64 { 0 }
        var topicNames: [String] { ["orders"] }
        var groupVersion: Int16 { 1 }
        var streamsVersion: Int16 { 1 }
        var shareVersion: Int16 { 1 }
        func topicChanges(since version: Int64) -> ArraySlice<GroupTopicChange>? { [] }
        func topicID(of name: String) -> KafkaUUID? { image.topics.id(of: name) }
        func topicName(of id: KafkaUUID) -> String? { image.topics[id]?.name }
        func partitionCount(of topic: KafkaUUID) -> Int32? { 1 }
        func racks(of topic: KafkaUUID, partition: Int32) -> [String] { [] }
        func groupConfigs(of group: String) -> ConfigSet { [:] }
        func linkGeneration(of topic: String) -> Int32? { 1 }
    }

    init(hasTopicIDs: Bool = true) throws {
        broker = try LinkedBroker(["groups": ".*"])
        if !hasTopicIDs { broker.source.topicID = .zero }
        try broker.source.append(10)
        broker.run(ms: 3000)
        let metadata = Metadata(image: broker.controller.image)
        machine.environment = GroupEnvironment(settings: GroupSettings(), metadata: metadata)
        refresh()
        let settings = try #require(configured.links["east"])
        copier = GroupCopier(LinkContext(settings, host: self, tracksSettings: true))
    }

    /// This cluster's offset.
    var offset: Int64? { machine.offsets(in: ["orders"]).first?.offset }
    /// The messages of the current pass; `nil` without one.
    var omissions: [String]? { copier?.finalPass == nil ? nil : copier?.omissions.map(\.message) }

    func run(ms: Int64) {
        for _ in 0..<ms / 200 {
            refresh()
            copier?.startIfDue()
            broker.run(ms: 200)
        }
    }

    private func respond(to request: some KafkaRequest) -> (any KafkaMessage)? {
        let code = errors[type(of: request).apiKey]?.rawValue ?? 0
        switch request {
        case is ListGroupsRequest:
            return ListGroupsResponse(
                groups: sourceOffset == nil
                    ? [] : [.init(groupID: "g", protocolType: protocolType, groupState: state)])
        case is FindCoordinatorRequest: return FindCoordinatorResponse(host: "old", port: 9092)
        case is DescribeGroupsRequest:
            return DescribeGroupsResponse(groups: [.init(errorCode: code, groupID: "g")])
        case is DescribeShareGroupOffsetsRequest:
            var group = DescribeShareGroupOffsetsResponse.DescribeShareGroupOffsetsResponseGroup()
            group.groupID = "g"
            group.topics = [.init(topicName: "orders")]
            group.topics[0].partitions = [.init(startOffset: sourceOffset ?? -1, lag: shareLag)]
            return DescribeShareGroupOffsetsResponse(groups: [group])
        case is OffsetFetchRequest:
            var group = OffsetFetchResponse.OffsetFetchResponseGroup(groupID: "g", errorCode: code)
            if let sourceOffset, code == 0 {
                group.topics = [
                    .init(name: "orders", partitions: [.init(committedOffset: sourceOffset)])
                ]
            }
            return OffsetFetchResponse(groups: [group])
        default: return nil
        }
    }

    // MARK: LinkHost

    var now: ClockReading { broker.now }
    var maxResponseBytes: Int { broker.maxResponseBytes }
    private(set) var configured = ConfiguredLinks()
    private(set) var controller = Controller(
        image: .empty, settings: .init(nodeID: 1, clusterID: ""))

    /// Takes the broker's metadata, and adds `__consumer_offsets`.
    private func refresh() {
        configured = broker.configured
        controller = broker.controller
        var node = RegisterBrokerRecord(brokerID: 1, fenced: false)
        node.features = [.init(name: SupportedFeatures.linkVerdicts, maxSupportedVersion: 1)]
        let id = KafkaUUID(high: 9, low: 9)
        #expect(throws: Never.self) {
            try controller.image.replay([
                .registerBrokerRecord(node),
                .topicRecord(.init(name: TopicName.consumerOffsets, topicID: id)),
                .partitionRecord(
                    .init(partitionID: 0, topicID: id, replicas: [1], isr: [1], leader: 1)),
            ])
        }
    }

    func send<Request: KafkaRequest>(
        _ request: Request, versions: ClosedRange<Int16>, to route: SourceRoute,
        then: @escaping (Result<(Request.Response, [UInt8]), LinkFinding>) -> Void
    ) {
        guard let response = respond(to: request) as? Request.Response else {
            return broker.send(request, versions: versions, to: route, then: then)
        }
        after(ms: 1) { then(.success((response, []))) }
    }

    func status(
        at node: Int32, link: String, topics: [String],
        then: @escaping (BrokerLinkStatus?) -> Void
    ) {
        after(ms: 1) { [self] in then(frozen ?? broker.published) }
    }

    func examine<Value: Sendable>(
        _ leader: LocalLeader, from offset: Offset, maxBytes: Int,
        _ body: @escaping @Sendable ([UInt8]) throws -> Value,
        then: @escaping (Result<Value, any Error>) -> Void
    ) {
        broker.examine(leader, from: offset, maxBytes: maxBytes, body, then: then)
    }

    func withGroups<Value: Sendable>(
        inShard shard: Int32, _ operation: (GroupMachine, ClockReading) -> Value,
        then: @escaping (Value?) -> Void
    ) { then(operation(machine, now)) }

    func startShareGroup(
        at offsets: [CopiedOffset], inShard shard: Int32, then: @escaping (KafkaError) -> Void
    ) { then(.none) }

    func after(ms: Int64, _ body: @escaping () -> Void) { broker.after(ms: ms, body) }
    func log(_ level: LinkLogLevel, link: String, _ text: String) {}
    func submit(
        _ request: IncrementalAlterConfigsRequest,
        then: @escaping (IncrementalAlterConfigsResponse?) -> Void
    ) { then(nil) }
    func read<Value>(_ leader: LocalLeader, _ body: (PartitionReplica) -> Value) -> Value? { nil }
    func append(
        to leader: LocalLeader, bytes: Int, _ body: (PartitionReplica) throws(AppendError) -> Void
    ) -> String? { nil }
    func raiseLogStart(of leader: LocalLeader, to offset: Offset) {}
    func cut(_ leader: LocalLeader, _ cut: LogCut, then: @escaping () -> Void) {}
    func createGroupTopic() {}
}
