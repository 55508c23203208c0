import KafkaProtocol

/// A response with a top-level error code.
protocol CodedAnswer {
    var errorCode: Int16 { get }
}

extension AddOffsetsToTxnResponse: CodedAnswer {}
extension AddPartitionsToTxnResponse: CodedAnswer {}
extension AddRaftVoterResponse: CodedAnswer {}
extension AllocateProducerIDsResponse: CodedAnswer {}
extension AlterPartitionReassignmentsResponse: CodedAnswer {}
extension AlterPartitionResponse: CodedAnswer {}
extension ApiVersionsResponse: CodedAnswer {}
extension AssignReplicasToDirsResponse: CodedAnswer {}
extension BrokerHeartbeatResponse: CodedAnswer {}
extension BrokerRegistrationResponse: CodedAnswer {}
extension ConsumerGroupHeartbeatResponse: CodedAnswer {}
extension ControllerRegistrationResponse: CodedAnswer {}
extension DescribeLogDirsResponse: CodedAnswer {}
extension DescribeQuorumResponse: CodedAnswer {}
extension ElectLeadersResponse: CodedAnswer {}
extension EndTxnResponse: CodedAnswer {}
extension EnvelopeResponse: CodedAnswer {}
extension FindCoordinatorResponse: CodedAnswer {}
extension GetTelemetrySubscriptionsResponse: CodedAnswer {}
extension HeartbeatResponse: CodedAnswer {}
extension InitProducerIDResponse: CodedAnswer {}
extension JoinGroupResponse: CodedAnswer {}
extension LeaveGroupResponse: CodedAnswer {}
extension ListGroupsResponse: CodedAnswer {}
extension ListPartitionReassignmentsResponse: CodedAnswer {}
extension ListTransactionsResponse: CodedAnswer {}
extension MetadataResponse: CodedAnswer {}
extension OffsetDeleteResponse: CodedAnswer {}
extension OffsetFetchResponse: CodedAnswer {}
extension PushTelemetryResponse: CodedAnswer {}
extension RemoveRaftVoterResponse: CodedAnswer {}
extension SyncGroupResponse: CodedAnswer {}
extension UnregisterBrokerResponse: CodedAnswer {}
extension UnregisterControllerResponse: CodedAnswer {}
extension UpdateFeaturesResponse: CodedAnswer {}
