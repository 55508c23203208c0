import ClusterController
import KafkaCoordinators
import KafkaProtocol
import KafkaSecurity
import KafkaText
import KafkaWire

extension API {
    static let alterShareGroupOffsets = API(
        AlterShareGroupOffsetsRequest.self, needs: .named((.read, .group), (.read, .topic))
    ) { AlterShareOffsetsHandler(loop: $0).alterShareGroupOffsets($1, $2) }
    static let deleteShareGroupOffsets = API(
        DeleteShareGroupOffsetsRequest.self, needs: .named((.delete, .group), (.read, .topic))
    ) { AlterShareOffsetsHandler(loop: $0).deleteShareGroupOffsets($1, $2) }
}

/// AlterShareGroupOffsets and DeleteShareGroupOffsets (keys 91 and 92), for empty share groups.
///
/// Unlike Kafka, this rejects a start offset beyond the end of the log, with which the group would
/// skip records that are not yet written.
private struct AlterShareOffsetsHandler {
    unowned let loop: any ShareServices

    func alterShareGroupOffsets(
        _ request: AlterShareGroupOffsetsRequest, _ context: RequestContext
    ) {
        let cell: ShardCell<GroupMachine>
        switch shard(of: request.groupID, for: .read, context) {
        case .success(let shard): cell = shard
        case .failure(let error):
            return loop.respond(AlterShareGroupOffsetsResponse.failure(error), to: context)
        }
        if let message = loop.view.rejection(ofCreating: request.groupID, in: cell, context) {
            let error = ShareStateError(code: .policyViolation, message: message)
            return loop.respond(AlterShareGroupOffsetsResponse.failure(error), to: context)
        }
        let ticket = loop.suspend(context)
        var reset = OffsetReset(request) { topicID(of: $0, context) }
        reset.checkPartitions(in: loop.view.image)
        loop.endOffsets(of: reset.toCheck, isReadable: false, now: context.now) {
            [reset] ends, now in
            var reset = reset
            reset.checkOffsets(ends: ends)
            apply(reset, in: cell, now) { loop.completed(ticket, message: $0, now: $1) }
        }
    }

    private func apply(
        _ reset: OffsetReset, in cell: ShardCell<GroupMachine>, _ now: ClockReading,
        then: @escaping (AlterShareGroupOffsetsResponse, ClockReading) -> Void
    ) {
        loop.afterCommit(cell, now: now) { machine, moment in
            machine.resetShareOffsets(reset.offsets, of: reset.groupID, moment)
        } then: { result, now in
            switch result.flattened() {
            case .failure(let error): then(.failure(error), now)
            case .success(let operations):
                loop.initializeShareState(operations, in: cell, now: now) { result, now in
                    switch result {
                    case .failure(let error): then(.failure(.init(code: error)), now)
                    case .success(let outcomes): then(reset.response(outcomes), now)
                    }
                }
            }
        }
    }

    func deleteShareGroupOffsets(
        _ request: DeleteShareGroupOffsetsRequest, _ context: RequestContext
    ) {
        typealias Response = DeleteShareGroupOffsetsResponse
        let cell: ShardCell<GroupMachine>
        switch shard(of: request.groupID, for: .delete, context) {
        case .success(let shard): cell = shard
        case .failure(let error): return loop.respond(Response.failure(error), to: context)
        }
        let ticket = loop.suspend(context)
        let ids = request.topics.map { topicID(of: $0.topicName, context) }
        let known = Set(ids.compactMap { try? $0.get() })
        loop.deleteShareState(of: request.groupID, topics: known, in: cell, now: context.now) {
            result, now in
            var response = Response()
            switch result {
            case .failure(let error): response = .failure(error)
            case .success(let outcomes):
                let byTopic = Dictionary(grouping: outcomes, by: \.topicID)
                response.responses = zip(request.topics, ids).map {
                    .init($0.topicName, id: $1, outcomes: byTopic)
                }
            }
            loop.completed(ticket, message: response, now: now)
        }
    }

    private func shard(
        of group: String, for operation: ACLOperation, _ context: RequestContext
    ) -> Result<ShardCell<GroupMachine>, ShareStateError> {
        loop.shareGroupShard(of: group, for: operation, context).flatMap {
            group.isEmpty ? .failure(.init(code: .invalidGroupID)) : .success($0)
        }
    }

    private func topicID(
        of name: String, _ context: RequestContext
    ) -> Result<KafkaUUID, KafkaError> {
        guard loop.allows(.read, .topic, name, context) else {
            return .failure(.topicAuthorizationFailed)
        }
        return loop.view.image.topics.id(of: name).map { .success($0) }
            ?? .failure(.unknownTopicOrPartition)
    }
}

