import KafkaProtocol
import MartletClient
import NodeStatus

extension Admin {
    /// Skips or retries one record of a share group, whose members may be running.
    ///
    /// - Throws: `broker` with INVALID_RECORD_STATE if the command does not apply to the record, or
    ///   with UNSUPPORTED_VERSION if the partition's leader does not have the commands.
    package func perform(
        _ command: RecordCommand, group: String, partition id: TopicPartition, offset: Int64
    ) async throws(ClientError) {
        guard let topic = try await describeTopics([id.topic])[id.topic]?.get(),
            let partition = topic.partitions.first(where: { $0.partition == id.partition })
        else { throw .broker(.unknownTopicOrPartition, message: "\(id) does not exist.") }
        guard let leader = partition.leader else {
            throw .broker(.leaderNotAvailable, message: "\(id) has no leader.")
        }
        let batch = ShareAcknowledgeRequest.AcknowledgementBatch(
            firstOffset: offset, lastOffset: offset, acknowledgeTypes: [command.rawValue])
        let request = ShareAcknowledgeRequest(
            groupID: group, memberID: RecordCommand.memberID, shareSessionEpoch: 0,
            topics: [
                .init(
                    topicID: topic.id,
                    partitions: [
                        .init(partitionIndex: id.partition, acknowledgementBatches: [batch])
                    ])
            ])
        let response = try await send(request, to: .broker(leader)).response
        let result = response.responses.first?.partitions.first
        switch KafkaError(code: result?.errorCode ?? response.errorCode) {
        case .none where result == nil:
            throw .malformedResponse("the ShareAcknowledge response contains no partition")
        case .none: return
        case .invalidShareSessionEpoch:
            throw .broker(
                .unsupportedVersion,
                message: "Broker \(leader), which leads \(id), cannot \(command) single records. "
                    + "It runs Apache Kafka or an older version of Martlet.")
        case let error: throw .broker(error, message: result?.errorMessage ?? response.errorMessage)
        }
    }
}
