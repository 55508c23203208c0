import KafkaProtocol
import KafkaText
import KafkaWire

/// The fields that the heartbeat requests of all group types have.
protocol GroupHeartbeatRequest {
    associatedtype Details: GroupDetails

    var groupID: String { get }
    var memberID: String { get }
    var memberEpoch: Int32 { get }
    var instanceID: String? { get }
    var rackID: String? { get }
    var rebalanceTimeoutMs: Int32 { get }

    /// Returns whether the member reports its assignment, and owns nothing outside `assigned`.
    func ownsOnly(_ assigned: Details.Member.Assignment) -> Bool
}

extension GroupHeartbeatRequest {
    var isJoining: Bool { memberEpoch == MemberEpoch.joining }
    var isLeaving: Bool { memberEpoch < 0 }
}

/// The fields that the heartbeat responses of all group types have.
protocol GroupHeartbeatResponse: KafkaMessage {
    var errorCode: Int16 { get set }
    var errorMessage: String? { get set }
}

/// The first steps of a heartbeat, which find or create the group and the member.
extension GroupMachine {
    /// Responds to a heartbeat with the result of `handle`, or with the error that it throws.
    func respond<Response: GroupHeartbeatResponse>(
        to caller: Caller, _ handle: () throws(GroupError) -> Response
    ) {
        var response = Response()
        do throws(GroupError) {
            response = try handle()
        } catch {
            response.errorCode = error.code.rawValue
            response.errorMessage = error.message
        }
        reply(to: caller, response) { error in
            var response = Response()
            response.errorCode = error.rawValue
            return response
        }
    }

    /// Returns a draft of the group. For a joining member, it creates the group or replaces a
    /// classic one if needed.
    func draft<Request: GroupHeartbeatRequest>(
        for request: Request
    ) throws(GroupError) -> GroupDraft<Request.Details> {
        let groupID = request.groupID
        guard let known = groups[groupID] else {
            if request.isJoining { return GroupDraft(HeartbeatGroupState(groupID)) }
            let type = Request.Details.typeName
            throw GroupError(
                .groupIDNotFound,
                "\(type.prefix(1).uppercased())\(type.dropFirst()) group \(groupID) not found.")
        }
        if let group = Request.Details.unwrap(known) { return GroupDraft(group.state) }
        if !request.isJoining, case .classic(let classic) = known, isCopied(classic) {
            // Unlike GROUP_ID_NOT_FOUND, this error makes the member join again.
            throw GroupError(
                .unknownMemberID, "Group \(groupID) was copied by a link without its members.")
        }
        guard request.isJoining, case .classic(let classic) = known,
            let draft = try Request.Details.draft(replacing: classic, in: self)
        else { throw Request.Details.wrongType(groupID) }
        return draft
    }

    /// Throws if the group is full. An existing member, including a returning static one, always
    /// fits.
    func checkCapacity<Details>(
        of state: HeartbeatGroupState<Details>, for memberID: String, _ instanceID: String?
    ) throws(GroupError) {
        let limit = Int(Details.settings(in: settings).maxSize)
        guard state.members.count >= limit, state.members[memberID] == nil,
            state.staticMember(instanceID) == nil
        else { return }
        throw GroupError(
            .groupMaxSizeReached,
            "The \(Details.typeName) group has reached its maximum capacity of \(limit) members.")
    }

    /// Returns the member that sent a heartbeat, in its state before the heartbeat. A static member
    /// that rejoins replaces its predecessor.
    func member<Request: GroupHeartbeatRequest>(
        for request: Request, in draft: inout GroupDraft<Request.Details>
    ) throws(GroupError) -> HeartbeatMember<Request.Details> {
        let memberID = request.memberID
        guard request.isJoining else {
            sometimes(
                .heartbeatOfStranger,
                when: request.instanceID == nil && draft.state.members[memberID] == nil)
            let member = try draft.state.member(memberID, instanceID: request.instanceID)
            try checkEpoch(of: member, request)
            return member
        }
        guard let instanceID = request.instanceID, let owner = draft.state.staticMember(instanceID)
        else { return draft.state.members[memberID] ?? HeartbeatMember(id: memberID) }
        if !owner.usesClassicProtocol, owner.epoch != MemberEpoch.leavingStatic {
            throw GroupError(
                .unreleasedInstanceID,
                "Static member \(memberID) with instance id \(instanceID) cannot join the group "
                    + "because the instance id is owned by \(owner.id) member.")
        }
        return draft.replace(owner, by: memberID)
    }

    /// Rejects an epoch that is neither the member's current one nor, after a lost response, its
    /// previous one.
    private func checkEpoch<Request: GroupHeartbeatRequest>(
        of member: HeartbeatMember<Request.Details>, _ request: Request
    ) throws(GroupError) {
        let received = request.memberEpoch
        guard received != member.epoch else { return }
        if received < member.epoch, received == member.previousEpoch,
            request.ownsOnly(member.assigned)
        {
            return sometimes(.heartbeatRepeated)
        }
        sometimes(.memberEpochFenced)
        let relation = received > member.epoch ? "greater" : "smaller"
        throw GroupError(
            .fencedMemberEpoch,
            "The \(Request.Details.typeName) group member has a \(relation) member epoch "
                + "(\(received)) than the one known by the group coordinator (\(member.epoch)). "
                + "The member must abandon all its partitions and rejoin.")
    }
}
