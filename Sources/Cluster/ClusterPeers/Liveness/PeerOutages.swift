import KafkaWire

/// The result of using a connection to another node.
public struct PeerContact: Sendable {
    /// The node expected at the endpoint; negative if any node will do.
    public let node: BrokerID
    public let endpoint: PeerEndpoint
    let lane: PeerLane
    /// Why the connection is unusable; `nil` if it has delivered a response.
    public let failure: String?
    let nowMs: Int64
}

/// Decides which failures of a node's outgoing connections are worth a line in its log: those that
/// last, once a minute for each address, and sooner if the cause changes.
public struct PeerOutages: Sendable {
    /// What to tell the operator.
    public enum Notice: Equatable, Sendable {
        case failing(forMs: Int64)
        case recovered
    }

    private struct Outage {
        /// When each lane that still fails first did so, in monotonic ms.
        var sinceMs: [PeerLane: Int64] = [:]
        var lastFailureMs: Int64
        var reported: (reason: String, atMs: Int64)?
    }

    /// How long connections must fail before that is reported. A restart takes less.
    static let toleratedMs: Int64 = 3000
    /// The time between two reports with the same cause, and between two with different ones.
    static let repeatMs: Int64 = 60_000
    static let newCauseMs: Int64 = 5000
    /// An address without a failure for so long is no longer in use, and is forgotten.
    static let forgetMs: Int64 = 60_000

    private var outages: [PeerEndpoint: Outage] = [:]
    private var nextSweepMs = Int64.min

    public init() {}

    /// Records a contact, and returns the notice that it causes, if any.
    public mutating func record(_ contact: PeerContact) -> Notice? {
        let now = contact.nowMs
        if now >= nextSweepMs {
            outages = outages.filter { now - $0.value.lastFailureMs < Self.forgetMs }
            nextSweepMs = now + Self.toleratedMs
        }
        guard let reason = contact.failure else { return recordResponse(contact) }
        var outage = outages[contact.endpoint] ?? Outage(lastFailureMs: now)
        defer { outages[contact.endpoint] = outage }
        let since = outage.sinceMs[contact.lane] ?? now
        outage.sinceMs[contact.lane] = since
        outage.lastFailureMs = now
        guard now - since >= Self.toleratedMs else { return nil }
        if let last = outage.reported,
            now - last.atMs < (last.reason == reason ? Self.repeatMs : Self.newCauseMs)
        {
            return nil
        }
        outage.reported = (reason, now)
        return .failing(forMs: now - since)
    }

    /// A lane that was not failing proves nothing about the others: a broker's listener, for
    /// example, responds to a voter's fetches but not to its votes.
    private mutating func recordResponse(_ contact: PeerContact) -> Notice? {
        guard outages[contact.endpoint]?.sinceMs[contact.lane] != nil else { return nil }
        return outages.removeValue(forKey: contact.endpoint)?.reported == nil ? nil : .recovered
    }
}
