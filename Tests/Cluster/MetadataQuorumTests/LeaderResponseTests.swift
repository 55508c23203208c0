import KafkaProtocol
import KafkaWire
import LogStorage
import Testing

@testable import MetadataQuorum

/// One member of a quorum of three. The test responds on behalf of the others.
private final class IsolatedMember {
    static let directory = "/meta"
    static let logPath = "/meta/__cluster_metadata-0"
    /// The epoch that node 1 leads.
    static let epoch = LeaderEpoch(3)

    let disk = MemoryFileSystem()
    let member: QuorumReplica
    private(set) var now = ClockReading(wallMs: 5, monotonicMs: 0)
    private(set) var reports: [String] = []
    private(set) var failure: String?
    private(set) var installed: [SnapshotID] = []
    private var sent: [QuorumRequest] = []

    static func key(_ id: Int32) -> MemberKey {
        MemberKey(BrokerID(id), KafkaUUID(high: 7, low: UInt64(id)))
    }
    static func endpoint(_ id: Int32) -> QuorumEndpoint {
        QuorumEndpoint(host: "n\(id)", port: 9093)
    }
    static func listeners(_ id: Int32) -> [QuorumListener] {
        [QuorumListener(name: "CONTROLLER", endpoint: endpoint(id))]
    }
    static let voters = VoterSet(
        (Int32(1)...3).map { Voter(key: key($0), listeners: listeners($0)) })

    /// Starts member 2, which knows no leader.
    init() throws {
        try disk.createDirectory(Self.logPath)
        let first = SnapshotContents(
            kraftVersion: KRaftVersionRecord(kRaftVersion: 1), voters: Self.voters.record)
        let name = SnapshotID(endOffset: .zero, epoch: LeaderEpoch(0)).fileName
        try disk.replaceFile(
            "\(Self.logPath)/\(name)",
            with: try first.encoded(epoch: LeaderEpoch(0), now: 0) { _ in 0 })
        member = try QuorumReplica(
            logDirectory: Self.directory, nodeID: BrokerID(2),
            directoryID: Self.key(2).directoryID, clusterID: "c",
            settings: QuorumSettings(
                bootstrap: [1, 3].map(Self.endpoint), listeners: Self.listeners(2),
                listenerName: "CONTROLLER", mayVote: true),
            fileSystem: disk, random: SplitMix64(seed: 1), now: now)
        try member.start(now: now)
        drain()
    }

    /// Makes it a follower of node 1.
    func follow() {
        sent = []
        let partition = BeginQuorumEpochRequest.PartitionData(
            partitionIndex: 0, voterDirectoryID: Self.key(2).directoryID, leaderID: 1,
            leaderEpoch: Self.epoch.rawValue)
        let request = BeginQuorumEpochRequest(
            clusterID: "c", voterID: 2,
            topics: [.init(topicName: "__cluster_metadata", partitions: [partition])],
            leaderEndpoints: [.init(name: "CONTROLLER", host: "n1", port: 9093)])
        member.receive(
            .beginQuorumEpoch(request), version: 1, ticket: QuorumTicket(1), now: now)
        drain()
    }

    private func drain() {
        for effect in member.takeEffects() {
            switch effect {
            case .send(let request): sent.append(request)
            case .report(.refuses(let text)): reports.append(text)
            case .report(let report): reports.append("\(report)")
            case .failed(let reason): failure = reason
            case .installed(let id, _): installed.append(id)
            default: break
            }
        }
    }

    /// Advances time until a request of the given API is sent, and returns it. Fetches to nodes
    /// other than node 1, which are tried during its backoff, fail.
    func next(_ key: APIKey) throws -> QuorumRequest {
        for _ in 0..<100 {
            while let index = sent.firstIndex(where: {
                $0.lane == .fetch && $0.endpoint != Self.endpoint(1)
            }) { answer(sent.remove(at: index), .failed("refused")) }
            if let index = sent.firstIndex(where: { $0.apiKey == key }) {
                return sent.remove(at: index)
            }
            let due = member.nextDeadline ?? now.monotonicMs + 20
            now.monotonicNs = max(now.monotonicMs + 1, due) * 1_000_000
            member.tick(now: now)
            drain()
        }
        struct NothingSent: Error { var state: String }
        throw NothingSent(
            state: "\(member.role) at \(now.monotonicMs) with \(sent.map(\.apiKey)): \(reports)")
    }

    func answer(_ request: QuorumRequest, _ outcome: QuorumOutcome) {
        member.answered(request.id, outcome, now: now)
        drain()
    }

    func answer(_ request: QuorumRequest, _ response: any KafkaResponse) throws {
        let version = request.versions.upperBound
        answer(request, .answered(version: version, body: try response.encoded(version: version)))
    }

    /// Responds to the next Fetch request.
    func respondToFetch(_ change: (inout FetchResponse.PartitionData) -> Void) throws {
        var data = FetchResponse.PartitionData()
        data.currentLeader = .init(leaderID: 1, leaderEpoch: Self.epoch.rawValue)
        data.records = .bytes([])
        change(&data)
        var response = FetchResponse()
        response.responses = [.init(topicID: .metadataTopic, partitions: [data])]
        try answer(try next(.fetch), response)
    }

