import KafkaProtocol
import KafkaText
import KafkaWire

/// A member of a classic group.
final class ClassicMember {
    /// A protocol that the member supports, with the member's metadata for it.
    typealias OfferedProtocol = JoinGroupRequest.JoinGroupRequestProtocol

    /// A JoinGroup request that awaits its response.
    struct JoinWaiter {
        var caller: Caller
        var version: Int16
    }

    let memberID: String
    /// Set for a static member (KIP-345).
    let instanceID: String?
    let clientID: String
    let clientHost: String
    /// The member's position in join order, which is also the order of responses.
    var number: UInt64 = 0
    var rebalanceTimeoutMs: Int32
    var sessionTimeoutMs: Int32
    /// The protocols (for consumers, assignors) that the member supports, in order of preference.
    var protocols: [OfferedProtocol]
    var assignment: [UInt8]
    var joinWaiter: JoinWaiter?
    var syncWaiter: Caller?
    /// Whether the member is waiting for its first generation. Its session can then expire while it
    /// waits, because it has no member id to send heartbeats with.
    var isNew = false

    init(
        memberID: String, instanceID: String?, clientID: String, clientHost: String,
        rebalanceTimeoutMs: Int32, sessionTimeoutMs: Int32, protocols: [OfferedProtocol],
        assignment: [UInt8] = []
    ) {
        self.memberID = memberID
        self.instanceID = instanceID
        self.clientID = clientID
        self.clientHost = clientHost
        self.rebalanceTimeoutMs = rebalanceTimeoutMs
        self.sessionTimeoutMs = sessionTimeoutMs
        self.protocols = protocols
        self.assignment = assignment
    }

    /// Creates the static member that replaces `old`, with no pending requests.
    convenience init(replacing old: ClassicMember, memberID: String) {
        self.init(
            memberID: memberID, instanceID: old.instanceID, clientID: old.clientID,
            clientHost: old.clientHost, rebalanceTimeoutMs: old.rebalanceTimeoutMs,
            sessionTimeoutMs: old.sessionTimeoutMs, protocols: old.protocols,
            assignment: old.assignment)
    }

    var isAwaitingJoin: Bool { joinWaiter != nil }

    /// Whether the member is exempt from heartbeats because it awaits a response from the
    /// coordinator.
    var isExemptFromHeartbeats: Bool { !isNew && (joinWaiter != nil || syncWaiter != nil) }

    /// The distinct names of the member's protocols.
    var protocolNames: UTF8Set { UTF8Set(protocols.map(\.name)) }

    /// Returns the member's metadata for a protocol.
    func metadata(of name: String) -> [UInt8] {
        protocols.first { $0.name.hasSameBytes(as: name) }?.metadata ?? []
    }

    /// Returns whether the member has exactly these protocols and metadata.
    func offers(_ other: [OfferedProtocol]) -> Bool {
        protocols.count == other.count
            && zip(protocols, other).allSatisfy {
                $0.name.hasSameBytes(as: $1.name) && $0.metadata == $1.metadata
            }
    }

    /// Returns the member's preferred protocol among `candidates`.
    func vote(_ candidates: UTF8Set) -> String? {
        protocols.first { candidates.contains($0.name) }?.name
    }
}
