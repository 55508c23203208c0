package import KafkaProtocol

/// A response whose errors count toward `ErrorsPerSec`.
package protocol ErrorCodeResponse {
    /// The error codes of the response and of each of its topics, partitions or other items.
    var errorCodes: [Int16] { get }
}

/// A response that has only a top-level error code.
package protocol SingleErrorResponse: ErrorCodeResponse {
    var errorCode: Int16 { get }
}

extension SingleErrorResponse {
    package var errorCodes: [Int16] { errorCode == 0 ? [] : [errorCode] }
}

extension AddOffsetsToTxnResponse: SingleErrorResponse {}
extension AddRaftVoterResponse: SingleErrorResponse {}
extension AllocateProducerIDsResponse: SingleErrorResponse {}
extension ApiVersionsResponse: SingleErrorResponse {}
extension BrokerHeartbeatResponse: SingleErrorResponse {}
extension BrokerRegistrationResponse: SingleErrorResponse {}
extension ConsumerGroupHeartbeatResponse: SingleErrorResponse {}
extension ControllerRegistrationResponse: SingleErrorResponse {}
extension CreateDelegationTokenResponse: SingleErrorResponse {}
extension DescribeAclsResponse: SingleErrorResponse {}
extension DescribeClientQuotasResponse: SingleErrorResponse {}
extension DescribeClusterResponse: SingleErrorResponse {}
extension DescribeDelegationTokenResponse: SingleErrorResponse {}
extension EndTxnResponse: SingleErrorResponse {}
extension EnvelopeResponse: SingleErrorResponse {}
extension ExpireDelegationTokenResponse: SingleErrorResponse {}
extension GetTelemetrySubscriptionsResponse: SingleErrorResponse {}
extension HeartbeatResponse: SingleErrorResponse {}
extension InitProducerIDResponse: SingleErrorResponse {}
extension JoinGroupResponse: SingleErrorResponse {}
extension ListConfigResourcesResponse: SingleErrorResponse {}
extension ListGroupsResponse: SingleErrorResponse {}
extension ListPartitionReassignmentsResponse: SingleErrorResponse {}
extension ListTransactionsResponse: SingleErrorResponse {}
extension PushTelemetryResponse: SingleErrorResponse {}
extension RemoveRaftVoterResponse: SingleErrorResponse {}
extension RenewDelegationTokenResponse: SingleErrorResponse {}
extension SaslAuthenticateResponse: SingleErrorResponse {}
extension SaslHandshakeResponse: SingleErrorResponse {}
extension StreamsGroupHeartbeatResponse: SingleErrorResponse {}
extension StreamsGroupTopologyDescriptionUpdateResponse: SingleErrorResponse {}
extension SyncGroupResponse: SingleErrorResponse {}
extension UnregisterBrokerResponse: SingleErrorResponse {}
extension UnregisterControllerResponse: SingleErrorResponse {}
extension UpdateRaftVoterResponse: SingleErrorResponse {}
