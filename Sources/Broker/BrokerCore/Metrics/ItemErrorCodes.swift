import ClusterController
import KafkaProtocol

// The responses that have an error code for each topic, partition or other item.

extension AddPartitionsToTxnResponse: ErrorCodeResponse {
    var errorCodes: [Int16] {
        [errorCode]
            + resultsByTransaction.flatMap {
                $0.topicResults.flatMap { $0.resultsByPartition.map(\.partitionErrorCode) }
            } + resultsByTopicV3AndBelow.flatMap { $0.resultsByPartition.map(\.partitionErrorCode) }
    }
}
extension AlterClientQuotasResponse: ErrorCodeResponse {
    var errorCodes: [Int16] { entries.map(\.errorCode) }
}
extension AlterConfigsResponse: ErrorCodeResponse {
    var errorCodes: [Int16] { responses.map(\.errorCode) }
}
extension AlterPartitionReassignmentsResponse: ErrorCodeResponse {
    var errorCodes: [Int16] { [errorCode] + responses.flatMap { $0.partitions.map(\.errorCode) } }
}
extension AlterPartitionResponse: ErrorCodeResponse {
    var errorCodes: [Int16] { [errorCode] + topics.flatMap { $0.partitions.map(\.errorCode) } }
}
extension AlterReplicaLogDirsResponse: ErrorCodeResponse {
    var errorCodes: [Int16] { results.flatMap { $0.partitions.map(\.errorCode) } }
}
extension AlterUserScramCredentialsResponse: ErrorCodeResponse {
    var errorCodes: [Int16] { results.map(\.errorCode) }
}
extension AssignReplicasToDirsResponse: ErrorCodeResponse {
    var errorCodes: [Int16] {
        [errorCode] + directories.flatMap { $0.topics.flatMap { $0.partitions.map(\.errorCode) } }
    }
}
extension BeginQuorumEpochResponse: ErrorCodeResponse {
    var errorCodes: [Int16] { [errorCode] + topics.flatMap { $0.partitions.map(\.errorCode) } }
}
extension ConsumerGroupDescribeResponse: ErrorCodeResponse {
    var errorCodes: [Int16] { groups.map(\.errorCode) }
}
extension CreateAclsResponse: ErrorCodeResponse {
    var errorCodes: [Int16] { results.map(\.errorCode) }
}
extension CreatePartitionsResponse: ErrorCodeResponse {
    var errorCodes: [Int16] { results.map(\.errorCode) }
}
extension CreateTopicsResponse: ErrorCodeResponse {
    var errorCodes: [Int16] { topics.map(\.errorCode) }
}
extension DeleteAclsResponse: ErrorCodeResponse {
    var errorCodes: [Int16] {
        filterResults.flatMap { [$0.errorCode] + $0.matchingAcls.map(\.errorCode) }
    }
}
extension DeleteGroupsResponse: ErrorCodeResponse {
    var errorCodes: [Int16] { results.map(\.errorCode) }
}
extension DeleteRecordsResponse: ErrorCodeResponse {
    var errorCodes: [Int16] { topics.flatMap { $0.partitions.map(\.errorCode) } }
}
extension DeleteTopicsResponse: ErrorCodeResponse {
    var errorCodes: [Int16] { responses.map(\.errorCode) }
}
extension DescribeConfigsResponse: ErrorCodeResponse {
    var errorCodes: [Int16] { results.map(\.errorCode) }
}
extension DescribeGroupsResponse: ErrorCodeResponse {
    var errorCodes: [Int16] { groups.map(\.errorCode) }
}
extension DescribeLogDirsResponse: ErrorCodeResponse {
    var errorCodes: [Int16] { [errorCode] + results.map(\.errorCode) }
}
extension DescribeProducersResponse: ErrorCodeResponse {
    var errorCodes: [Int16] { topics.flatMap { $0.partitions.map(\.errorCode) } }
}
extension DescribeQuorumResponse: ErrorCodeResponse {
    var errorCodes: [Int16] { [errorCode] + topics.flatMap { $0.partitions.map(\.errorCode) } }
}
extension DescribeTopicPartitionsResponse: ErrorCodeResponse {
    var errorCodes: [Int16] { topics.flatMap { [$0.errorCode] + $0.partitions.map(\.errorCode) } }
}
extension DescribeTransactionsResponse: ErrorCodeResponse {
    var errorCodes: [Int16] { transactionStates.map(\.errorCode) }
}
extension DescribeUserScramCredentialsResponse: ErrorCodeResponse {
    var errorCodes: [Int16] { [errorCode] + results.map(\.errorCode) }
}
extension ElectLeadersResponse: ErrorCodeResponse {
    var errorCodes: [Int16] {
        [errorCode] + replicaElectionResults.flatMap { $0.partitionResult.map(\.errorCode) }
    }
}
extension EndQuorumEpochResponse: ErrorCodeResponse {
    var errorCodes: [Int16] { [errorCode] + topics.flatMap { $0.partitions.map(\.errorCode) } }
}
extension FetchSnapshotResponse: ErrorCodeResponse {
    var errorCodes: [Int16] { [errorCode] + topics.flatMap { $0.partitions.map(\.errorCode) } }
}
extension FindCoordinatorResponse: ErrorCodeResponse {
    var errorCodes: [Int16] { [errorCode] + coordinators.map(\.errorCode) }
}
extension IncrementalAlterConfigsResponse: ErrorCodeResponse {
    var errorCodes: [Int16] { responses.map(\.errorCode) }
}
extension LeaveGroupResponse: ErrorCodeResponse {
    var errorCodes: [Int16] { [errorCode] + members.map(\.errorCode) }
}
extension ListOffsetsResponse: ErrorCodeResponse {
    var errorCodes: [Int16] { topics.flatMap { $0.partitions.map(\.errorCode) } }
}
extension EncodedMetadataResponse: ErrorCodeResponse {}
extension OffsetCommitResponse: ErrorCodeResponse {
    var errorCodes: [Int16] { topics.flatMap { $0.partitions.map(\.errorCode) } }
}
extension OffsetDeleteResponse: ErrorCodeResponse {
    var errorCodes: [Int16] { [errorCode] + topics.flatMap { $0.partitions.map(\.errorCode) } }
}
extension OffsetFetchResponse: ErrorCodeResponse {
    var errorCodes: [Int16] {
        var codes: [Int16] = topics.flatMap { $0.partitions.map(\.errorCode) } + [errorCode]
        for group in groups {
            for topic in group.topics { codes += topic.partitions.map(\.errorCode) }
            codes.append(group.errorCode)
        }
        return codes
    }
}
extension OffsetForLeaderEpochResponse: ErrorCodeResponse {
    var errorCodes: [Int16] { topics.flatMap { $0.partitions.map(\.errorCode) } }
}
extension StreamsGroupDescribeResponse: ErrorCodeResponse {
    var errorCodes: [Int16] { groups.map(\.errorCode) }
}
extension TxnOffsetCommitResponse: ErrorCodeResponse {
    var errorCodes: [Int16] { topics.flatMap { $0.partitions.map(\.errorCode) } }
}
extension UpdateFeaturesResponse: ErrorCodeResponse {
    var errorCodes: [Int16] { [errorCode] + results.map(\.errorCode) }
}
extension VoteResponse: ErrorCodeResponse {
    var errorCodes: [Int16] { [errorCode] + topics.flatMap { $0.partitions.map(\.errorCode) } }
}
extension WriteTxnMarkersResponse: ErrorCodeResponse {
    var errorCodes: [Int16] {
        markers.flatMap { $0.topics.flatMap { $0.partitions.map(\.errorCode) } }
    }
}
