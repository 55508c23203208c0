import ClusterController
import KafkaProtocol
import KafkaRecords
import KafkaWire
import LogStorage
import MetadataQuorum

/// Fuzz target for one of three voters, whose peers' messages and own restarts the input controls.
///
/// The first byte of each step selects the action. The member's epoch and high watermark must never
/// decrease, it must vote once per epoch, and committed batches must form one unbroken sequence.
let quorumMemberTargets = [FuzzTarget("quorum-member", fuzzMember)]

private func fuzzMember(_ bytes: RawSpan) {
    var input = FuzzInput(bytes)
    guard var run = MemberRun() else {
        return require(false, "cannot open a metadata log in an empty directory")
    }
    for _ in 0..<48 where !input.isAtEnd {
        run.step(&input)
        guard run.isAlive else { return }
    }
}

/// The member under test and its observed history.
private struct MemberRun {
    private var disk = MemoryFileSystem()
    private var member: QuorumReplica
    private var now = ClockReading(wallMs: 1_700_000_000_000, monotonicMs: 1000)
    private var pending: [QuorumRequest] = []
    private var tickets: UInt64 = 0
    private var epoch = LeaderEpoch(0)
    private var highWatermark = Offset.zero
    /// The candidate that got the member's vote in each epoch, and each Vote request that it
    /// received, by request ticket.
    private var votes: [Int32: Int32] = [:]
    private var asked: [QuorumTicket: VoteRequest.PartitionData] = [:]
    private var committedEnd = Offset.zero

    private static let directoryID = KafkaUUID(high: 7, low: 1)
    private static let clusterID = "c"

    init?() {
        do {
            try disk.createDirectory("/d")
            try disk.syncDirectory("/")
            member = try Self.open(disk, now)
            try member.start(now: now)
        } catch {
            return nil
        }
    }

    var isAlive: Bool { member.failure == nil }

    private static func open(
        _ disk: MemoryFileSystem, _ now: ClockReading
    ) throws(QuorumError) -> QuorumReplica {
        let voters = (Int32(1)...3).map { id in
            Voter(
                key: MemberKey(BrokerID(id)),
                listeners: [.init(name: "C", endpoint: .init(host: "n\(id)", port: 9))])
        }
        let settings = QuorumSettings(
            staticVoters: VoterSet(voters), listeners: voters[0].listeners, listenerName: "C",
            mayVote: true)
        return try QuorumReplica(
            logDirectory: "/d", nodeID: BrokerID(1), directoryID: directoryID,
            clusterID: clusterID, settings: settings, fileSystem: disk,
            random: SplitMix64(seed: 1), now: now)
    }

    // MARK: Steps

    mutating func step(_ input: inout FuzzInput) {
        switch input.byte() % 8 {
        case 0: pass(ms: Int64(input.short()))
        case 1, 2: receive(&input)
        case 3, 4: answer(&input)
        case 5: write()
        case 6: restart(seed: UInt64(input.byte()))
        default: grant()
        }
        look()
    }

    private mutating func pass(ms: Int64) {
        now.monotonicNs += ms * 1_000_000
        now.wallMs += ms
        member.tick(now: now)
    }

    /// Makes both peers grant every pending vote request.
    private mutating func grant() {
        let requested = pending
        pending = []
        for request in requested {
            guard let vote = request.message as? VoteRequest,
                let partition = vote.topics.first?.partitions.first
            else { continue }
            let response = VoteResponse(
                topics: [
                    .init(
                        topicName: "__cluster_metadata",
                        partitions: [
                            .init(
                                leaderID: -1, leaderEpoch: partition.replicaEpoch,
                                voteGranted: true)
                        ])
                ])
            give(response, to: request)
        }
    }

    private mutating func write() {
        let record = MetadataRecord.topicRecord(
            .init(name: "t", topicID: KafkaUUID(high: 1, low: 2)))
        // The append throws if the member is not the leader.
        _ = try? member.append([record], now: now) { _ in 0 }
    }

