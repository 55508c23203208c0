import KafkaProtocol
import KafkaWire

/// A fetch that the leader delays because it has no new data.
struct ParkedFetch {
    var ticket: QuorumTicket
    var version: Int16
    var partition: FetchRequest.FetchPartition
    var maxBytes: Int32
    var deadline: QuorumInstant
    /// The high watermark when the fetch was parked, for requests that do not carry their own.
    var highWatermark: Offset?
}

/// The leader's handling of Fetch (KIP-595). The request's offset and epoch report the follower's
/// durable log end. The response carries records, a diverging epoch or a snapshot id.
extension QuorumReplica {
    /// The maximum number of parked fetches. Further ones get an immediate response.
    static let parkedLimit = 4096
    /// The maximum time that a fetch is parked.
    private static let waitLimitMs: Int32 = 60_000

    /// Handles a Fetch request. Returns `nil` if the fetch is parked.
    func fetch(
        _ request: FetchRequest, _ version: Int16, _ ticket: QuorumTicket
    ) throws(QuorumError) -> FetchResponse? {
        guard request.topics.count == 1, request.topics[0].partitions.count == 1,
            case let topic = request.topics[0], case let requested = topic.partitions[0],
            requested.partition == Self.topicPartition.partition,
            version >= 13
                ? topic.topicID == .metadataTopic : topic.topic == Self.topicPartition.topic
        else { return FetchResponse(errorCode: KafkaError.invalidRequest.rawValue) }
        let replica = version >= 15 ? request.replicaState.replicaID : request.replicaID
        guard request.maxWaitMs >= 0, requested.fetchOffset >= 0, requested.lastFetchedEpoch >= 0,
            requested.lastFetchedEpoch <= requested.currentLeaderEpoch, replica != nodeID.rawValue
        else { return fetchResponse(.invalidRequest, version) }
        if let rejection = rejection(byLeaderOf: requested.currentLeaderEpoch) {
            return fetchResponse(rejection, version)
        }
        guard let role = role.leader else { return fetchResponse(.notLeaderOrFollower, version) }
        let position = log.position(
            of: Offset(requested.fetchOffset), LeaderEpoch(requested.lastFetchedEpoch))
        if position == .valid, replica >= 0 {
            let key = MemberKey(BrokerID(replica), requested.replicaDirectoryID)
            role.recordFetch(
                key, Offset(requested.fetchOffset), leaderEnd: endOffset, now: now.monotonic)
            recordContact(key, role)
            try advance(role)
        }
        let parked = ParkedFetch(
            ticket: ticket, version: version, partition: requested, maxBytes: request.maxBytes,
            deadline: now.monotonic + Int64(min(request.maxWaitMs, Self.waitLimitMs)),
            highWatermark: role.highWatermark)
        if let answer = try news(for: parked, role) { return answer }
        guard request.maxWaitMs > 0, role.parked.count < Self.parkedLimit else {
            return nothing(for: parked, role)
        }
        role.parked.append(parked)
        return nil
    }

    func recordContact(_ key: MemberKey, _ role: LeaderRole) {
        if role.recordContact(key) { role.quorumDeadline = now.monotonic + checkQuorumMs }
    }

    /// Responds to the parked fetches that have new data or have timed out.
    func serveParked(_ role: LeaderRole) throws(QuorumError) {
        guard !role.parked.isEmpty else { return }
        var held: [ParkedFetch] = []
        for fetch in role.parked {
            if let answer = try news(for: fetch, role) {
                emit(.answer(fetch.ticket, answer))
            } else if now.monotonic >= fetch.deadline {
                emit(.answer(fetch.ticket, nothing(for: fetch, role)))
            } else {
                held.append(fetch)
            }
        }
        role.parked = held
    }

    /// Returns the response to a fetch, or `nil` if there is nothing new.
    private func news(
        for fetch: ParkedFetch, _ role: LeaderRole
    ) throws(QuorumError) -> FetchResponse? {
        let offset = Offset(fetch.partition.fetchOffset)
        var answer = nothing(for: fetch, role)
        switch log.position(of: offset, LeaderEpoch(fetch.partition.lastFetchedEpoch)) {
        case .diverging(let epoch, let end):
            sometimes(.quorumDivergenceTold)
            answer.responses[0].partitions[0].divergingEpoch = .init(
                epoch: epoch.rawValue, endOffset: end.rawValue)
        case .snapshot(let id):
            sometimes(.snapshotOffered)
            answer.responses[0].partitions[0].snapshotID = .init(
                endOffset: id.endOffset.rawValue, epoch: id.epoch.rawValue)
        case .valid where offset < endOffset:
            let limit = min(Int(max(0, fetch.maxBytes)), MetadataLog.readLimit)
            answer.responses[0].partitions[0].records = .bytes(
                try log.read(from: offset, maxBytes: limit))
        case .valid:
            guard hasStaleHighWatermark(fetch, role) else { return nil }
        }
        return answer
    }

    /// Returns whether the follower's high watermark is out of date (KIP-1166).
    private func hasStaleHighWatermark(_ fetch: ParkedFetch, _ role: LeaderRole) -> Bool {
        guard let highWatermark = role.highWatermark else { return false }
        let known = fetch.partition.highWatermark
        if fetch.version >= 18, known < .max { return known < highWatermark.rawValue }
        return fetch.highWatermark != highWatermark
    }

    private func nothing(for fetch: ParkedFetch, _ role: LeaderRole) -> FetchResponse {
        var answer = fetchResponse(.none, fetch.version)
        answer.responses[0].partitions[0].highWatermark = role.highWatermark?.rawValue ?? -1
        return answer
    }

    func fetchResponse(_ error: KafkaError, _ version: Int16) -> FetchResponse {
        var partition = FetchResponse.PartitionData()
        partition.partitionIndex = Self.topicPartition.partition
        partition.errorCode = error.rawValue
        partition.highWatermark = -1
        partition.logStartOffset = log.startOffset.rawValue
        if version >= 12 {
            partition.currentLeader = .init(leaderID: leaderID, leaderEpoch: state.leaderEpoch)
        }
        partition.abortedTransactions = nil
        partition.records = .bytes([])
        var response = FetchResponse()
        response.responses = [
            .init(
                topic: Self.topicPartition.topic, topicID: .metadataTopic,
                partitions: [partition])
        ]
        response.nodeEndpoints = leaderEndpoints(version >= 17) {
            .init(nodeID: $0, host: $1, port: Int32($2))
        }
        return response
    }
}
