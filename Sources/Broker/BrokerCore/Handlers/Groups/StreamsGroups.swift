import ClusterController
import KafkaCoordinators
import KafkaProtocol
import KafkaSecurity
import KafkaText
import KafkaWire

extension API {
    static let streamsGroupHeartbeat = API(
        StreamsGroupHeartbeatRequest.self,
        needs: .named(
            (.read, .group), (.describe, .topic), (.create, .topic), (.create, .cluster))
    ) { StreamsGroupHandler(loop: $0).streamsGroupHeartbeat($1, $2) }
    static let streamsGroupDescribe = API(
        StreamsGroupDescribeRequest.self, needs: .named((.describe, .group), (.describe, .topic))
    ) { StreamsGroupHandler(loop: $0).streamsGroupDescribe($1, $2) }
    static let streamsGroupTopologyDescriptionUpdate = API(
        StreamsGroupTopologyDescriptionUpdateRequest.self, needs: .named((.read, .group))
    ) { StreamsGroupHandler(loop: $0).streamsGroupTopologyDescriptionUpdate($1, $2) }
}

/// StreamsGroupHeartbeat, StreamsGroupDescribe and StreamsGroupTopologyDescriptionUpdate (keys 88,
/// 89 and 93): groups of streams applications (KIP-1071, KIP-1331).
private struct StreamsGroupHandler {
    unowned let loop: any CoordinatorServices

    func streamsGroupHeartbeat(
        _ request: StreamsGroupHeartbeatRequest, _ context: RequestContext
    ) {
        func errorResponse(_ error: KafkaError) -> any KafkaMessage {
            StreamsGroupHeartbeatResponse(errorCode: error.rawValue)
        }
        guard loop.view.groupEnvironment.hasStreamsGroups else {
            return loop.respond(errorResponse(.unsupportedVersion), to: context)
        }
        let shard = loop.groupShard(of: request.groupID, for: .read, context)
        if case .success = shard, let topology = request.topology {
            let names = topology.topicNames
            if let fault = Self.fault(in: names) {
                return loop.respond(
                    StreamsGroupHeartbeatResponse(
                        errorCode: KafkaError.streamsInvalidTopology.rawValue, errorMessage: fault),
                    to: context)
            }
            guard names.allSatisfy({ loop.allows(.describe, .topic, $0, context) }) else {
                return loop.respond(errorResponse(.topicAuthorizationFailed), to: context)
            }
        }
        let created = request.memberEpoch == 0 ? request.groupID : nil
        loop.coordinate(shard, creating: created, context, failed: errorResponse) {
            machine, caller, now in
            machine.streamsHeartbeat(request, from: GroupClient(context, loop.view), caller, now)
        }
    }

    private static func fault(in names: [String]) -> String? {
        let own = names.filter(TopicName.isInternal)
        if !own.isEmpty {
            return "Use of Kafka internal topics \(own.joined(separator: ",")) in a Kafka Streams "
                + "topology is prohibited."
        }
        let invalid = names.filter { TopicName.flaw(of: $0) != nil }
        return invalid.isEmpty
            ? nil : "Topic names \(invalid.joined(separator: ",")) are not valid topic names."
    }

    func streamsGroupDescribe(_ request: StreamsGroupDescribeRequest, _ context: RequestContext) {
        loop.describeGroups(
            request.groupIDs, as: StreamsGroupDescribeResponse.self, context,
            isSupported: loop.view.groupEnvironment.hasStreamsGroups,
            includesOperations: request.includeAuthorizedOperations,
            topicDenial:
                "The group's topology uses topics that the client is not authorized to describe."
        ) { machine, group, caller in
            machine.describeStreamsGroup(
                group, includesTopologyDescription: request.includeTopologyDescription, caller)
        }
    }

    /// Rejects the request: Kafka stores topology descriptions through a Java plug-in, which
    /// Martlet does not have.
    func streamsGroupTopologyDescriptionUpdate(
        _ request: StreamsGroupTopologyDescriptionUpdateRequest, _ context: RequestContext
    ) {
        let mayRead = loop.allows(.read, .group, request.groupID, context)
        let error = mayRead ? KafkaError.unsupportedVersion : .groupAuthorizationFailed
        loop.respond(
            StreamsGroupTopologyDescriptionUpdateResponse(errorCode: error.rawValue), to: context)
    }
}

extension StreamsGroupHeartbeatRequest.Topology {
    fileprivate var topicNames: [String] {
        UTF8Set(
            subtopologies.flatMap {
                let created = $0.repartitionSourceTopics + $0.stateChangelogTopics
                return $0.sourceTopics + $0.repartitionSinkTopics + created.map(\.name)
            }
        ).sortedByBytes()
    }
}

extension StreamsGroupDescribeResponse: GroupDescribeResponse {}
extension StreamsGroupDescribeResponse.DescribedGroup: GroupDescribeResult {
    /// The source, repartition and changelog topics of the group's topology.
    var topicNames: [String] {
        (topology?.subtopologies ?? []).flatMap {
            let created = $0.repartitionSourceTopics + $0.stateChangelogTopics
            return $0.sourceTopics + $0.repartitionSinkTopics + created.map(\.name)
        }
    }
}
