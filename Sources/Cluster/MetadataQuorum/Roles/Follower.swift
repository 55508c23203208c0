import KafkaProtocol
import KafkaWire
import LogStorage

/// A member that fetches from the leader of the epoch; voter or observer.
final class FollowerRole {
    let leader: BrokerID
    /// The time at which a voter starts an election unless a fetch has succeeded.
    var fetchDeadline: QuorumInstant
    /// Whether the leader has responded to a fetch. If so, it is considered alive and pre-votes are
    /// rejected.
    var hasFetched = false
    /// The snapshot being fetched.
    var snapshot: PartialSnapshot?
    /// When to next check this member's entry in the voter set (KIP-853, KIP-1186).
    var voterUpdateDue: QuorumInstant
    /// Whether this voter has reported its listeners and supported versions to the leader with
    /// UpdateRaftVoter. Used only at `kraft.version` 0.
    var hasUpdatedLeader = false
    /// Whether the last fetch succeeded, and whether it left no committed record to fetch.
    var isFetching = false
    var isCaughtUp = false
    /// Whether the next fetch may be a long poll, and whether the one in flight is.
    var mayLongPoll = false
    var isLongPolling = false
    /// The earliest time of the next leader check; `.max` while no heartbeat is unanswered.
    var nextLeaderCheck = QuorumInstant.max

    init(leader: BrokerID, fetchDeadline: QuorumInstant, voterUpdateDue: QuorumInstant) {
        self.leader = leader
        self.fetchDeadline = fetchDeadline
        self.voterUpdateDue = voterUpdateDue
    }
}

extension QuorumReplica {
    func becomeFollower(
        of leader: BrokerID, at endpoint: QuorumEndpoint, in epoch: LeaderEpoch
    ) throws(QuorumError) {
        precondition(leader != nodeID, "a node must not follow itself")
        try election.follow(leader, at: endpoint, in: epoch, controls)
        let timeout = settings.fetchTimeoutMs
        enter(
            .follower(
                FollowerRole(
                    leader: leader, fetchDeadline: now.monotonicMs + timeout + backoff.extraMs,
                    voterUpdateDue: settings.mayVote ? now.monotonicMs + timeout : .max)))
    }

    func poll(_ role: FollowerRole) throws(QuorumError) {
        if mayStartElection, now.monotonicMs >= role.fetchDeadline {
            sometimes(.followerLosesLeader)
            return try becomeProspective()
        }
        if now.monotonicMs >= leaderCheckDue(role) { checkLeader(role) }
        guard let leaderEndpoint else { return try fetchFromRandomEndpoint() }
        if now.monotonicMs >= role.voterUpdateDue { maintainOwnVoterEntry(role, leaderEndpoint) }
        if requests.isPausing(leaderEndpoint, now: now.monotonicMs) {
            // A request to the leader has just failed, so fetch from another member, which may know
            // of a newer leader.
            return try fetchFromRandomEndpoint()
        }
        guard !requests.isBusy(.fetch) else { return }
        if let snapshot = role.snapshot {
            send(
                fetchSnapshotRequest(snapshot), to: leaderEndpoint, role.leader,
                for: .fetchSnapshot, lane: .fetch)
        } else if let check = try dueHistoryCheck() {
            send(
                fetchRequest(for: check), to: leaderEndpoint, role.leader, for: .fetch(check),
                lane: .fetch)
        } else {
            let isLong = role.mayLongPoll && settings.longPollMs > settings.fetchMaxWaitMs
            role.isLongPolling = isLong
            send(
                fetchRequest(waitMs: isLong ? settings.longPollMs : nil), to: leaderEndpoint,
                role.leader, for: .fetch(nil), lane: .fetch,
                timeoutMs: isLong ? settings.longPollTimeoutMs : nil)
        }
    }

    // MARK: Requests

