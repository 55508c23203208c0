import KafkaCoordinators
import KafkaProtocol
import KafkaWire

extension API {
    static let joinGroup = API(JoinGroupRequest.self, needs: .named((.read, .group))) {
        ClassicGroupHandler(loop: $0).joinGroup($1, $2)
    }
    static let syncGroup = API(SyncGroupRequest.self, needs: .named((.read, .group))) {
        ClassicGroupHandler(loop: $0).syncGroup($1, $2)
    }
    static let heartbeat = API(HeartbeatRequest.self, needs: .named((.read, .group))) {
        ClassicGroupHandler(loop: $0).heartbeat($1, $2)
    }
    static let leaveGroup = API(LeaveGroupRequest.self, needs: .named((.read, .group))) {
        ClassicGroupHandler(loop: $0).leaveGroup($1, $2)
    }
}

/// JoinGroup, SyncGroup, Heartbeat and LeaveGroup (keys 11 to 14): membership in a classic group.
private struct ClassicGroupHandler {
    unowned let loop: any CoordinatorServices

    func joinGroup(_ request: JoinGroupRequest, _ context: RequestContext) {
        let shard = loop.groupShard(of: request.groupID, for: .read, context)
        let created = request.memberID.isEmpty ? request.groupID : nil
        loop.coordinate(shard, creating: created, context) {
            JoinGroupResponse(errorCode: $0.rawValue, memberID: request.memberID)
                .fitting(context.apiVersion)
        } _: { machine, caller, now in
            machine.joinGroup(request, from: GroupClient(context, loop.view), caller, now)
        }
    }

    func syncGroup(_ request: SyncGroupRequest, _ context: RequestContext) {
        loop.coordinate(loop.groupShard(of: request.groupID, for: .read, context), context) {
            SyncGroupResponse(errorCode: $0.rawValue)
        } _: { machine, caller, now in
            machine.syncGroup(request, version: context.apiVersion, caller, now)
        }
    }

    func heartbeat(_ request: HeartbeatRequest, _ context: RequestContext) {
        loop.coordinate(loop.groupShard(of: request.groupID, for: .read, context), context) {
            // Return success while the coordinator is loading, so that a member does not rejoin the
            // group only because its coordinator has moved.
            HeartbeatResponse(errorCode: $0 == .coordinatorLoadInProgress ? 0 : $0.rawValue)
        } _: { machine, caller, now in
            machine.heartbeat(request, caller, now)
        }
    }

    func leaveGroup(_ request: LeaveGroupRequest, _ context: RequestContext) {
        loop.coordinate(loop.groupShard(of: request.groupID, for: .read, context), context) {
            LeaveGroupResponse(errorCode: $0.rawValue)
        } _: { machine, caller, now in
            machine.leaveGroup(request, version: context.apiVersion, caller, now)
        }
    }
}