    /// Simulates a power cut and restarts the member.
    private mutating func restart(seed: UInt64) {
        disk = disk.afterPowerCut(seed: seed)
        pending = []
        do throws(QuorumError) {
            member = try Self.open(disk, now)
            try member.start(now: now)
        } catch {
            require(false, "a quorum member cannot start after a power cut: \(error)")
        }
        // Reset the expected high watermark and committed offset, because a restarted member
        // relearns them from a leader.
        highWatermark = member.highWatermark
        committedEnd = .zero
    }

    private mutating func receive(_ input: inout FuzzInput) {
        guard let (message, version) = Self.message(&input, epoch, member.endOffset) else { return }
        tickets += 1
        let ticket = QuorumTicket(tickets)
        if case .vote(let request) = message {
            asked[ticket] = request.topics.first?.partitions.first
        }
        member.receive(message, version: version, ticket: ticket, now: now)
    }

    private mutating func answer(_ input: inout FuzzInput) {
        guard !pending.isEmpty else { return }
        let request = pending.remove(at: Int(input.byte()) % pending.count)
        let version = request.versions.upperBound
        switch input.byte() % 6 {
        case 0: member.answered(request.id, .failed("x"), now: now)
        case 1: member.answered(request.id, .disconnected("x"), now: now)
        case 2: member.answered(request.id, .unsupportedVersion, now: now)
        case 3:
            member.answered(request.id, .answered(version: version, body: input.piece()), now: now)
        default:
            if request.message is FetchRequest { give(fetched(&input), to: request) }
        }
    }

    private mutating func give(_ response: some KafkaResponse, to request: QuorumRequest) {
        let version = request.versions.upperBound
        guard let body = try? response.encoded(version: version) else { return }
        member.answered(request.id, .answered(version: version, body: body), now: now)
    }

    /// Returns a plausible leader response: records, a snapshot id or a diverging epoch.
    private func fetched(_ input: inout FuzzInput) -> FetchResponse {
        var partition = FetchResponse.PartitionData()
        partition.currentLeader = .init(
            leaderID: Int32(input.byte() % 4), leaderEpoch: epoch.rawValue + Int32(input.byte() % 3)
        )
        partition.highWatermark = member.endOffset.rawValue + input.number() % 8
        switch input.byte() % 4 {
        case 0:
            partition.divergingEpoch = .init(
                epoch: Int32(truncatingIfNeeded: input.number()), endOffset: input.number())
        case 1:
            partition.snapshotID = .init(
                endOffset: input.number(), epoch: Int32(truncatingIfNeeded: input.number()))
        case 2: partition.records = .bytes(input.piece())
        default:
            var builder = RecordBatchBuilder(
                .init(
                    baseOffset: member.endOffset + input.number() % 3,
                    partitionLeaderEpoch: LeaderEpoch(epoch.rawValue - Int32(input.byte() % 2))))
            builder.append(timestamp: now.wallMs, key: nil, value: [1, 2, 0, 2, 0x74])
            partition.records = .bytes((try? builder.finish()) ?? [])
        }
        var response = FetchResponse()
        response.responses = [
            .init(
                topic: "__cluster_metadata", topicID: .metadataTopic, partitions: [partition])
        ]
        return response
    }

    // MARK: Invariants

    private mutating func look() {
        for effect in member.takeEffects() {
            switch effect {
            case .send(let request): pending.append(request)
            case .answer(let ticket, let response): recordVote(response, asked[ticket])
            case .committed(let batches):
                for batch in batches {
                    require(
                        batch.baseOffset >= committedEnd, "a batch was committed twice: \(batch)")
                    committedEnd = batch.lastOffset + 1
                }
            case .installed(let id, _): committedEnd = max(committedEnd, id.endOffset)
            case .leadership, .report, .failed: break
            }
        }
        require(member.epoch >= epoch, "the epoch decreased from \(epoch) to \(member.epoch)")
        epoch = member.epoch
        require(member.highWatermark >= highWatermark, "the high watermark decreased")
        highWatermark = member.highWatermark
        require(
            highWatermark <= member.endOffset, "the high watermark is beyond the log end offset")
        require(
            committedEnd <= member.endOffset,
            "records beyond the log end offset were delivered as committed")
    }

