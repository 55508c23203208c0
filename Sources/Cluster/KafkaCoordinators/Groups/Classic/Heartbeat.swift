public import KafkaProtocol
import KafkaWire

/// Heartbeat (key 12), which keeps a member's session alive and reports whether it must rejoin.
extension GroupMachine {
    /// Handles a Heartbeat request, extending the member's session.
    public func heartbeat(_ request: HeartbeatRequest, _ caller: Caller, _ now: ClockReading) {
        let error = heartbeatOutcome(request, now)
        reply(to: caller, HeartbeatResponse(errorCode: error.rawValue)) {
            HeartbeatResponse(errorCode: $0.rawValue)
        }
    }

    private func heartbeatOutcome(_ request: HeartbeatRequest, _ now: ClockReading) -> KafkaError {
        guard !request.groupID.isEmpty else { return .invalidGroupID }
        if case .consumer(let group) = groups[request.groupID] {
            return heartbeat(request, in: group, now)
        }
        guard case .classic(let group) = groups[request.groupID] else { return .unknownMemberID }
        let rejection = group.rejection(of: request.memberID, instanceID: request.groupInstanceID)
        guard rejection == .none, let member = group.members[request.memberID] else {
            return rejection
        }
        guard request.generationID == group.generation else { return .illegalGeneration }
        switch group.state {
        case .empty: return .unknownMemberID
        case .preparingRebalance:
            scheduleSession(member, of: group, now)
            return .rebalanceInProgress
        case .completingRebalance, .stable:
            scheduleSession(member, of: group, now)
            return .none
        }
    }
}
