import KafkaCoordinators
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
        let shard = loop.groupShard(
            of: request.groupID, subscribingTo: request.subscribedTopicNames ?? [], context)
        let created = request.memberEpoch == 0 ? request.groupID : nil
        loop.coordinate(shard, creating: created, context, failed: errorResponse) {
            machine, caller, now in
            machine.consumerHeartbeat(request, from: GroupClient(context, loop.view), caller, now)
        }
    }

    func consumerGroupDescribe(
        _ request: ConsumerGroupDescribeRequest, _ context: RequestContext
    ) {
        loop.describeGroups(
            request.groupIDs, as: ConsumerGroupDescribeResponse.self, context,
            isSupported: loop.view.groupEnvironment.hasConsumerGroups,
            includesOperations: request.includeAuthorizedOperations,
            topicDenial:
                "The group is assigned topics that the client is not authorized to describe."
        ) { machine, group, caller in machine.describeConsumerGroup(group, caller) }
    }
}

extension ConsumerGroupDescribeResponse: GroupDescribeResponse {}
extension ConsumerGroupDescribeResponse.DescribedGroup: GroupDescribeResult {
    /// The distinct topics in the members' current and target assignments.
    var topicNames: [String] {
        let names: [String] = members.flatMap {
            ($0.assignment.topicPartitions + $0.targetAssignment.topicPartitions).map(\.topicName)
        }
        return Array(UTF8Set(names))
    }
}

extension GroupClient {
    init(_ context: RequestContext, _ view: BrokerView) {
        let permits = view.access(of: context)
        self.init(
            clientID: context.clientID ?? "", host: "/\(context.clientAddress)",
            apiVersion: context.apiVersion,
            mayDescribe: { permits(.describe, .topic, $0, false) },
            mayCreate: {
                view.allows(
                    .create, .cluster, ACLResource.clusterName, context, auditsDenial: false)
                    || view.allows(.create, .topic, $0, context)
            })
    }
}