/// The partitions of an AlterShareGroupOffsets request, and their errors so far.
private struct OffsetReset {
    private struct Item {
        /// The indexes of the partition's result in the response.
        let topic: Int
        let index: Int
        let partition: TopicPartition
        let key: SharePartitionKey
        let offset: Int64
    }

    let groupID: String
    private var partial = AlterShareGroupOffsetsResponse()
    /// The partitions that have no error.
    private var items: [Item] = []

    init(
        _ request: AlterShareGroupOffsetsRequest,
        topicID: (String) -> Result<KafkaUUID, KafkaError>
    ) {
        groupID = request.groupID
        for (number, topic) in request.topics.enumerated() {
            partial.responses.append(
                .init(
                    topicName: topic.topicName,
                    partitions: topic.partitions.map { .init(partitionIndex: $0.partitionIndex) }))
            switch topicID(topic.topicName) {
            case .failure(let error): partial.responses[number].partitions.fail(error)
            case .success(let id):
                partial.responses[number].topicID = id
                items += topic.partitions.enumerated().map { index, partition in
                    Item(
                        topic: number, index: index,
                        partition: .init(
                            topic: topic.topicName, partition: partition.partitionIndex),
                        key: .init(
                            groupID: request.groupID, topicID: id,
                            partition: partition.partitionIndex), offset: partition.startOffset)
                }
            }
        }
    }

    /// The partitions whose end offsets are needed.
    var toCheck: [TopicPartition] { items.filter { $0.offset > 0 }.map(\.partition) }
    var offsets: [(key: SharePartitionKey, offset: Int64)] { items.map { ($0.key, $0.offset) } }

    mutating func checkPartitions(in image: MetadataImage) {
        var seen: Set<SharePartitionKey> = []
        reject { item in
            if image.topics[item.key.topicID]?[item.key.partition] == nil {
                return .init(code: .unknownTopicOrPartition)
            }
            return seen.insert(item.key).inserted
                ? nil : .init(code: .invalidRequest, message: "\(item.partition) is listed twice.")
        }
    }

    mutating func checkOffsets(ends: [TopicPartition: Int64]) {
        reject { item in
            // -1 makes the leader apply `share.auto.offset.reset` again.
            if item.offset == 0 || item.offset == -1 { return nil }
            let end = ends[item.partition]
            if item.offset > 0, end == nil { return .init(code: .leaderNotAvailable) }
            if let end, item.offset <= end { return nil }
            return .init(
                code: .offsetOutOfRange,
                message: "Offset \(item.offset) is outside the log of \(item.partition). Use an "
                    + "offset from 0 to the log end offset\(end.map { ", \($0)" } ?? "").")
        }
    }

    private mutating func reject(_ error: (Item) -> ShareStateError?) {
        let all = items
        items = []
        for item in all {
            if let error = error(item) { set(error, of: item) } else { items.append(item) }
        }
    }

    private mutating func set(_ error: ShareStateError, of item: Item) {
        partial.responses[item.topic].partitions[item.index].setError(
            error.code, message: error.message)
    }

    /// Returns the response, given the results for `offsets`. If one partition of a topic has
    /// failed, all are reported as failed, because the group has recorded none of them.
    func response(_ outcomes: [ShareStateOutcome]) -> AlterShareGroupOffsetsResponse {
        var errors: [KafkaUUID: ShareStateError] = [:]
        for outcome in outcomes {
            if case .failure(let error) = outcome.result { errors[outcome.topicID] = error }
        }
        var reset = self
        reset.reject { errors[$0.key.topicID] }
        return reset.partial
    }
}

extension AlterShareGroupOffsetsResponse: ExplainedErrorResponse {}
extension AlterShareGroupOffsetsResponse.AlterShareGroupOffsetsResponsePartition: ResponseItem {}
extension DeleteShareGroupOffsetsResponse: ExplainedErrorResponse {}

extension ExplainedErrorResponse {
    fileprivate static func failure(_ error: ShareStateError) -> Self {
        var response = Self()
        response.setError(error.code, message: error.message)
        return response
    }
}

extension DeleteShareGroupOffsetsResponse.DeleteShareGroupOffsetsResponseTopic: ResponseItem {
    fileprivate init(
        _ name: String, id: Result<KafkaUUID, KafkaError>,
        outcomes: [KafkaUUID: [ShareStateOutcome]]
    ) {
        self.init(topicName: name)
        switch id {
        case .failure(let error): setError(error)
        case .success(let id) where outcomes[id] == nil:
            setError(.unknownTopicOrPartition, message: "There is no offset information to delete.")
        case .success(let id):
            topicID = id
            for case .failure(let error) in outcomes[id, default: []].map(\.result) {
                setError(error.code, message: error.message)
            }
        }
    }
}