    /// Sends a fetch to a random known endpoint to discover the leader.
    func fetchFromRandomEndpoint() throws(QuorumError) {
        guard !requests.isBusy(.fetch) else { return }
        let ready = discoveryEndpoints.filter {
            requests.isReady(.init(endpoint: $0.endpoint, lane: .fetch), now: now.monotonicMs)
        }
        guard !ready.isEmpty else { return }
        let (node, endpoint) = ready[Int.random(in: 0..<ready.count, using: &random)]
        let check = try dueHistoryCheck()
        let request = check.map { fetchRequest(for: $0) } ?? fetchRequest()
        send(request, to: endpoint, node, for: .fetch(check), lane: .fetch)
    }

    /// The bootstrap servers and voters, excluding this member.
    var discoveryEndpoints: [(node: BrokerID, endpoint: QuorumEndpoint)] {
        var found: [(node: BrokerID, endpoint: QuorumEndpoint)] = []
        for (index, endpoint) in settings.bootstrap.enumerated() {
            // As in Kafka, nodes known only by address get negative ids.
            found.append((BrokerID(Int32(-2 - index)), endpoint))
        }
        for voter in voters.voters where voter.key.id != nodeID {
            guard let endpoint = voter.endpoint(settings.listenerName),
                !found.contains(where: { $0.endpoint == endpoint })
            else { continue }
            found.append((voter.key.id, endpoint))
        }
        return found.filter { known in
            !settings.listeners.contains { $0.endpoint == known.endpoint }
        }
    }

    func fetchRequest(waitMs: Int32? = nil) -> FetchRequest {
        let partition = FetchRequest.FetchPartition(
            partition: Self.topicPartition.partition, currentLeaderEpoch: epoch.rawValue,
            fetchOffset: endOffset.rawValue, lastFetchedEpoch: log.lastEpoch.rawValue,
            partitionMaxBytes: settings.fetchMaxBytes, replicaDirectoryID: directoryID,
            highWatermark: highWatermark == .zero ? -1 : highWatermark.rawValue)
        var request = FetchRequest()
        request.clusterID = clusterID
        request.replicaState.replicaID = nodeID.rawValue
        request.maxWaitMs = waitMs ?? settings.fetchMaxWaitMs
        request.maxBytes = settings.fetchMaxBytes
        request.topics = [
            .init(
                topic: Self.topicPartition.topic, topicID: .metadataTopic,
                partitions: [partition])
        ]
        return request
    }

    // MARK: Responses

    func take(
        _ response: FetchResponse, in body: [UInt8], from sender: QuorumEndpoint,
        _ check: HistoryCheck?
    ) throws(QuorumError) -> Bool {
        guard response.errorCode == KafkaError.none.rawValue,
            let reply = response.responses.first?.partitions.first
        else { return false }
        let endpoints = response.nodeEndpoints.map {
            ($0.nodeID, QuorumEndpoint(host: $0.host, port: UInt16(clamping: $0.port)))
        }
        let named = BrokerID(reply.currentLeader.leaderID)
        if sender == endpoint(of: named) || sender == endpoints.first?.1 {
            try noteClaim(of: named, toLead: reply.currentLeader.leaderEpoch)
        }
        let common = try applyLeaderAndEpoch(
            reply.errorCode, leader: reply.currentLeader.leaderID,
            epoch: reply.currentLeader.leaderEpoch, endpoints)
        if let common { return common }
        guard reply.errorCode == KafkaError.none.rawValue, let role = role.follower else {
            return false
        }
        if let check {
            guard try handle(reply, in: body, of: check) else { return false }
        } else {
            history.setChecked(true)
            guard try handleFetchedLog(reply, in: body, role) else { return false }
        }
        recordSuccessfulFetch(role)
        return true
    }

