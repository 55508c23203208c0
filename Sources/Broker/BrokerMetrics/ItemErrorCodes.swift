package import KafkaProtocol

// The responses that have an error code for each topic, partition or other item.

extension AddPartitionsToTxnResponse: ErrorCodeResponse {
    package var errorCodes: [Int16] {
        [errorCode]
            + resultsByTransaction.flatMap {
                $0.topicResults.flatMap { $0.resultsByPartition.map(\.partitionErrorCode) }
            } + resultsByTopicV3AndBelow.flatMap { $0.resultsByPartition.map(\.partitionErrorCode) }
    }
}
extension AlterClientQuotasResponse: ErrorCodeResponse {
    package var errorCodes: [Int16] { entries.map(\.errorCode) }
}
extension AlterConfigsResponse: ErrorCodeResponse {
    package var errorCodes: [Int16] { responses.map(\.errorCode) }
}
extension AlterPartitionReassignmentsResponse: ErrorCodeResponse {
    package var errorCodes: [Int16] {
        [errorCode] + responses.flatMap { $0.partitions.map(\.errorCode) }
    }
}
extension AlterPartitionResponse: ErrorCodeResponse {
    package var errorCodes: [Int16] {
        [errorCode] + topics.flatMap { $0.partitions.map(\.errorCode) }
    }
}
extension AlterReplicaLogDirsResponse: ErrorCodeResponse {
    package var errorCodes: [Int16] { results.flatMap { $0.partitions.map(\.errorCode) } }
}
extension AlterUserScramCredentialsResponse: ErrorCodeResponse {
    package var errorCodes: [Int16] { results.map(\.errorCode) }
}
extension AssignReplicasToDirsResponse: ErrorCodeResponse {
    package var errorCodes: [Int16] {
        [errorCode] + directories.flatMap { $0.topics.flatMap { $0.partitions.map(\.errorCode) } }
    }
}
extension BeginQuorumEpochResponse: ErrorCodeResponse {
    package var errorCodes: [Int16] {
        [errorCode] + topics.flatMap { $0.partitions.map(\.errorCode) }
    }
}
extension ConsumerGroupDescribeResponse: ErrorCodeResponse {
    package var errorCodes: [Int16] { groups.map(\.errorCode) }
}
extension CreateAclsResponse: ErrorCodeResponse {
    package var errorCodes: [Int16] { results.map(\.errorCode) }
}
extension CreatePartitionsResponse: ErrorCodeResponse {
    package var errorCodes: [Int16] { results.map(\.errorCode) }
}
extension CreateTopicsResponse: ErrorCodeResponse {
    package var errorCodes: [Int16] { topics.map(\.errorCode) }
}
extension DeleteAclsResponse: ErrorCodeResponse {
    package var errorCodes: [Int16] {
        filterResults.flatMap { [$0.errorCode] + $0.matchingAcls.map(\.errorCode) }
    }
}
extension DeleteGroupsResponse: ErrorCodeResponse {
    package var errorCodes: [Int16] { results.map(\.errorCode) }
}
extension DeleteRecordsResponse: ErrorCodeResponse {
    package var errorCodes: [Int16] { topics.flatMap { $0.partitions.map(\.errorCode) } }
}
extension DeleteTopicsResponse: ErrorCodeResponse {
    package var errorCodes: [Int16] { responses.map(\.errorCode) }
}
extension DescribeConfigsResponse: ErrorCodeResponse {
    package var errorCodes: [Int16] { results.map(\.errorCode) }
}
extension DescribeGroupsResponse: ErrorCodeResponse {
    package var errorCodes: [Int16] { groups.map(\.errorCode) }
}
extension DescribeLogDirsResponse: ErrorCodeResponse {
    package var errorCodes: [Int16] { [errorCode] + results.map(\.errorCode) }
}
extension DescribeProducersResponse: ErrorCodeResponse {
    package var errorCodes: [Int16] { topics.flatMap { $0.partitions.map(\.errorCode) } }
}
extension DescribeQuorumResponse: ErrorCodeResponse {
    package var errorCodes: [Int16] {
        [errorCode] + topics.flatMap { $0.partitions.map(\.errorCode) }
    }
}
extension DescribeTopicPartitionsResponse: ErrorCodeResponse {
    package var errorCodes: [Int16] {
        topics.flatMap { [$0.errorCode] + $0.partitions.map(\.errorCode) }
    }
}
extension DescribeTransactionsResponse: ErrorCodeResponse {
    package var errorCodes: [Int16] { transactionStates.map(\.errorCode) }
}
extension DescribeUserScramCredentialsResponse: ErrorCodeResponse {
    package var errorCodes: [Int16] { [errorCode] + results.map(\.errorCode) }
}
extension ElectLeadersResponse: ErrorCodeResponse {
    package var errorCodes: [Int16] {
        [errorCode] + replicaElectionResults.flatMap { $0.partitionResult.map(\.errorCode) }
    }
}
extension EndQuorumEpochResponse: ErrorCodeResponse {
    package var errorCodes: [Int16] {
        [errorCode] + topics.flatMap { $0.partitions.map(\.errorCode) }
    }
}
extension FetchSnapshotResponse: ErrorCodeResponse {
    package var errorCodes: [Int16] {
        [errorCode] + topics.flatMap { $0.partitions.map(\.errorCode) }
    }
}
extension FindCoordinatorResponse: ErrorCodeResponse {
    package var errorCodes: [Int16] { [errorCode] + coordinators.map(\.errorCode) }
}
extension IncrementalAlterConfigsResponse: ErrorCodeResponse {
    package var errorCodes: [Int16] { responses.map(\.errorCode) }
}
extension LeaveGroupResponse: ErrorCodeResponse {
    package var errorCodes: [Int16] { [errorCode] + members.map(\.errorCode) }
}
extension ListOffsetsResponse: ErrorCodeResponse {
    package var errorCodes: [Int16] { topics.flatMap { $0.partitions.map(\.errorCode) } }
}
extension OffsetCommitResponse: ErrorCodeResponse {
    package var errorCodes: [Int16] { topics.flatMap { $0.partitions.map(\.errorCode) } }
}
extension OffsetDeleteResponse: ErrorCodeResponse {
    package var errorCodes: [Int16] {
        [errorCode] + topics.flatMap { $0.partitions.map(\.errorCode) }
    }
}
extension OffsetFetchResponse: ErrorCodeResponse {
    package var errorCodes: [Int16] {
        var codes: [Int16] = topics.flatMap { $0.partitions.map(\.errorCode) } + [errorCode]
        for group in groups {
            for topic in group.topics { codes += topic.partitions.map(\.errorCode) }
            codes.append(group.errorCode)
        }
        return codes
    }
}
extension OffsetForLeaderEpochResponse: ErrorCodeResponse {
    package var errorCodes: [Int16] { topics.flatMap { $0.partitions.map(\.errorCode) } }
}
extension StreamsGroupDescribeResponse: ErrorCodeResponse {
    package var errorCodes: [Int16] { groups.map(\.errorCode) }
}
extension TxnOffsetCommitResponse: ErrorCodeResponse {
    package var errorCodes: [Int16] { topics.flatMap { $0.partitions.map(\.errorCode) } }
}
extension UpdateFeaturesResponse: ErrorCodeResponse {
    package var errorCodes: [Int16] { [errorCode] + results.map(\.errorCode) }
}
extension VoteResponse: ErrorCodeResponse {
    package var errorCodes: [Int16] {
        [errorCode] + topics.flatMap { $0.partitions.map(\.errorCode) }
    }
}
extension WriteTxnMarkersResponse: ErrorCodeResponse {
    package var errorCodes: [Int16] {
        markers.flatMap { $0.topics.flatMap { $0.partitions.map(\.errorCode) } }
    }
}
