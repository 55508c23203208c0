import BrokerMetrics
import KafkaCoordinators
import KafkaProtocol
import KafkaReplication
import KafkaWire
import LogStorage

/// The metrics of share groups in `group-coordinator-metrics`, and `share-coordinator-metrics`.
extension NodeMetrics {
    func shareCoordinatorFamilies() -> [MetricFamily] {
        func name(_ type: String, _ name: String) -> MetricName {
            MetricName("kafka_server_\(type)_coordinator_metrics_\(name)")
        }
        var labels = LabelTable()
        var starts = [Int]()
        var states = 0
        for (number, cell) in view.coordinators.shares.sorted(by: { $0.key < $1.key }) {
            guard let count = cell.read({ $0.sharePartitionCount }) else { continue }
            states += count
            labels.add([("partition", "\(number)")])
            starts.append(Int(cell.partition.locked { $0.log.logStartOffset.rawValue }))
        }
        let rebalances = view.coordinators.groups.values.reduce(0) { sum, cell in
            sum + (cell.read { $0.shareRebalances } ?? 0)
        }
        return [
            MetricFamily(
                name("group", "share_group_count"), .gauge,
                "Number of share groups that this node coordinates.", groups.count(where: \.isShare)
            ),
            MetricFamily(
                name("group", "share_group_rebalance_total"), .counter,
                "Rebalances of share groups since their coordinators were loaded.", rebalances),
            MetricFamily(
                name("share", "num_partitions"), .gauge,
                "Number of partitions of __share_group_state that this node serves.", starts.count),
            MetricFamily(
                name("share", "share_partitions"), .gauge,
                "Number of share-partitions whose state this node coordinates.", states),
            MetricFamily(
                name("share", "write_total"), .counter, "Committed writes of share state.",
                loops.reduce(0) { $0 + $1.shareWrites }),
            MetricFamily(
                name("share", "write_latency_seconds_total"), .counter,
                "Total time that writes of share state waited to be committed.",
                Double(loops.reduce(0) { $0 + $1.shareWriteNs }) / 1e9),
            MetricFamily(
                name("share", "last_pruned_offset"), .gauge,
                "The offset below which the partition of __share_group_state has been deleted.",
                labels, starts),
        ]
    }
}

extension BrokerLoop {
    /// Requests a share group's progress from the share coordinators, for its lag metrics.
    /// `then` is called once the group has stored it, or the request has failed.
    package func sampleShareGroup(
        _ groupID: String, now: ClockReading, then: @escaping () -> Void
    ) {
        guard let cell = view.groupShard(of: groupID),
            let keys = cell.read({ $0.sharePartitions(of: groupID) })
        else { return then() }
        persist(keys.map { ShareStateOperation(.summary, $0) }, now: now) {
            [unowned self] outcomes, _ in
            let positions = outcomes.compactMap { outcome -> GroupMetrics.Position? in
                guard let state = try? outcome.result.get(), state.hasLag,
                    let name = view.groupEnvironment.metadata.topicName(of: outcome.topicID)
                else { return nil }
                return .init(
                    partition: TopicPartition(topic: name, partition: outcome.partition),
                    offset: state.startOffset, finished: Int64(state.deliveryCompleteCount))
            }
            cell.read { $0.setSharePositions(positions, of: groupID) }
            then()
        }
    }
}

extension ShareGroupHeartbeatResponse: SingleErrorResponse {}
extension ShareGroupDescribeResponse: ErrorCodeResponse {
    package var errorCodes: [Int16] { groups.map(\.errorCode) }
}
extension DescribeShareGroupOffsetsResponse: ErrorCodeResponse {
    package var errorCodes: [Int16] {
        groups.flatMap { [$0.errorCode] + $0.topics.flatMap { $0.partitions.map(\.errorCode) } }
    }
}
extension AlterShareGroupOffsetsResponse: ErrorCodeResponse {
    package var errorCodes: [Int16] {
        [errorCode] + responses.flatMap { $0.partitions.map(\.errorCode) }
    }
}
extension DeleteShareGroupOffsetsResponse: ErrorCodeResponse {
    package var errorCodes: [Int16] { [errorCode] + responses.map(\.errorCode) }
}
extension ShareStateResponse {
    package var errorCodes: [Int16] { outcomes.map(\.code) }
}
extension InitializeShareGroupStateResponse: ErrorCodeResponse {}
extension ReadShareGroupStateResponse: ErrorCodeResponse {}
extension WriteShareGroupStateResponse: ErrorCodeResponse {}
extension DeleteShareGroupStateResponse: ErrorCodeResponse {}
extension ReadShareGroupStateSummaryResponse: ErrorCodeResponse {}
