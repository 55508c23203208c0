import KafkaProtocol
import KafkaWire

/// A fetch that the leader delays because it has no new data.
struct ParkedFetch {
    var ticket: QuorumTicket
    /// The sender; its id is negative if it is not a replica.
    var replica: MemberKey
    var version: Int16
    var partition: FetchRequest.FetchPartition
    var maxBytes: Int32
    var deadline: QuorumInstant
    /// The high watermark when the fetch was parked, for requests that do not carry their own.
    var highWatermark: Offset?
}

/// The log reads for a set of responses. Fetches of the same range share one read.
private struct SharedReads {
    private struct Key: Hashable {
        let start: Offset
        let end: Offset
        let maxBytes: Int
    }
    private var reads: [Key: [UInt8]] = [:]

    mutating func read(
        _ log: MetadataLog, from start: Offset, upTo end: Offset, maxBytes: Int
    ) throws(QuorumError) -> [UInt8] {
        let key = Key(start: start, end: end, maxBytes: maxBytes)
        if let bytes = reads[key] { return bytes }
        let bytes = try log.read(from: start, upTo: end, maxBytes: maxBytes)
        reads[key] = bytes
        return bytes
    }
}

/// The leader's handling of Fetch (KIP-595). The request's offset and epoch report the follower's
/// durable log end. The response carries records, a diverging epoch or a snapshot id.
///
/// Observers are sent only committed records, so that one response carries both the records and the
/// high watermark that allows applying them.
extension QuorumReplica {
    /// The maximum number of parked fetches. Further ones get an immediate response.
    static let parkedLimit = 16_384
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
        notePeerLog(of: replica, end: requested.fetchOffset, highWatermark: requested.highWatermark)
        if let rejection = rejection(byLeaderOf: requested.currentLeaderEpoch) {
            return fetchResponse(rejection, version)
        }
        guard let role = role.leader else { return fetchResponse(.notLeaderOrFollower, version) }
        let position = log.position(
            of: Offset(requested.fetchOffset), LeaderEpoch(requested.lastFetchedEpoch))
        let key = MemberKey(BrokerID(replica), requested.replicaDirectoryID)
        let offset = Offset(requested.fetchOffset)
        let isVoter = role.isVoter(key)
        if position == .valid, replica >= 0 {
            role.recordFetch(key, offset, leaderEnd: endOffset, now: now.monotonicMs)
            recordContact(key, role)
            if isVoter { try advance(role) }
        }
        let parked = ParkedFetch(
            ticket: ticket, replica: key, version: version, partition: requested,
            maxBytes: request.maxBytes,
            deadline: now.monotonicMs + Int64(min(request.maxWaitMs, Self.waitLimitMs)),
            highWatermark: role.highWatermark)
        let mayWait =
            request.maxWaitMs > 0
            && (isVoter ? role.parked.count : role.observerFetches.count) < Self.parkedLimit
        let awaitsRound =
            mayWait && !isVoter && position == .valid && offset >= role.observerFetches.released
            && offset < (role.highWatermark ?? .zero)
        var reads = SharedReads()
        if !awaitsRound, let answer = try news(for: parked, role, &reads) { return answer }
        guard mayWait else { return nothing(for: parked, role) }
        if isVoter {
            role.parked.append(parked)
        } else {
            role.observerFetches.park(parked, now: now.monotonicMs)
        }
        return nil
    }

    func recordContact(_ key: MemberKey, _ role: LeaderRole) {
        if role.recordContact(key) { role.quorumDeadline = now.monotonicMs + checkQuorumMs }
    }

    /// Responds to the parked fetches that have new data or have timed out.
    func serveParked(_ role: LeaderRole) throws(QuorumError) {
        var reads = SharedReads()
        // Voters wait for the end of a group, so that they too flush it as a whole.
        if !log.hasUnflushedRecords {
            var held: [ParkedFetch] = []
            for fetch in role.parked where try serve(fetch, role, &reads) == nil {
                held.append(fetch)
            }
            role.parked = held
        }
        role.observerFetches.release(
            role.highWatermark, observers: role.observers.count, now: now.monotonicMs)
        while let fetch = role.observerFetches.takeDue(now: now.monotonicMs) {
            if let bytes = try serve(fetch, role, &reads) {
                role.observerFetches.sent(bytes: bytes)
            } else {
                role.observerFetches.park(fetch, now: now.monotonicMs)
            }
        }
    }

    /// Responds to a fetch if it has new data or has timed out. Returns the bytes of records in
    /// the response, or `nil` if the fetch keeps waiting.
    private func serve(
        _ fetch: ParkedFetch, _ role: LeaderRole, _ reads: inout SharedReads
    ) throws(QuorumError) -> Int? {
        guard let answer = try news(for: fetch, role, &reads) else {
            guard now.monotonicMs >= fetch.deadline else { return nil }
            emit(.answer(fetch.ticket, nothing(for: fetch, role)))
            return 0
        }
        emit(.answer(fetch.ticket, answer))
        guard case .bytes(let bytes) = answer.responses[0].partitions[0].records else { return 0 }
        return bytes.count
    }

    /// Returns the response to a fetch, or `nil` if there is nothing new.
    private func news(
        for fetch: ParkedFetch, _ role: LeaderRole, _ reads: inout SharedReads
    ) throws(QuorumError) -> FetchResponse? {
        let offset = Offset(fetch.partition.fetchOffset)
        let end = role.isVoter(fetch.replica) ? endOffset : role.highWatermark ?? .zero
        let position = log.position(of: offset, LeaderEpoch(fetch.partition.lastFetchedEpoch))
        if position == .valid, offset >= end, !hasStaleHighWatermark(fetch, role) { return nil }
        var answer = nothing(for: fetch, role)
        switch position {
        case .diverging(let epoch, let end):
            sometimes(.quorumDivergenceTold)
            answer.responses[0].partitions[0].divergingEpoch = .init(
                epoch: epoch.rawValue, endOffset: end.rawValue)
        case .snapshot(let id):
            sometimes(.snapshotOffered)
            answer.responses[0].partitions[0].snapshotID = .init(
                endOffset: id.endOffset.rawValue, epoch: id.epoch.rawValue)
        case .valid where offset < end:
            let limit = min(Int(max(0, fetch.maxBytes)), MetadataLog.readLimit)
            do throws(QuorumError) {
                answer.responses[0].partitions[0].records = .bytes(
                    try reads.read(log, from: offset, upTo: end, maxBytes: limit))
            } catch {
                try noteDamage(error)
                return fetchResponse(.kafkaStorageError, fetch.version)
            }
        case .valid: break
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
