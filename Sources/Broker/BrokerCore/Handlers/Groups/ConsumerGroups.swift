import Coordinators
import KafkaProtocol
import KafkaSecurity
import KafkaText
import KafkaWire

extension API {
    static let consumerGroupHeartbeat = API(
        ConsumerGroupHeartbeatRequest.self, needs: .named((.read, .group), (.describe, .topic))
    ) { ConsumerGroupHandler(loop: $0).consumerGroupHeartbeat($1, $2) }
    static let consumerGroupDescribe = API(
        ConsumerGroupDescribeRequest.self, needs: .named((.describe, .group), (.describe, .topic))
    ) { ConsumerGroupHandler(loop: $0).consumerGroupDescribe($1, $2) }
}

/// ConsumerGroupHeartbeat and ConsumerGroupDescribe (keys 68 and 69): groups of the consumer
/// protocol (KIP-848).
private struct ConsumerGroupHandler {
    unowned let loop: any CoordinatorServices

    func consumerGroupHeartbeat(
        _ request: ConsumerGroupHeartbeatRequest, _ context: RequestContext
    ) {
        func errorResponse(_ error: KafkaError) -> any KafkaMessage {
            ConsumerGroupHeartbeatResponse(errorCode: error.rawValue)
        }
        guard loop.view.groupEnvironment.hasConsumerGroups else {
            return loop.respond(errorResponse(.unsupportedVersion), to: context)
        }
        let shard = loop.groupShard(of: request.groupID, for: .read, context)
        if case .success = shard, let names = request.subscribedTopicNames,
            !names.allSatisfy({ loop.allows(.describe, .topic, $0, context) })
        {
            return loop.respond(errorResponse(.topicAuthorizationFailed), to: context)
        }
        loop.coordinate(shard, context, failed: errorResponse) { machine, caller, now in
            machine.consumerHeartbeat(request, from: GroupClient(context, loop.view), caller, now)
        }
    }

    func consumerGroupDescribe(
        _ request: ConsumerGroupDescribeRequest, _ context: RequestContext
    ) {
        let isServed = loop.view.groupEnvironment.hasConsumerGroups
        let parts = request.groupIDs.map { group in
            GatheredPart<GroupMachine>(
                cell: isServed
                    ? loop.groupShard(of: group, for: .describe, context)
                    : .failure(.unsupportedVersion)
            ) {
                ConsumerGroupDescribeResponse.refusal($0, of: group)
            } operation: { machine, caller, _ in
                machine.describeConsumerGroup(group, caller)
            }
        }
        let includesOperations = request.includeAuthorizedOperations
        loop.gather(context, parts) { [view = loop.view] parts in
            var groups = parts.flatMap { ($0 as? ConsumerGroupDescribeResponse)?.groups ?? [] }
            for index in groups.indices where groups[index].errorCode == 0 {
                let names = UTF8Set(groups[index].topicNames)
                guard names.allSatisfy({ view.allows(.describe, .topic, $0, context) }) else {
                    groups[index] = .init(
                        errorCode: KafkaError.topicAuthorizationFailed.rawValue,
                        errorMessage:
                            "The group is assigned topics that the client is not authorized to "
                            + "describe.",
                        groupID: groups[index].groupID)
                    continue
                }
                guard includesOperations else { continue }
                groups[index].authorizedOperations = view.operations(
                    on: .group, groups[index].groupID, context)
            }
            return ConsumerGroupDescribeResponse(groups: groups)
        }
    }
}

extension ConsumerGroupDescribeResponse.DescribedGroup {
    /// The topics in the members' current and target assignments.
    fileprivate var topicNames: [String] {
        members.flatMap {
            ($0.assignment.topicPartitions + $0.targetAssignment.topicPartitions).map(\.topicName)
        }
    }
}

extension GroupClient {
    init(_ context: RequestContext, _ view: BrokerView) {
        self.init(
            clientID: context.clientID ?? "", host: "/\(context.clientAddress)",
            apiVersion: context.apiVersion,
            mayDescribe: { view.allows(.describe, .topic, $0, context, auditsDenial: false) },
            mayCreate: {
                view.allows(
                    .create, .cluster, ACLResource.clusterName, context, auditsDenial: false)
                    || view.allows(.create, .topic, $0, context)
            })
    }
}
