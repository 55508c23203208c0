public import KafkaProtocol
import KafkaText
import KafkaWire

/// JoinGroup (key 11), with which a member joins a classic group's next generation.
extension GroupMachine {
    /// Adds or updates a member, starting a rebalance if needed. The response is sent when the join
    /// phase completes.
    public func joinGroup(
        _ request: JoinGroupRequest, from client: GroupClient, _ caller: Caller, _ now: ClockReading
    ) {
        let join = JoinAttempt(request, client, caller)
        guard !request.groupID.isEmpty else { return refuse(join, .invalidGroupID) }
        guard
            request.sessionTimeoutMs >= settings.minSessionTimeoutMs,
            request.sessionTimeoutMs <= settings.maxSessionTimeoutMs
        else { return refuse(join, .invalidSessionTimeout) }
        switch groups[request.groupID] {
        case .consumer(let group) where !group.isEmpty:
            joinConsumerGroup(group, join.request, from: client, caller, now)
        case .classic(let group): joinClassicGroup(join, group, now)
        case .consumer(let group): joinNewClassicGroup(join, now, former: group)
        case .streams(let group) where group.isEmpty:
            joinNewClassicGroup(join, now, former: group)
        case .streams, .share: refuse(join, .inconsistentGroupProtocol)
        case nil: joinNewClassicGroup(join, now)
        }
    }

    /// Creates a classic group and adds its first member.
    ///
    /// - Parameter former: An empty group of another protocol with the same id, which the new group
    ///   replaces.
    private func joinNewClassicGroup(
        _ join: JoinAttempt, _ now: ClockReading, former: (any CoordinatedGroup)? = nil
    ) {
        guard join.request.memberID.isEmpty else { return refuse(join, .unknownMemberID) }
        if let former { write(former.tombstones()) }
        let group = ClassicGroup(join.request.groupID, stateSinceMs: now.wallMs)
        groups[group.groupID] = .classic(group)
        // Persist the group before its first generation.
        writeWithoutReplay([group.record])
        joinClassicGroup(join, group, now)
    }

    private func joinClassicGroup(_ join: JoinAttempt, _ group: ClassicGroup, _ now: ClockReading) {
        let memberID = join.request.memberID
        guard hasRoom(group, for: memberID) else {
            group.remove(memberID)
            refuse(join, .groupMaxSizeReached, memberID: "")
            return completeJoinIfAllJoined(group, now)
        }
        guard group.supports(join.request.protocolType, join.request.protocols) else {
            return refuse(join, .inconsistentGroupProtocol)
        }
        if memberID.isEmpty {
            joinUnknown(join, group, now)
        } else if group.pendingJoinMembers.contains(memberID) {
            guard join.request.groupInstanceID == nil else { return refuse(join, .invalidRequest) }
            addMember(memberID, join, group, now)
        } else {
            rejoin(join, group, now)
        }
    }

    /// Returns whether the size limit allows the member. During a rebalance, only members that have
    /// rejoined count, because the group may have been larger before.
    private func hasRoom(_ group: ClassicGroup, for memberID: String) -> Bool {
        let limit = Int(settings.maxSize)
        let member = group.members[memberID]
        switch group.state {
        case .empty: return true
        case .preparingRebalance:
            return member?.isAwaitingJoin == true
                || group.members.values.count(where: \.isAwaitingJoin) < limit
        case .completingRebalance, .stable: return member != nil || group.members.count < limit
        }
    }

    // MARK: New members

