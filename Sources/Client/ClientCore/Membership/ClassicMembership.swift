import KafkaProtocol
import KafkaText

/// The classic group protocol, in which a member computes the assignment: JoinGroup, SyncGroup,
/// Heartbeat and LeaveGroup. Member metadata and assignments are opaque bytes here.
extension GroupMember {
    /// A protocol that the member supports, with its metadata for that protocol.
    package struct Offer: Sendable {
        package var name: String
        package var metadata: [UInt8]

        package init(name: String, metadata: [UInt8]) {
            self.name = name
            self.metadata = metadata
        }
    }

    /// A member as listed in the leader's JoinGroup response.
    package struct Peer: Sendable {
        package var memberID: String
        package var instanceID: String?
        package var metadata: [UInt8]
    }

    package struct Generation: Sendable {
        /// The selected protocol, which all members support.
        package var protocolName: String
        /// All members if this member is the leader; otherwise empty.
        package var peers: [Peer]
        /// Whether the group keeps its assignment, as when a static leader rejoins (KIP-814). The
        /// leader then skips assignment but continues to watch the metadata.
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

    /// Handles a JoinGroup response. Returns the new generation, or `nil` if the member must join
    /// again.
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
                throw .malformedResponse(
                    "the JoinGroup response selected the protocol '\(name)', which this member "
                        + "did not offer")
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
    /// - Parameter shares: the assignment of each member, if this member is the leader.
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

    /// Handles a SyncGroup response. Returns this member's assignment, or `nil` for a stale
    /// response.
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

    /// Sends a heartbeat if one is due.
    ///
    /// - Parameter isRevoking: whether the member is still revoking its partitions. A member that
    ///   rejoins afterwards must keep its session until then.
    /// - Throws: `unsupportedRequest`.
    package mutating func sendHeartbeat(
        _ network: inout Network<Tag>, _ now: ClientInstant, isRevoking: Bool = false
    ) throws(ClientError) {
        guard isStable || isRevoking, !isHeartbeatInFlight, let due = nextHeartbeat, due <= now,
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

    /// Leaves the group, even while joining, because the group would otherwise wait for the
    /// departed member. A static member does not send LeaveGroup.
    package mutating func leave(_ network: inout Network<Tag>, _ now: ClientInstant) {
        if case .leaving = state { return }
        guard mayBeKnown, settings.instanceID == nil, isMember || coordinator.broker != nil
        else { return step(out: .left) }
        // Without a member id, wait for the first JoinGroup response to provide one.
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

    /// Returns the connection for LeaveGroup. On the coordinator connection it would wait behind a
    /// pending JoinGroup or SyncGroup, so the regular broker connection is used then.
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

    /// Updates the membership after an error, and returns the resulting `Failure`.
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
