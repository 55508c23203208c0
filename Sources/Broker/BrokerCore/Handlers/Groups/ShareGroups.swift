import KafkaCoordinators
import KafkaProtocol
import KafkaSecurity
import KafkaText
import KafkaWire

extension API {
    static let shareGroupHeartbeat = API(
        ShareGroupHeartbeatRequest.self, needs: .named((.read, .group), (.describe, .topic))
    ) { ShareGroupHandler(loop: $0).shareGroupHeartbeat($1, $2) }
    static let shareGroupDescribe = API(
        ShareGroupDescribeRequest.self, needs: .named((.describe, .group), (.describe, .topic))
    ) { ShareGroupHandler(loop: $0).shareGroupDescribe($1, $2) }
}

/// ShareGroupHeartbeat and ShareGroupDescribe (keys 76 and 77): the members of share groups
/// (KIP-932).
private struct ShareGroupHandler {
    unowned let loop: any CoordinatorServices

    func shareGroupHeartbeat(_ request: ShareGroupHeartbeatRequest, _ context: RequestContext) {
        func errorResponse(_ error: KafkaError) -> any KafkaMessage {
            ShareGroupHeartbeatResponse(
                errorCode: error.rawValue,
                errorMessage: error == .unsupportedVersion
                    ? GroupEnvironment.shareGroupsDisabled : nil)
        }
        guard loop.view.groupEnvironment.hasShareGroups else {
            return loop.respond(errorResponse(.unsupportedVersion), to: context)
        }
        let shard = loop.groupShard(
            of: request.groupID, subscribingTo: request.subscribedTopicNames ?? [], context)
        let created = request.memberEpoch == 0 ? request.groupID : nil
        loop.coordinate(shard, creating: created, context, failed: errorResponse) {
            machine, caller, now in
            machine.shareHeartbeat(request, from: GroupClient(context, loop.view), caller, now)
        }
    }

    func shareGroupDescribe(_ request: ShareGroupDescribeRequest, _ context: RequestContext) {
        loop.describeGroups(
            request.groupIDs, as: ShareGroupDescribeResponse.self, context,
            isSupported: loop.view.groupEnvironment.hasShareGroups,
            includesOperations: request.includeAuthorizedOperations,
            topicDenial:
                "The group is assigned topics that the client is not authorized to describe."
        ) { machine, group, caller in machine.describeShareGroup(group, caller) }
    }
}

extension ShareGroupDescribeResponse: GroupDescribeResponse {}
extension ShareGroupDescribeResponse.DescribedGroup: GroupDescribeResult {
    /// The distinct topics in the members' assignments.
    var topicNames: [String] {
        UTF8Set(members.flatMap { $0.assignment.topicPartitions.map(\.topicName) }).sortedByBytes()
    }
}
