import KafkaProtocol

/// A response with a top-level error code.
protocol ErrorCodeResponse {
    var errorCode: Int16 { get }
}

extension AddOffsetsToTxnResponse: ErrorCodeResponse {}
extension AddPartitionsToTxnResponse: ErrorCodeResponse {}
extension AddRaftVoterResponse: ErrorCodeResponse {}
extension AllocateProducerIDsResponse: ErrorCodeResponse {}
extension AlterPartitionReassignmentsResponse: ErrorCodeResponse {}
extension AlterPartitionResponse: ErrorCodeResponse {}
extension ApiVersionsResponse: ErrorCodeResponse {}
extension AssignReplicasToDirsResponse: ErrorCodeResponse {}
extension BrokerHeartbeatResponse: ErrorCodeResponse {}
extension BrokerRegistrationResponse: ErrorCodeResponse {}
extension ConsumerGroupHeartbeatResponse: ErrorCodeResponse {}
extension ControllerRegistrationResponse: ErrorCodeResponse {}
extension DescribeLogDirsResponse: ErrorCodeResponse {}
extension DescribeQuorumResponse: ErrorCodeResponse {}
extension ElectLeadersResponse: ErrorCodeResponse {}
extension EndTxnResponse: ErrorCodeResponse {}
extension EnvelopeResponse: ErrorCodeResponse {}
extension FindCoordinatorResponse: ErrorCodeResponse {}
extension GetTelemetrySubscriptionsResponse: ErrorCodeResponse {}
extension HeartbeatResponse: ErrorCodeResponse {}
extension InitProducerIDResponse: ErrorCodeResponse {}
extension JoinGroupResponse: ErrorCodeResponse {}
extension LeaveGroupResponse: ErrorCodeResponse {}
extension ListGroupsResponse: ErrorCodeResponse {}
extension ListPartitionReassignmentsResponse: ErrorCodeResponse {}
extension ListTransactionsResponse: ErrorCodeResponse {}
extension MetadataResponse: ErrorCodeResponse {}
extension OffsetDeleteResponse: ErrorCodeResponse {}
extension OffsetFetchResponse: ErrorCodeResponse {}
extension PushTelemetryResponse: ErrorCodeResponse {}
extension RemoveRaftVoterResponse: ErrorCodeResponse {}
extension SyncGroupResponse: ErrorCodeResponse {}
extension UnregisterBrokerResponse: ErrorCodeResponse {}
extension UnregisterControllerResponse: ErrorCodeResponse {}
extension UpdateFeaturesResponse: ErrorCodeResponse {}
