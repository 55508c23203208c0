import ClusterController
import KafkaProtocol
import KafkaWire

extension API {
    static let electLeaders = API(decided: ElectLeadersRequest.self, needsOfCluster: .alter)
    static let alterPartitionReassignments = API(
        decided: AlterPartitionReassignmentsRequest.self, needsOfCluster: .alter)
    static let listPartitionReassignments = API(
        decided: ListPartitionReassignmentsRequest.self, needsOfCluster: .describe)
    static let alterPartition = API(
        decided: AlterPartitionRequest.self, needsOfCluster: .clusterAction)
    static let assignReplicasToDirs = API(
        decided: AssignReplicasToDirsRequest.self, needsOfCluster: .clusterAction)
}

/// Requests about partition replicas: ElectLeaders (43), AlterPartitionReassignments (45),
/// ListPartitionReassignments (46), AlterPartition (56), AssignReplicasToDirs (73).
extension ElectLeadersRequest: ControllerRequest {
    func response(by active: ActiveController, _ context: DecisionContext) -> Response {
        let logs = active.elections.logs
        let now = active.clock().monotonicMs
        return active.decide { controller, _ in controller.electLeaders(self, logs: logs, now: now)
        }
    }
    /// A request for all partitions names none, so only the top-level error applies.
    var emptyResponse: ElectLeadersResponse {
        ElectLeadersResponse(
            replicaElectionResults: (topicPartitions ?? []).map { topic in
                .init(
                    topic: topic.topic,
                    partitionResult: topic.partitions.map { .init(partitionID: $0) })
            })
    }
}

extension ElectLeadersResponse: RejectableResponse {
    mutating func fail(_ error: KafkaError) {
        if errorCode == KafkaError.none.rawValue { errorCode = error.rawValue }
        for index in replicaElectionResults.indices {
            replicaElectionResults[index].partitionResult.fail(error)
        }
    }
}
extension ElectLeadersResponse.PartitionResult: ResponseItem {}

extension AlterPartitionReassignmentsRequest: ControllerRequest {
    func response(by active: ActiveController, _ context: DecisionContext) -> Response {
        active.decide { controller, _ in controller.alterPartitionReassignments(self) }
    }
    /// Java's admin client reports an unknown error for a partition without a result.
    var emptyResponse: AlterPartitionReassignmentsResponse {
        AlterPartitionReassignmentsResponse(
            responses: topics.map { topic in
                .init(
                    name: topic.name,
                    partitions: topic.partitions.map { .init(partitionIndex: $0.partitionIndex) })
            })
    }
}

extension AlterPartitionReassignmentsResponse: RejectableResponse, ResponseItem {
    mutating func fail(_ error: KafkaError) {
        setError(error)
        for index in responses.indices { responses[index].partitions.fail(error) }
    }
}
extension AlterPartitionReassignmentsResponse.ReassignablePartitionResponse: ResponseItem {}

extension ListPartitionReassignmentsRequest: ControllerRequest {
    func response(by active: ActiveController, _ context: DecisionContext) -> Response {
        active.decider.listPartitionReassignments(self)
    }
}
extension ListPartitionReassignmentsResponse: ExplainedErrorResponse {}

extension AlterPartitionRequest: ControllerRequest {
    func response(by active: ActiveController, _ context: DecisionContext) -> Response {
        active.decide { controller, _ in
            guard hasLogReports else { return controller.alterPartition(self, context: context) }
            return active.elections.receive(self, controller, now: active.clock().monotonicMs)
        }
    }
}
extension AlterPartitionResponse: TopLevelErrorResponse {}

extension AssignReplicasToDirsResponse: TopLevelErrorResponse {}
