import KafkaProtocol
import KafkaText

/// Groups in which a member assigns: JoinGroup, SyncGroup, Heartbeat, LeaveGroup. What members tell
/// each other is bytes here.
extension GroupMember {
    /// A protocol that the member can take part in, with what it tells the others for it.
    package struct Offer: Sendable {
        package var name: String
        package var metadata: [UInt8]

        package init(name: String, metadata: [UInt8]) {
            self.name = name
            self.metadata = metadata
        }
    }

    /// What the leader hears of a member.
    package struct Peer: Sendable {
        package var memberID: String
        package var instanceID: String?
        package var metadata: [UInt8]
    }

    package struct Generation: Sendable {
        /// The offer that all members have made.
        package var protocolName: String
        /// All members, for their leader; nobody for others.
        package var peers: [Peer]
        /// Whether the group keeps the assignment that it has, as when a static member comes back
        /// that leads (KIP-814): the leader assigns nothing, and goes on watching.
        package var keepsAssignment: Bool
    }

    private var protocolType: String {
        if case .classic(let type) = settings.kind { type } else { "" }
    }

    /// Sends JoinGroup.
    ///
    /// - Parameter offers: in order of preference.
    /// - Throws: `unsupportedRequest`.
    package mutating func join(
        _ offers: [Offer], at node: NodeKey, _ network: inout Network<Tag>, _ now: ClientInstant
    ) throws(ClientError) {
        let version = try network.servedVersion(of: .joinGroup, node)
        var request = JoinGroupRequest(
            groupID: settings.groupID, sessionTimeoutMs: settings.sessionTimeout.wholeMilliseconds,
            memberID: memberID, protocolType: protocolType)
        if version >= 1 {
            request.rebalanceTimeoutMs = settings.rebalanceTimeout.wholeMilliseconds
        }
        if version >= 5 { request.groupInstanceID = settings.instanceID }
        request.protocols = offers.map { .init(name: $0.name, metadata: $0.metadata) }
        state = .joining(offers.map(\.name))
        mustRejoin = false
        network.send(
            request, version: version, to: node, tag(.join), timeout: settings.rebalanceTimeout,
            now: now)
    }

    /// The generation that begins; `nil` when the member has to join once more.
    mutating func takeJoin(
        _ completion: Completion<Tag>, _ network: inout Network<Tag>, _ now: ClientInstant
    ) throws(Failure) -> Generation? {
        guard case .joining(let offers) = state else { return nil }
        do throws(ClientError) {
            let answer = try network.answer(completion, JoinGroupRequest.self, now)
            if KafkaError(code: answer.errorCode) == .memberIDRequired {
                memberID = answer.memberID
                state = .out
                return nil
            }
            try ClientError.check(answer.errorCode)
            let name = answer.protocolName ?? ""
            guard offers.contains(name) else {
                throw .malformedResponse("JoinGroup chose '\(name)'")
            }
            memberID = answer.memberID
            epoch = answer.generationID
            failures = 0
            let leads = answer.leader.hasSameBytes(as: answer.memberID)
            let generation = Generation(
                protocolName: name,
                peers: leads
                    ? answer.members.map {
                        Peer(
                            memberID: $0.memberID, instanceID: $0.groupInstanceID,
                            metadata: $0.metadata)
                    } : [], keepsAssignment: answer.skipAssignment)
            state = .assigning(generation)
            return generation
        } catch {
            state = .out
            throw refused(error, &network, now)
        }
    }

    /// Sends SyncGroup.
    ///
    /// - Parameter shares: what each member gets, from the leader.
    /// - Throws: `unsupportedRequest`.
    package mutating func assign(
        _ shares: [(memberID: String, assignment: [UInt8])], at node: NodeKey,
        _ network: inout Network<Tag>, _ now: ClientInstant
    ) throws(ClientError) {
        guard case .assigning(let generation) = state else { return }
        let version = try network.servedVersion(of: .syncGroup, node)
        var request = SyncGroupRequest(
            groupID: settings.groupID, generationID: epoch, memberID: memberID,
            assignments: shares.map { .init(memberID: $0.memberID, assignment: $0.assignment) })
        if version >= 3 { request.groupInstanceID = settings.instanceID }
        if version >= 5 {
            request.protocolType = protocolType
            request.protocolName = generation.protocolName
        }
        state = .syncing
        network.send(
            request, version: version, to: node, tag(.sync), timeout: settings.rebalanceTimeout,
            now: now)
    }

