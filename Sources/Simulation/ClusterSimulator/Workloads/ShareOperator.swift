import ClusterController
import KafkaProtocol
import KafkaWire
import NodeStatus

/// The requests of an operator who limits, inspects and unblocks the share group's partitions.
final class ShareOperator {
    private let world: SimulatedWorld
    private let client: SimulatedClient

    init(_ world: SimulatedWorld) {
        self.world = world
        client = SimulatedClient(world, "share-operator")
    }

    /// Lowers the limit of stored ranges as soon as the state topic exists.
    func limitRanges(to count: Int) {
        let request = IncrementalAlterConfigsRequest(resources: [
            .init(
                resourceType: 2, resourceName: TopicName.shareGroupState,
                configs: [
                    .init(name: "max.message.bytes", configOperation: 0, value: "\(26 * count)")
                ])
        ])
        client.call(request, version: 1) { [self] response in
            guard response?.message.responses.first?.errorCode != 0 else { return }
            world.scheduler.after(200_000_000) { [self] in limitRanges(to: count) }
        }
    }

    /// Queries a partition's leader. `then` receives `nil` if it reports no status.
    func status(of key: PartitionKey, then: @escaping (SharePartitionStatus?) -> Void) {
        let request = DescribeConfigsRequest(resources: [
            .init(
                resourceType: 32, resourceName: SharePlan.group,
                configurationKeys: StatusKey.share.keys())
        ])
        client.call(request, version: 4, to: .leader(key)) { [self] response in
            let status = response?.message.results.flatMap(\.configs)
                .compactMap { $0.value.flatMap(SharePartitionStatus.init(json:)) }
                .first { $0.topic == key.topic && $0.partition == key.partition }
            if status == nil { client.forgetRoutes() }
            then(status)
        }
    }

    /// Sends a command once. The next status shows whether it must be repeated.
    func send(_ command: RecordCommand, for offset: Int64, of key: PartitionKey) {
        let batch = ShareAcknowledgeRequest.AcknowledgementBatch(
            firstOffset: offset, lastOffset: offset, acknowledgeTypes: [command.rawValue])
        let request = ShareAcknowledgeRequest(
            groupID: SharePlan.group, memberID: RecordCommand.memberID, shareSessionEpoch: 0,
            topics: [
                .init(
                    topicID: world.checker.image.topics.id(of: key.topic) ?? .zero,
                    partitions: [
                        .init(partitionIndex: key.partition, acknowledgementBatches: [batch])
                    ])
            ])
        client.call(request, version: 2, to: .leader(key)) { [world] response in
            let code = response?.message.responses.first?.partitions.first?.errorCode
            let result = code.map { KafkaError(code: $0).name } ?? "no result"
            world.trace.record(world.scheduler.now, "\(command) \(key) at \(offset): \(result)")
        }
    }
}