    /// Responds to the next FetchSnapshot request.
    func respondToSnapshotFetch(
        _ id: SnapshotID, _ change: (inout FetchSnapshotResponse.PartitionSnapshot) -> Void
    ) throws {
        var chunk = FetchSnapshotResponse.PartitionSnapshot()
        chunk.currentLeader = .init(leaderID: 1, leaderEpoch: Self.epoch.rawValue)
        chunk.snapshotID = .init(endOffset: id.endOffset.rawValue, epoch: id.epoch.rawValue)
        chunk.unalignedRecords = .bytes([])
        change(&chunk)
        let response = FetchSnapshotResponse(
            topics: [.init(name: "__cluster_metadata", partitions: [chunk])])
        try answer(try next(.fetchSnapshot), response)
    }

    /// A batch with one topic.
    static func batch(at offset: Int64, epoch: LeaderEpoch = epoch) throws -> [UInt8] {
        let record = MetadataRecord.topicRecord(
            TopicRecord(name: "t\(offset)", topicID: KafkaUUID(high: 9, low: 9)))
        return try MetadataBatch.data([record], at: Offset(offset), epoch: epoch, now: 5) { _ in 0 }
    }

    var parts: [String] {
        get throws { try disk.list(Self.logPath).filter { $0.hasSuffix(".part") } }
    }
}

/// Tests that a follower rejects invalid data from its leader, which may be another implementation
/// or faulty.
@Suite struct LeaderResponseTests {
    private let member: IsolatedMember

    init() throws {
        member = try IsolatedMember()
        member.follow()
        let first = try IsolatedMember.batch(at: 0)
        try member.respondToFetch {
            $0.records = .bytes(first)
            $0.highWatermark = 1
        }
        try #require(member.member.highWatermark == Offset(1))
    }

    private func acceptsNextBatch() throws -> Bool {
        let end = member.member.endOffset
        let next = try IsolatedMember.batch(at: end.rawValue)
        try member.respondToFetch { $0.records = .bytes(next) }
        return member.member.endOffset == end + 1 && member.failure == nil
    }

    @Test func rejectsCorruptOrNoncontiguousRecords() throws {
        var damaged = try IsolatedMember.batch(at: 1)
        damaged[damaged.count - 1] ^= 1
        let wrong = [
            (damaged, "fetched from the quorum leader"),
            (try IsolatedMember.batch(at: 5), "local log end offset"),
            (try IsolatedMember.batch(at: 0), "local log end offset"),
            (try IsolatedMember.batch(at: 1, epoch: LeaderEpoch(2)), "local log end offset"),
            (try IsolatedMember.batch(at: 1, epoch: LeaderEpoch(4)), "local log end offset"),
        ]
        for (records, report) in wrong {
            try member.respondToFetch { $0.records = .bytes(records) }
            #expect(member.reports.last?.contains(report) == true)
            #expect(member.member.endOffset == Offset(1))
        }
        #expect(member.reports.count == wrong.count)
        #expect(try acceptsNextBatch())
    }

