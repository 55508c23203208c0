import KafkaProtocol
import KafkaWire
import MetadataQuorum

/// Requests from nodes to this member of the metadata quorum, and from clients to its leader: Vote
/// (52), BeginQuorumEpoch (53), EndQuorumEpoch (54), DescribeQuorum (55), FetchSnapshot (59),
/// AddRaftVoter (80), RemoveRaftVoter (81), UpdateRaftVoter (82).
extension API {
    static let vote = API(VoteRequest.self, needsOfCluster: .clusterAction) {
        $0.toQuorum(.vote($1), $2)
    }
    static let beginQuorumEpoch = API(
        BeginQuorumEpochRequest.self, needsOfCluster: .clusterAction
    ) { $0.toQuorum(.beginQuorumEpoch($1), $2) }
    static let endQuorumEpoch = API(EndQuorumEpochRequest.self, needsOfCluster: .clusterAction) {
        $0.toQuorum(.endQuorumEpoch($1), $2)
    }
    static let describeQuorum = API(
        DescribeQuorumRequest.self, needsOfCluster: .describe, isDecidedByController: true
    ) { $0.toQuorum(.describeQuorum($1), $2) }
    static let fetchSnapshot = API(FetchSnapshotRequest.self, needsOfCluster: .clusterAction) {
        $0.toQuorum(.fetchSnapshot($1), $2)
    }
    static let addRaftVoter = API(
        AddRaftVoterRequest.self, needsOfCluster: .alter, isDecidedByController: true
    ) { $0.toQuorum(.addRaftVoter($1), $2) }
    static let removeRaftVoter = API(
        RemoveRaftVoterRequest.self, needsOfCluster: .alter, isDecidedByController: true
    ) { $0.toQuorum(.removeRaftVoter($1), $2) }
    static let updateRaftVoter = API(UpdateRaftVoterRequest.self, needsOfCluster: .clusterAction) {
        $0.toQuorum(.updateRaftVoter($1), $2)
    }
}

extension VoteRequest: RejectableRequest {}
extension VoteResponse: TopLevelErrorResponse {}
extension BeginQuorumEpochRequest: RejectableRequest {}
extension BeginQuorumEpochResponse: TopLevelErrorResponse {}
extension EndQuorumEpochRequest: RejectableRequest {}
extension EndQuorumEpochResponse: TopLevelErrorResponse {}
extension DescribeQuorumRequest: RejectableRequest {}
extension DescribeQuorumResponse: ExplainedErrorResponse {}
extension FetchSnapshotRequest: RejectableRequest {}
extension FetchSnapshotResponse: TopLevelErrorResponse {}
extension AddRaftVoterRequest: RejectableRequest {}
extension AddRaftVoterResponse: ExplainedErrorResponse {}
extension RemoveRaftVoterRequest: RejectableRequest {}
extension RemoveRaftVoterResponse: ExplainedErrorResponse {}
extension UpdateRaftVoterRequest: RejectableRequest {}
extension UpdateRaftVoterResponse: TopLevelErrorResponse {}
