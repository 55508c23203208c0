import KafkaProtocol
import KafkaReplication
import KafkaWire
import MetadataQuorum

/// Measures how long the other voters take to store the metadata that this node sends them (ADR
/// 72). The time that their requests wait for the controller thread does not count. All times are
/// monotonic ms.
struct VoterDelays {
    private struct Voter {
        var offset: Int64
        /// The fetch that awaits its response, and when the last response was sent.
        var ticket: QuorumTicket
        var respondedAt: Int64?
        /// The last delay between a response with records and the next fetch, and when it ended.
        var last: (ms: Int64, at: Int64)?
    }

    private var voters: [Int32: Voter] = [:]

    /// Records a fetch that an event loop received at `receivedMs`.
    mutating func fetched(
        _ request: FetchRequest, _ ticket: QuorumTicket, among members: VoterSet, receivedMs: Int64
    ) {
        let id = max(request.replicaState.replicaID, request.replicaID)
        guard members[BrokerID(id)] != nil,
            let offset = request.topics.first?.partitions.first?.fetchOffset
        else { return }
        var next = Voter(offset: offset, ticket: ticket, last: voters[id]?.last)
        if let known = voters[id], let sent = known.respondedAt, offset > known.offset {
            next.last = (max(0, receivedMs - sent), receivedMs)
        }
        voters[id] = next
    }

    /// Records the response to any request of the quorum.
    mutating func responded(to ticket: QuorumTicket, now: () -> Int64) {
        guard let id = voters.first(where: { $0.value.ticket == ticket })?.key else { return }
        voters[id]?.respondedAt = now()
    }

    /// Returns the delay within which a majority of `members` has stored records without this
    /// node, by measurements since `start`; `nil` if there are too few.
    func majorityMs(of members: VoterSet, since start: Int64) -> Int64? {
        let recent = members.ids.compactMap { voters[$0.rawValue]?.last }.filter { $0.at >= start }
        return recent.map(\.ms).sorted().dropFirst(members.count / 2).first
    }
}