    /// Shortens the fetch timeout after a disconnect from the leader, whose process may have died.
    func handleDisconnect(_ ended: OutgoingRequests.Pending) {
        guard case .fetch = ended.purpose, let role = role.follower, role.hasFetched,
            ended.target.endpoint == leaderEndpoint
        else { return }
        sometimes(.leaderConnectionLost)
        let grace = settings.disconnectGraceMs
        let extra = grace > 0 ? Int64.random(in: 0..<grace, using: &random) : 0
        role.fetchDeadline = min(role.fetchDeadline, now.monotonicMs + grace + extra)
    }

    func recordSuccessfulFetch(_ role: FollowerRole) {
        role.hasFetched = true
        role.isFetching = true
        history.forgetOutdatedLeader()
        contact.responded(at: now)
        role.fetchDeadline = now.monotonicMs + settings.fetchTimeoutMs + backoff.extraMs
    }

    private func handleFetchedLog(
        _ reply: FetchResponse.PartitionData, in body: [UInt8],
        _ role: FollowerRole
    ) throws(QuorumError) -> Bool {
        role.isCaughtUp = false
        let diverging = reply.divergingEpoch
        if diverging.epoch >= 0 || diverging.endOffset >= 0 {
            let cut = log.divergence(
                from: LeaderEpoch(diverging.epoch), end: Offset(diverging.endOffset))
            guard diverging.epoch >= 0, cut < endOffset, cut >= .zero else { return false }
            sometimes(.metadataCut)
            try truncate(to: cut)
            return true
        }
        let snapshot = reply.snapshotID
        if snapshot.epoch >= 0 || snapshot.endOffset >= 0 {
            if (1..<max(1, committedEnd.rawValue)).contains(snapshot.endOffset) {
                throw conflict(
                    "its snapshot at offset \(snapshot.endOffset) would replace the committed "
                        + "records up to offset \(committedEnd)")
            }
            guard snapshot.epoch >= 0, Offset(snapshot.endOffset) > highWatermark else {
                return false
            }
            let id = SnapshotID(
                endOffset: Offset(snapshot.endOffset), epoch: LeaderEpoch(snapshot.epoch))
            sometimes(.snapshotFetched)
            if isVoter, controls.isReconfigurable, QuorumRecovery.separates(log.end, from: id) {
                // The former voters must not elect each other in the recovered quorum's epochs.
                try log.setReplacement(true)
            }
            let log = self.log
            role.snapshot = try onDisk { () throws(FileError) in
                try PartialSnapshot(id, in: log)
            }
            emit(.report(.fetchesSnapshot(id.fileName)))
            return true
        }
        guard let records = reply.records.bytes(in: body), try appendFetched(records) else {
            return false
        }
        try commit(upTo: min(Offset(reply.highWatermark), endOffset))
        role.isCaughtUp = reply.highWatermark >= 0 && highWatermark >= Offset(reply.highWatermark)
        if role.isCaughtUp {
            contact.caughtUp(at: now)
            try endAbstention()
        }
        return true
    }

    /// Appends fetched batches if they are intact and continue the log. Returns whether they were
    /// accepted.
    private func appendFetched(_ bytes: [UInt8]) throws(QuorumError) -> Bool {
        let batches: [MetadataBatch]
        let size: Int
        do throws(QuorumError) {
            (batches, size) = try MetadataBatch.whole(
                in: bytes, path: "records fetched from the quorum leader")
        } catch {
            emit(.report(.refuses("\(error)")))
            return false
        }
        guard continues(batches) else {
            emit(
                .report(
                    .refuses(
                        "The quorum leader sent records that do not start at the local log end "
                            + "offset"
                    )))
            return false
        }
        if !batches.isEmpty { try append(Array(bytes.prefix(size)), batches) }
        return true
    }

    private func continues(_ batches: [MetadataBatch]) -> Bool {
        var next = endOffset
        var last = log.lastEpoch
        for batch in batches {
            guard batch.baseOffset == next, batch.lastOffset >= next, batch.epoch >= last,
                batch.epoch <= epoch
            else { return false }
            next = batch.lastOffset + 1
            last = batch.epoch
        }
        return true
    }
}
