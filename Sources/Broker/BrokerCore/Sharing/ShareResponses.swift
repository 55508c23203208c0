import BrokerMetrics
import KafkaProtocol
import KafkaWire
import LogStorage
import SharePartitions

/// Builds the responses to ShareFetch and ShareAcknowledge, with the current leaders of partitions
/// that this node does not lead.
struct ShareResponses {
    private let lockDurationMs: Int32
    private var hints: LeaderHints

    init(_ caller: ShareCaller) {
        lockDurationMs = caller.lockDurationMs
        hints = LeaderHints(caller.loop.view, listener: caller.context.listener)
    }

    /// Returns the response and the file slices that its placeholders for records refer to.
    mutating func fetchResponse(
        _ fetched: [PendingShareFetch.Item], _ outcomes: [ShareCaller.Outcome]
    ) -> (ShareFetchResponse, [FileSlice]) {
        var response = ShareFetchResponse(acquisitionLockTimeoutMs: lockDurationMs)
        var slices: [FileSlice] = []
        for (topicID, items) in Self.byTopic(fetched, outcomes) {
            var partitions: [ShareFetchResponse.PartitionData] = []
            for item in items { partitions.append(data(of: item, slices: &slices)) }
            response.responses.append(.init(topicID: topicID, partitions: partitions))
        }
        response.nodeEndpoints = hints.nodes.map {
            .init(nodeID: $0.nodeID, host: $0.host, port: $0.port, rack: $0.rack)
        }
        return (response, slices)
    }

    private mutating func data(
        of item: PendingShareFetch.Item, slices: inout [FileSlice]
    ) -> ShareFetchResponse.PartitionData {
        var data = ShareFetchResponse.PartitionData(partitionIndex: item.id.partition)
        data.errorCode = item.error?.code.rawValue ?? 0
        data.errorMessage = item.error?.message
        data.acknowledgeErrorCode = item.acknowledgeError?.code.rawValue ?? 0
        data.acknowledgeErrorMessage = item.acknowledgeError?.message
        if let leader = leader(after: item.error ?? item.acknowledgeError, item.id) {
            data.currentLeader = .init(leaderID: leader.id, leaderEpoch: leader.epoch)
        }
        data.records = .bytes([])
        guard let (records, selection) = item.acquired else { return data }
        switch records {
        case .bytes(let bytes): data.records = .bytes(bytes)
        case .slice(let slice):
            data.records = .external(token: slices.count, count: slice.count)
            slices.append(slice)
        }
        data.acquiredRecords = selection.parts.map {
            .init(
                firstOffset: $0.offsets.lowerBound, lastOffset: $0.offsets.upperBound - 1,
                deliveryCount: $0.deliveryCount)
        }
        return data
    }

    /// Returns the response to a ShareAcknowledge request.
    mutating func acknowledgeResponse(_ outcomes: [ShareCaller.Outcome]) -> ShareAcknowledgeResponse
    {
        var response = ShareAcknowledgeResponse(acquisitionLockTimeoutMs: lockDurationMs)
        for (topicID, items) in Self.byTopic([], outcomes) {
            var partitions: [ShareAcknowledgeResponse.PartitionData] = []
            for item in items {
                var data = ShareAcknowledgeResponse.PartitionData(partitionIndex: item.id.partition)
                data.errorCode = item.acknowledgeError?.code.rawValue ?? 0
                data.errorMessage = item.acknowledgeError?.message
                if let leader = leader(after: item.acknowledgeError, item.id) {
                    data.currentLeader = .init(leaderID: leader.id, leaderEpoch: leader.epoch)
                }
                partitions.append(data)
            }
            response.responses.append(.init(topicID: topicID, partitions: partitions))
        }
        response.nodeEndpoints = hints.nodes.map {
            .init(nodeID: $0.nodeID, host: $0.host, port: $0.port, rack: $0.rack)
        }
        return response
    }

    private mutating func leader(after error: ShareError?, _ id: TopicIDPartition)
        -> (id: Int32, epoch: Int32)?
    {
        guard let error else { return nil }
        return hints.leader(after: error.code, id: id.topicID, id.partition)
    }

    /// Returns the partitions that the response lists, each once, grouped by topic.
    private static func byTopic(
        _ fetched: [PendingShareFetch.Item], _ outcomes: [ShareCaller.Outcome]
    ) -> [(KafkaUUID, [PendingShareFetch.Item])] {
        var items = fetched.filter { $0.isListed || $0.error != nil || $0.acquired != nil }
        var indices: [TopicIDPartition: Int] = [:]
        if !outcomes.isEmpty { for index in items.indices { indices[items[index].id] = index } }
        for (id, error) in outcomes {
            let index = indices[id] ?? items.count
            if index == items.count {
                indices[id] = index
                items.append(PendingShareFetch.Item(id, isListed: true))
            }
            items[index].acknowledgeError = items[index].acknowledgeError ?? error
        }
        var topics: [(KafkaUUID, [PendingShareFetch.Item])] = []
        var positions: [KafkaUUID: Int] = [:]
        for item in items {
            let position = positions[item.id.topicID] ?? topics.count
            if position == topics.count {
                positions[item.id.topicID] = position
                topics.append((item.id.topicID, []))
            }
            topics[position].1.append(item)
        }
        return topics
    }
}

extension ShareFetchResponse: ErrorCodeResponse {
    package var errorCodes: [Int16] {
        [errorCode] + responses.flatMap { $0.partitions.map(\.errorCode) }
    }
}

extension ShareAcknowledgeResponse: ErrorCodeResponse {
    package var errorCodes: [Int16] {
        [errorCode] + responses.flatMap { $0.partitions.map(\.errorCode) }
    }
}