    private func joinUnknown(_ join: JoinAttempt, _ group: ClassicGroup, _ now: ClockReading) {
        if let instance = join.request.groupInstanceID {
            let memberID = newMemberID(instance)
            if let old = group.staticMembers[instance].flatMap({ group.members[$0] }) {
                replaceStaticMember(old, by: memberID, join, group, now)
            } else {
                addMember(memberID, join, group, now)
            }
        } else if join.version >= 4 {
            // The member must rejoin with this id, so that a lost response does not leave a dead
            // member behind (KIP-394).
            let memberID = newMemberID(join.client.clientID)
            group.pendingJoinMembers.insert(memberID)
            timers.set(
                GroupTimer(kind: .classicSession, group: group.groupID, member: memberID),
                at: now.monotonicMs + Int64(join.request.sessionTimeoutMs))
            refuse(join, .memberIDRequired, memberID: memberID)
        } else {
            addMember(newMemberID(join.client.clientID), join, group, now)
        }
    }

    /// How long a new member, which cannot send heartbeats yet, may wait for its first generation.
    static var newMemberJoinTimeoutMs: Int32 { 5 * 60 * 1000 }

    private func addMember(
        _ memberID: String, _ join: JoinAttempt, _ group: ClassicGroup, _ now: ClockReading
    ) {
        let request = join.request
        let member = ClassicMember(
            memberID: memberID, instanceID: request.groupInstanceID, clientID: join.client.clientID,
            clientHost: join.client.host, rebalanceTimeoutMs: request.rebalanceTimeoutMs,
            sessionTimeoutMs: request.sessionTimeoutMs, protocols: request.protocols)
        member.isNew = true
        member.joinWaiter = join.waiter
        group.initialDelay?.memberAdded = true
        group.add(member, type: request.protocolType)
        scheduleSession(member, of: group, now, timeoutMs: Self.newMemberJoinTimeoutMs)
        rebalanceOrCompleteJoin(group, now)
    }

    /// The maximum size in bytes of a member id's prefix, chosen so that it still fits a protocol
    /// string with a dash and a 36-character UUID appended.
    static var memberIDPrefixBytes: Int { Int(Int16.max) - 37 }

    /// Returns a random member id prefixed with the client id or instance id.
    private func newMemberID(_ name: String) -> String {
        var prefix = name[...]
        while prefix.utf8.count > Self.memberIDPrefixBytes { prefix.removeLast() }
        return "\(prefix)-\(JavaUUID.random(using: &random))"
    }

    // MARK: Known members

    private func rejoin(_ join: JoinAttempt, _ group: ClassicGroup, _ now: ClockReading) {
        let request = join.request
        let rejection = group.rejection(of: request.memberID, instanceID: request.groupInstanceID)
        guard rejection == .none, let member = group.members[request.memberID] else {
            return refuse(join, rejection)
        }
        let isSame = member.offers(request.protocols)
        switch group.state {
        case .completingRebalance where isSame:
            // The response may have been lost, so resend it for the current generation.
            respond(join, group, member)
        case .stable where isSame && !group.isLeader(member.memberID):
            // An unchanged follower gets the current generation and proceeds to SyncGroup. A leader
            // that rejoins triggers a rebalance instead, because it may have seen topic changes.
            respond(join, group, member)
        case .empty, .preparingRebalance, .completingRebalance, .stable:
            group.update(member, request)
            // Fail the member's earlier JoinGroup request, which a client that retries has
            // abandoned.
            respondToJoin(member, error: .rebalanceInProgress)
            member.joinWaiter = join.waiter
            rebalanceOrCompleteJoin(group, now)
        }
    }

    private func respond(_ join: JoinAttempt, _ group: ClassicGroup, _ member: ClassicMember) {
        respondToJoin(
            join.waiter, member.memberID,
            group.joinResponse(for: member.memberID, withMembers: group.isLeader(member.memberID)))
    }