    /// What the leader has given this member; `nil` for an answer that nobody waits for.
    mutating func takeSync(
        _ completion: Completion<Tag>, _ network: inout Network<Tag>, _ now: ClientInstant
    ) throws(Failure) -> [UInt8]? {
        guard case .syncing = state else { return nil }
        do throws(ClientError) {
            let answer = try network.answer(completion, SyncGroupRequest.self, now)
            try ClientError.check(answer.errorCode)
            state = .stable
            nextHeartbeat = now + heartbeatInterval
            return answer.assignment
        } catch {
            state = .out
            throw refused(error, &network, now)
        }
    }

    /// Sends a heartbeat when it is time.
    ///
    /// - Throws: `unsupportedRequest`.
    package mutating func sendHeartbeat(
        _ network: inout Network<Tag>, _ now: ClientInstant
    ) throws(ClientError) {
        guard isStable, !isHeartbeatInFlight, let due = nextHeartbeat, due <= now,
            let node = readyCoordinator(&network, now)
        else { return }
        let version = try network.servedVersion(of: .heartbeat, node)
        var request = HeartbeatRequest(
            groupID: settings.groupID, generationID: epoch, memberID: memberID)
        if version >= 3 { request.groupInstanceID = settings.instanceID }
        isHeartbeatInFlight = true
        nextHeartbeat = now + heartbeatInterval
        network.send(request, version: version, to: node, tag(.heartbeat), now: now)
    }

    mutating func takeHeartbeat(
        _ completion: Completion<Tag>, _ network: inout Network<Tag>, _ now: ClientInstant
    ) throws(Failure) {
        isHeartbeatInFlight = false
        do throws(ClientError) {
            let answer = try network.answer(completion, HeartbeatRequest.self, now)
            try ClientError.check(answer.errorCode)
        } catch {
            guard isStable else { return }
            throw refused(error, &network, now)
        }
    }

    /// Leaves the group, also while joining: the group would wait for a member that is gone. A
    /// static member stays away without leaving.
    package mutating func leave(_ network: inout Network<Tag>, _ now: ClientInstant) {
        if case .leaving = state { return }
        guard mayBeKnown, settings.instanceID == nil, isMember || coordinator.broker != nil
        else { return step(out: .left) }
        // The answer to the first JoinGroup brings the id.
        guard !memberID.isEmpty, let node = nodeToLeave(&network, now) else { return }
        guard let version = network.version(of: .leaveGroup, node) else {
            return step(out: .left)
        }
        var request = LeaveGroupRequest(groupID: settings.groupID)
        if version >= 3 {
            request.members = [.init(memberID: memberID)]
        } else {
            request.memberID = memberID
        }
        state = .leaving
        network.send(request, version: version, to: node, tag(.leave), now: now)
    }

    /// Requests wait behind JoinGroup and SyncGroup on the coordinator's own connection.
    private mutating func nodeToLeave(
        _ network: inout Network<Tag>, _ now: ClientInstant
    ) -> NodeKey? {
        switch state {
        case .joining, .syncing:
            guard let broker = coordinator.broker else { break }
            return network.isReady(.broker(broker), now: now) ? .broker(broker) : nil
        default: break
        }
        return readyCoordinator(&network, now)
    }

    /// What a refusal means for the membership.
    private mutating func refused(
        _ error: ClientError, _ network: inout Network<Tag>, _ now: ClientInstant
    ) -> Failure {
        if losesCoordinator(error) {
            backOff(&network, now)
            return .retrying(nil)
        }
        switch error.kafkaError {
        case .rebalanceInProgress:
            mustRejoin = true
            return .retrying(nil)
        case .unknownMemberID:
            memberID = ""
            return .evicted
        case .illegalGeneration: return .evicted
        case .fencedInstanceID: return .fatal(.fencedMember)
        default:
            guard error.isRetriable else { return .fatal(error) }
            backOff(&network, now)
            return .retrying(nil)
        }
    }
}