    @Test func ignoresErrorsAndStaleSnapshots() throws {
        let responses: [(inout FetchResponse.PartitionData) -> Void] = [
            { $0.errorCode = KafkaError.kafkaStorageError.rawValue },
            { $0.errorCode = KafkaError.invalidRequest.rawValue },
            { $0.snapshotID = .init(endOffset: 1, epoch: 3) },
            { $0.snapshotID = .init(endOffset: 7, epoch: -1) },
            { $0.divergingEpoch = .init(epoch: 3, endOffset: 9) },
        ]
        for change in responses {
            try member.respondToFetch(change)
            #expect(member.member.endOffset == Offset(1) && member.failure == nil)
        }
        #expect(
            member.reports == ["Another controller rejected a quorum request with INVALID_REQUEST"])
        let request = try member.next(.fetch)
        let version = request.versions.upperBound
        member.answer(request, .answered(version: version, body: [1, 2, 3]))
        #expect(member.reports.last?.hasPrefix("Cannot decode a response from node 1: ") == true)
        #expect(try member.parts.isEmpty)
        #expect(try acceptsNextBatch())
    }

    /// Only a leader of another cluster, or one elected without a majority, would request this.
    @Test func neverTruncatesCommittedRecords() throws {
        try member.respondToFetch { $0.divergingEpoch = .init(epoch: 2, endOffset: 0) }
        #expect(member.failure?.contains("below the high watermark 1") == true)
        #expect(member.member.endOffset == Offset(1))
        #expect(member.member.nextDeadline == nil)
    }

    // MARK: Snapshots

    private let id = SnapshotID(endOffset: Offset(10), epoch: IsolatedMember.epoch)

    private func begin() throws {
        try member.respondToFetch { [id] in
            $0.snapshotID = .init(
                endOffset: id.endOffset.rawValue, epoch: id.epoch.rawValue)
        }
        #expect(try member.parts.count == 1)
    }

    private func contents() throws -> [UInt8] {
        let record = MetadataRecord.topicRecord(
            TopicRecord(name: "t", topicID: KafkaUUID(high: 9, low: 9)))
        return try SnapshotContents(
            kraftVersion: KRaftVersionRecord(kRaftVersion: 1), voters: IsolatedMember.voters.record,
            records: [record]
        ).encoded(epoch: id.epoch, now: 5) { _ in 0 }
    }

    @Test func discardsInvalidSnapshot() throws {
        let bytes = try contents()
        var damaged = bytes
        damaged[bytes.count / 2] ^= 1
        let pieces: [(inout FetchSnapshotResponse.PartitionSnapshot) -> Void] = [
            // The leader has a newer snapshot by now.
            { $0.errorCode = KafkaError.snapshotNotFound.rawValue },
            { $0.errorCode = KafkaError.kafkaStorageError.rawValue },
            {
                $0.size = Int64(bytes.count)
                $0.position = 4
                $0.unalignedRecords = .bytes(bytes)
            },
            {
                $0.size = Int64(bytes.count) - 1
                $0.unalignedRecords = .bytes(bytes)
            },
            { $0.size = Int64(bytes.count) },
            {
                $0.size = Int64(bytes.count)
                $0.snapshotID = .init(endOffset: 11, epoch: 3)
                $0.unalignedRecords = .bytes(bytes)
            },
            {
                $0.size = Int64(bytes.count)
                $0.unalignedRecords = .bytes(damaged)
            },
        ]
        for chunk in pieces {
            try begin()
            try member.respondToSnapshotFetch(id, chunk)
            #expect(try member.parts.isEmpty)
            #expect(member.installed.isEmpty && member.member.endOffset == Offset(1))
        }
        #expect(
            member.reports.last?.hasPrefix(
                "The snapshot fetched from the quorum leader is corrupt: ") == true)
        try begin()
        try member.respondToSnapshotFetch(id) {
            $0.size = Int64(bytes.count)
            $0.unalignedRecords = .bytes(bytes)
        }
        #expect(member.installed == [id])
        #expect(member.member.endOffset == Offset(10) && member.failure == nil)
        #expect(try acceptsNextBatch())
    }
}

/// A member that does not support pre-votes gets a regular vote request (KIP-996).
@Suite struct PreVoteTests {
    @Test func fallsBackToVoteWhenPreVoteIsUnsupported() throws {
        let member = try IsolatedMember()
        let epoch = member.member.epoch
        let requested = try member.next(.vote)
        let first = try #require(requested.message as? VoteRequest).topics[0].partitions[0]
        #expect(first.preVote && first.replicaEpoch == epoch.rawValue)
        #expect(member.member.epoch == epoch)
        member.answer(requested, .unsupportedVersion)
        #expect(member.member.epoch == LeaderEpoch(epoch.rawValue + 1))
        var votes: [VoteRequest] = []
        while votes.count < 2 {
            let request = try #require(try member.next(.vote).message as? VoteRequest)
            if !request.topics[0].partitions[0].preVote { votes.append(request) }
        }
        #expect(votes.allSatisfy { $0.topics[0].partitions[0].replicaEpoch == epoch.rawValue + 1 })
        #expect(Set(votes.map(\.voterID)) == [1, 3])
    }

    /// Member 2 and a rival grant each other a pre-vote. Only the lower id starts an election.
    @Test(arguments: [(Int32(1), false), (3, true)])
    func simultaneousPreVotesProduceOneCandidate(rival: Int32, becomesCandidate: Bool) throws {
        let lone = try IsolatedMember()
        let epoch = lone.member.epoch.rawValue
        let own = try [lone.next(.vote), lone.next(.vote)]
        let partition = VoteRequest.PartitionData(
            partitionIndex: 0, replicaEpoch: epoch, replicaID: rival,
            replicaDirectoryID: IsolatedMember.key(rival).directoryID,
            voterDirectoryID: IsolatedMember.key(2).directoryID, lastOffsetEpoch: epoch,
            lastOffset: lone.member.endOffset.rawValue, preVote: true)
        let request = VoteRequest(
            clusterID: "c", voterID: 2,
            topics: [.init(topicName: "__cluster_metadata", partitions: [partition])])
        lone.member.receive(.vote(request), version: 2, ticket: QuorumTicket(1), now: lone.now)
        let grant = VoteResponse.PartitionData(
            partitionIndex: 0, errorCode: 0, leaderID: -1, leaderEpoch: epoch, voteGranted: true)
        try lone.answer(
            try #require(own.first { $0.endpoint == IsolatedMember.endpoint(rival) }),
            VoteResponse(topics: [.init(topicName: "__cluster_metadata", partitions: [grant])]))
        #expect(lone.member.epoch.rawValue == (becomesCandidate ? epoch + 1 : epoch))
    }
}