    /// Handles a static member that rejoins without its member id. It gets a new member id, and
    /// keeps its assignment and its position in the join order.
    private func replaceStaticMember(
        _ old: ClassicMember, by memberID: String, _ join: JoinAttempt, _ group: ClassicGroup,
        _ now: ClockReading
    ) {
        let formerLeader = group.leaderID ?? ""
        // Fence any request pending under the old member id: it is from another process with the
        // same instance id.
        respondToJoin(old, error: .fencedInstanceID)
        respondToSync(old, error: .fencedInstanceID)
        let member = group.replace(old, by: memberID)
        scheduleSession(member, of: group, now)
        group.update(member, join.request)
        member.joinWaiter = join.waiter
        switch group.state {
        case .stable where group.selectProtocol().hasSameBytes(as: group.protocolName):
            // No rebalance is needed, because the assignment is unchanged (KIP-814).
            writeWithoutReplay([group.record])
            let skips = join.version >= 9 && group.isLeader(memberID)
            var respond = group.joinResponse(for: memberID, withMembers: skips)
            respond.skipAssignment = skips
            if join.version < 9 { respond.leader = formerLeader }
            member.joinWaiter = nil
            respondToJoin(join.waiter, memberID, respond)
        case .stable: rebalanceOrCompleteJoin(group, now)
        case .completingRebalance:
            // Restart the rebalance, because the leader may already have assigned partitions to the
            // old member id.
            prepareRebalance(group, now)
        case .preparingRebalance, .empty: completeJoinIfAllJoined(group, now)
        }
    }

    // MARK: Responses

    private func refuse(_ join: JoinAttempt, _ error: KafkaError, memberID: String? = nil) {
        let memberID = memberID ?? join.request.memberID
        respondToJoin(
            join.waiter, memberID,
            JoinGroupResponse(errorCode: error.rawValue, memberID: memberID))
    }

    func respondToJoin(
        _ waiter: ClassicMember.JoinWaiter, _ memberID: String, _ response: JoinGroupResponse
    ) {
        let version = waiter.version
        reply(to: waiter.caller, response.fitting(version)) { error in
            JoinGroupResponse(errorCode: error.rawValue, memberID: memberID).fitting(version)
        }
    }

    /// Fails the member's pending JoinGroup request, if it has one.
    func respondToJoin(_ member: ClassicMember, error: KafkaError) {
        guard let waiter = member.joinWaiter else { return }
        member.joinWaiter = nil
        // Omit an id that is no longer known, so that the client requests a new one.
        let memberID = error == .unknownMemberID ? "" : member.memberID
        respondToJoin(
            waiter, memberID, JoinGroupResponse(errorCode: error.rawValue, memberID: memberID))
    }
}

/// A JoinGroup request and its sender.
private struct JoinAttempt {
    var request: JoinGroupRequest
    var client: GroupClient
    var waiter: ClassicMember.JoinWaiter
    var version: Int16 { waiter.version }

    init(_ request: JoinGroupRequest, _ client: GroupClient, _ caller: Caller) {
        self.request = request
        // JoinGroup version 0 has no rebalance timeout, so use the session timeout.
        if client.apiVersion == 0 { self.request.rebalanceTimeoutMs = request.sessionTimeoutMs }
        self.client = client
        waiter = ClassicMember.JoinWaiter(caller: caller, version: client.apiVersion)
    }
}

extension JoinGroupResponse {
    /// Returns the response with a missing protocol name encoded for `version`: empty up to version
    /// 6, null afterward.
    public func fitting(_ version: Int16) -> JoinGroupResponse {
        var response = self
        if version >= 7, protocolName == "" { response.protocolName = nil }
        if version < 7, protocolName == nil { response.protocolName = "" }
        return response
    }
}

extension ClassicGroup {
    /// Returns a member's JoinGroup response for the generation. The leader's also lists the
    /// members.
    func joinResponse(for memberID: String, withMembers: Bool) -> JoinGroupResponse {
        let name = protocolName ?? ""
        return JoinGroupResponse(
            generationID: generation, protocolType: protocolType, protocolName: protocolName,
            leader: leaderID ?? "", memberID: memberID,
            members: withMembers
                ? sortedMembers.map {
                    .init(
                        memberID: $0.memberID, groupInstanceID: $0.instanceID,
                        metadata: $0.metadata(of: name))
                } : [])
    }
}