    /// Checks that the member grants only one vote per epoch, even across restarts.
    private mutating func recordVote(
        _ response: any KafkaResponse, _ asked: VoteRequest.PartitionData?
    ) {
        guard let vote = response as? VoteResponse,
            let partition = vote.topics.first?.partitions.first, partition.voteGranted,
            let asked, !asked.preVote
        else { return }
        let before = votes.updateValue(asked.replicaID, forKey: partition.leaderEpoch)
        require(before == nil || before == asked.replicaID, "the member voted twice in one epoch")
    }
}

extension MemberRun {
    /// Returns a request from another node, either decoded from input bytes or built with fields
    /// close to the member's state.
    private static func message(
        _ input: inout FuzzInput, _ epoch: LeaderEpoch, _ end: Offset
    ) -> (QuorumMessage, Int16)? {
        let kind = input.byte() % 12
        func decoded<Request: KafkaRequest>(
            _: Request.Type, _ make: (Request) -> QuorumMessage
        ) -> (QuorumMessage, Int16)? {
            let versions = Request.apiKey.validVersions
            let version = min(
                versions.lowerBound + Int16(input.byte() % 32), versions.upperBound)
            guard let request = try? Request(decoding: input.piece(), version: version) else {
                return nil
            }
            return (make(request), version)
        }
        switch kind {
        case 0: return decoded(VoteRequest.self) { .vote($0) }
        case 1: return decoded(BeginQuorumEpochRequest.self) { .beginQuorumEpoch($0) }
        case 2: return decoded(EndQuorumEpochRequest.self) { .endQuorumEpoch($0) }
        case 3: return decoded(FetchRequest.self) { .fetch($0) }
        case 4: return decoded(FetchSnapshotRequest.self) { .fetchSnapshot($0) }
        case 5: return decoded(DescribeQuorumRequest.self) { .describeQuorum($0) }
        case 6: return decoded(AddRaftVoterRequest.self) { .addRaftVoter($0) }
        case 7: return decoded(RemoveRaftVoterRequest.self) { .removeRaftVoter($0) }
        case 8: return decoded(UpdateRaftVoterRequest.self) { .updateRaftVoter($0) }
        default: return likely(&input, kind, epoch, end)
        }
    }

    private static func likely(
        _ input: inout FuzzInput, _ kind: UInt8, _ epoch: LeaderEpoch, _ end: Offset
    ) -> (QuorumMessage, Int16)? {
        let node = Int32(input.byte() % 4)
        let requested = epoch.rawValue + Int32(input.byte() % 3)
        let topic = "__cluster_metadata"
        if kind == 9 {
            let partition = VoteRequest.PartitionData(
                replicaEpoch: requested, replicaID: node, lastOffsetEpoch: max(0, requested - 1),
                lastOffset: end.rawValue + Int64(input.byte() % 2), preVote: input.byte() % 4 == 0)
            return (.vote(.init(topics: [.init(topicName: topic, partitions: [partition])])), 2)
        }
        if kind == 10 {
            let partition = BeginQuorumEpochRequest.PartitionData(
                leaderID: node, leaderEpoch: requested)
            let request = BeginQuorumEpochRequest(
                topics: [.init(topicName: topic, partitions: [partition])],
                leaderEndpoints: [.init(name: "C", host: "n\(node)", port: 9)])
            return (.beginQuorumEpoch(request), 1)
        }
        var partition = FetchRequest.FetchPartition()
        partition.currentLeaderEpoch = requested
        partition.fetchOffset = max(0, end.rawValue - Int64(input.byte() % 4))
        partition.lastFetchedEpoch = max(0, requested - Int32(input.byte() % 2))
        var request = FetchRequest()
        request.replicaState.replicaID = node
        request.maxWaitMs = Int32(input.byte())
        request.maxBytes = 1000
        request.topics = [
            .init(topic: topic, topicID: .metadataTopic, partitions: [partition])
        ]
        return (.fetch(request), 17)
    }
}
