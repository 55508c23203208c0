package import KafkaProtocol
import KafkaWire

/// The heartbeat request of a group with server-side assignment: a consumer group (KIP-848) or a
/// streams group (KIP-1071). The member's owner sets all other fields.
package protocol GroupHeartbeat: KafkaRequest where Response: GroupHeartbeatResponse {
    var groupID: String { get set }
    var memberID: String { get set }
    /// 0 to join, -1 to leave, or -2 to leave temporarily as a static member.
    var memberEpoch: Int32 { get set }
    var instanceID: String? { get set }
    var rebalanceTimeoutMs: Int32 { get set }
}

package protocol GroupHeartbeatResponse {
    var errorCode: Int16 { get }
    var errorMessage: String? { get }
    var memberEpoch: Int32 { get }
    var heartbeatIntervalMs: Int32 { get }
}

extension ConsumerGroupHeartbeatRequest: GroupHeartbeat {}
extension ConsumerGroupHeartbeatResponse: GroupHeartbeatResponse {}

/// The group protocols with server-side assignment, which use only heartbeats.
extension GroupMember {
    /// Whether the next heartbeat must include all fields: when joining, after a subscription
    /// change, and after a heartbeat that may have been lost. Fields that only a joining member may
    /// send, such as a Streams topology, must be set only while `isMember` is false.
    package var sendsEverything: Bool { epoch < 0 || mustRejoin }

    /// Returns whether to send a heartbeat now.
    ///
    /// - Parameter hasChanged: whether there is a change that must be reported to the coordinator
    ///   immediately.
    package func isHeartbeatDue(_ now: ClientInstant, hasChanged: Bool = false) -> Bool {
        guard !isHeartbeatInFlight, isDue(now) else { return false }
        return sendsEverything || hasChanged || nextHeartbeat.map { $0 <= now } ?? true
    }

    /// Fills in the `GroupHeartbeat` fields of `request` and sends it.
    package mutating func sendHeartbeat<Request: GroupHeartbeat>(
        _ request: Request, version: Int16, at node: NodeKey, _ network: inout Network<Tag>,
        _ now: ClientInstant
    ) {
        var request = signed(request, epoch: max(0, epoch), &network)
        if sendsEverything {
            request.rebalanceTimeoutMs = settings.rebalanceTimeout.wholeMilliseconds
        }
        isHeartbeatInFlight = true
        mustRejoin = false
        nextHeartbeat = now + heartbeatInterval
        network.send(request, version: version, to: node, tag(.heartbeat), now: now)
    }

    private mutating func signed<Request: GroupHeartbeat>(
        _ request: Request, epoch: Int32, _ network: inout Network<Tag>
    ) -> Request {
        // The member generates its own id and keeps it for its lifetime.
        if memberID.isEmpty { memberID = KafkaUUID.random(using: &network.random).description }
        var request = request
        request.groupID = settings.groupID
        request.memberID = memberID
        request.memberEpoch = epoch
        request.instanceID = settings.instanceID
        return request
    }

    /// Handles a heartbeat response, and returns it so that the consumer or Streams client can
    /// apply the assignment in it.
    package mutating func takeHeartbeat<Request: GroupHeartbeat>(
        of _: Request.Type, _ completion: Completion<Tag>, _ network: inout Network<Tag>,
        _ now: ClientInstant
    ) throws(Failure) -> Request.Response {
        isHeartbeatInFlight = false
        do throws(ClientError) {
            let answer = try network.answer(completion, Request.self, now)
            try ClientError.check(answer.errorCode, answer.errorMessage)
            guard !hasEnded else { return answer }
            failures = 0
            if case .leaving = state {} else { state = .stable }
            epoch = answer.memberEpoch
            if answer.heartbeatIntervalMs > 0 {
                heartbeatInterval = .milliseconds(Int64(answer.heartbeatIntervalMs))
                nextHeartbeat = now + heartbeatInterval
            }
            return answer
        } catch {
            guard !hasEnded else { throw .retrying(nil) }
            throw handleHeartbeatError(error, &network, now)
        }
    }

    /// Brings the next heartbeat forward to `moment`, when the coordinator is expected to have an
    /// update soon.
    package mutating func sendHeartbeat(by moment: ClientInstant) {
        nextHeartbeat = earlier(nextHeartbeat, moment)
    }

    private mutating func handleHeartbeatError(
        _ error: ClientError, _ network: inout Network<Tag>, _ now: ClientInstant
    ) -> Failure {
        // The heartbeat or its response may have been lost. A full heartbeat makes the coordinator
        // resend the assignment.
        mustRejoin = true
        if losesCoordinator(error) {
            backOff(&network, now)
            return .retrying(nil)
        }
        switch error.kafkaError {
        case .fencedMemberEpoch, .unknownMemberID: return .evicted
        case .unreleasedInstanceID:
            backOff(&network, now)
            // The other member may have crashed, in which case it is evicted eventually.
            let message =
                "another member is using group.instance.id \(settings.instanceID ?? ""); this "
                + "member keeps trying to join"
            return .retrying(.broker(.unreleasedInstanceID, message: message))
        case .fencedInstanceID: return .fatal(.fencedMember)
        default:
            guard error.isRetriable else { return .fatal(error) }
            backOff(&network, now)
            return .retrying(nil)
        }
    }

    /// Leaves the group with a final heartbeat. A static member marks its departure as temporary.
    package mutating func leave<Request: GroupHeartbeat>(
        with request: Request, _ network: inout Network<Tag>, _ now: ClientInstant
    ) {
        if case .leaving = state { return }
        guard mayBeKnown else { return step(out: .left) }
        // Wait for the in-flight heartbeat's response to learn whether the member has joined.
        guard isMember else { return }
        guard let node = readyCoordinator(&network, now) else { return }
        guard let version = network.version(of: Request.apiKey, node) else {
            return step(out: .left)
        }
        let last = signed(request, epoch: settings.instanceID == nil ? -1 : -2, &network)
        state = .leaving
        network.send(last, version: version, to: node, tag(.leave), now: now)
    }
}
