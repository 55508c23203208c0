import KafkaWire
import LogStorage
import Testing

@testable import MetadataQuorum

/// Tests the rules that hold even if a role or a request handler fails to check them.
@Suite struct ElectionStateTests {
    private let disk = MemoryFileSystem()
    private let controls = ControlHistory(staticVoters: VoterSet())
    private let endpoint = QuorumEndpoint(host: "leader", port: 9093)
    private let epoch = LeaderEpoch(5)

    private func votedForOne() throws -> ElectionState {
        try disk.createDirectory("/meta")
        var election = try ElectionState(in: "/meta", disk)
        try election.vote(for: MemberKey(BrokerID(1)), in: epoch, controls)
        return election
    }

    private func expectRejected(
        _ election: ElectionState, _ change: (inout ElectionState) throws -> Void
    ) throws {
        var changed = election
        #expect(throws: QuorumError.self) { try change(&changed) }
        #expect(changed.stored == election.stored)
        #expect(try ElectionState(in: "/meta", disk).stored == election.stored)
    }

    @Test func rejectsAnOlderEpoch() throws {
        try expectRejected(votedForOne()) { try $0.detach(in: LeaderEpoch(4), controls) }
    }

    @Test func votesOnceInEachEpoch() throws {
        var election = try votedForOne()
        let other = MemberKey(BrokerID(2))
        try election.detach(in: epoch, controls)
        try expectRejected(election) { try $0.vote(for: other, in: epoch, controls) }
        try expectRejected(election) { try $0.lead(as: other.id, at: nil, controls) }
        try election.vote(for: other, in: LeaderEpoch(6), controls)
        #expect(try ElectionState(in: "/meta", disk).stored.voted == other)
    }

    @Test func acceptsOneLeaderInEachEpoch() throws {
        var election = try votedForOne()
        try election.follow(BrokerID(2), at: endpoint, in: epoch, controls)
        try election.detach(in: epoch, controls)
        try expectRejected(election) {
            try $0.follow(BrokerID(3), at: endpoint, in: epoch, controls)
        }
        try election.follow(BrokerID(3), at: endpoint, in: LeaderEpoch(6), controls)
        #expect(election.stored.leader == BrokerID(3) && election.stored.voted == nil)
    }
}
