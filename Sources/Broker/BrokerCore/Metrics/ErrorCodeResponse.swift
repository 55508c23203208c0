import BrokerMetrics
import KafkaProtocol

/// A response with a top-level error code.
protocol ErrorCodeResponse {
    var errorCode: Int16 { get }
}

extension BrokerLoop {
    /// Counts a response's top-level error. Produce and Fetch, which are performance-critical and
    /// have per-partition errors, count their own.
    func countError(in message: some KafkaMessage, to context: RequestContext) {
        guard context.apiKey != .produce, context.apiKey != .fetch,
            let code = (message as? any ErrorCodeResponse)?.errorCode, code != 0
        else { return }
        meter.failed(context.times.kind, error: code)
    }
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
