import KafkaWire
import NodeStatus
import RecordDigests

/// One attempt to compare the in-sync replicas of a partition. Any of them may coordinate it.
///
/// Sessions are opened in order of broker id, so that one of several coordinators always proceeds.
final class Comparison {
    /// Sends a request to a replica, which may be the local one.
    typealias Send = (ComparisonRequest, BrokerID, @escaping (ComparisonReply) -> Void) -> Void

    /// How an attempt has ended.
    enum Outcome {
        /// The other replicas have received the verdict.
        case concluded(ComparisonVerdict)
        /// A replica is busy, or the comparison is no longer wanted.
        case yielded
        /// A replica is unavailable, probably for a moment.
        case interrupted
    }

    private static let offline = "it is offline"
    /// The pause between two queries of the leader's uploads, in ms, and their number.
    private static let uploadPollMs: Int64 = 500
    private static let maxUploadPolls = 120

    private let partition: ComparedPartition
    private let replicas: [ReplicaStanding]
    private let session: UInt64
    /// Whether to continue without the replicas that are unavailable for a moment.
    private let isLastAttempt: Bool
    private unowned let host: any ComparisonHost
    private let send: Send
    /// Returns whether to read the logs of these replicas, once their sessions are open.
    private let isWanted: ([BrokerID]) -> Bool
    private let then: (Outcome) -> Void

    private var participants: [BrokerID] = []
    /// The replicas whose local records are compared, while the others compare earlier ones.
    private var finished: [BrokerID] = []
    /// The replicas that may have opened a session.
    private var contacted: Set<BrokerID> = []
    private var extents: [BrokerID: LogExtent] = [:]
    private var search: DifferenceSearch?
    private var verdict: ComparisonVerdict
    private var isInterrupted = false

    /// Sends nothing before `start`.
    init(
        of partition: ComparedPartition, on replicas: [ReplicaStanding], isLastAttempt: Bool,
        host: any ComparisonHost, send: @escaping Send, isWanted: @escaping ([BrokerID]) -> Bool,
        then: @escaping (Outcome) -> Void
    ) {
        self.partition = partition
        self.replicas = replicas
        self.isLastAttempt = isLastAttempt
        self.host = host
        self.send = send
        self.isWanted = isWanted
        self.then = then
        verdict = ComparisonVerdict(partition: partition)
        // Two coordinators must never share a session, even if their generators have one seed.
        session = UInt64(UInt32(bitPattern: host.nodeID.rawValue)) << 32 | host.random() >> 32
    }

    /// Starts the attempt, which calls `then` exactly once.
    func start() {
        participants = replicas.map(\.broker)
        for replica in replicas where !replica.isOnline || !replica.isInSync {
            skip(replica.broker, replica.isOnline ? "it is not in sync" : Self.offline)
        }
        // The replicas that are in sync compare their logs without this one.
        if !participants.contains(host.nodeID) { participants = [] }
        if mayContinue() { prepare(participants[...]) }
    }

    private func skip(_ broker: BrokerID, _ reason: String) {
        participants.removeAll { $0 == broker }
        let clause = String(reason.prefix(ComparisonReply.maxReasonLength))
        verdict.skipped.append(.init(broker: broker, reason: clause))
        if reason == ComparisonVerdict.Skipped.unsupported { contacted.remove(broker) }
        if ![Self.offline, ComparisonVerdict.Skipped.unsupported].contains(reason) {
            isInterrupted = true
        }
    }

    private func skip(_ broker: BrokerID, after reply: ComparisonReply) {
        guard case .failed(let reason) = reply else {
            return skip(broker, "its response is unexpected")
        }
        skip(broker, reason)
    }

    /// Ends the attempt unless it has work left. Returns whether it has.
    private func mayContinue() -> Bool {
        if isInterrupted, !isLastAttempt {
            end(.interrupted)
        } else if participants.count < 2 || search?.isComplete == true {
            conclude()
        } else {
            return true
        }
        return false
    }

    private func request(_ step: ComparisonRequest.Step) -> ComparisonRequest {
        ComparisonRequest(partition: partition, session: session, step: step)
    }

    private func prepare(_ remaining: ArraySlice<BrokerID>) {
        guard let broker = remaining.first else { return startRound() }
        contacted.insert(broker)
        send(request(.prepare), broker) { [self] reply in
            switch reply {
            case .prepared(let extent): extents[broker] = extent
            case .busy:
                contacted.remove(broker)
                return end(.yielded)
            default: skip(broker, after: reply)
            }
            prepare(remaining.dropFirst())
        }
    }

    /// The first offset of the differences that any replica has recorded.
    private var differedFrom: Offset? { extents.values.compactMap(\.differedFrom).min() }

    /// Continues without the replicas that have the records of a difference only in the remote
    /// store, such as new ones. They would limit the comparison to later records.
    private func selectHolders() {
        guard let offset = differedFrom else { return }
        let holders = participants.filter { extents[$0]?.lacksRecords(from: offset) == false }
        if !holders.isEmpty { participants = holders }
    }

    private func startRound() {
        selectHolders()
        guard mayContinue() else { return }
        guard isWanted(extents.keys.sorted()) else { return end(.yielded) }
        let current = extents.filter { participants.contains($0.key) }
        if search == nil { search = DifferenceSearch(Array(current.values)) }
        guard let query = search?.nextQuery(current, secret: host.random()) else {
            return conclude()
        }
        collect(query, step: .digest(query), results: [:])
    }

    /// Sends `step` to the replicas that have no result yet, and renews the others' sessions.
    private func collect(
        _ query: DigestQuery, step: ComparisonRequest.Step, results: [BrokerID: LogDigests]
    ) {
        let asked = participants
        sendToAll(asked, { results[$0] == nil ? step : .prepare }) { [self] replies in
            var results = results
            for (broker, reply) in replies where results[broker] == nil {
                switch reply {
                case .digests(let digests) where digests.ranges.count == query.ranges.count:
                    results[broker] = digests
                case .pending: break
                default: skip(broker, after: reply)
                }
            }
            guard mayContinue() else { return }
            guard results.count == participants.count else {
                guard isWanted(extents.keys.sorted()) else { return end(.yielded) }
                return collect(query, step: .poll, results: results)
            }
            search?.apply(results, to: query)
            if mayContinue() { prepare(participants[...]) }
        }
    }

    /// Sends a request to each broker at once, and passes the replies on in the same order.
    private func sendToAll(
        _ brokers: [BrokerID], _ step: (BrokerID) -> ComparisonRequest.Step,
        then: @escaping ([(BrokerID, ComparisonReply)]) -> Void
    ) {
        guard !brokers.isEmpty else { return then([]) }
        var replies: [BrokerID: ComparisonReply] = [:]
        for broker in brokers {
            send(request(step(broker)), broker) { reply in
                precondition(replies[broker] == nil, "a request must have exactly one reply")
                replies[broker] = reply
                guard replies.count == brokers.count else { return }
                then(brokers.compactMap { broker in replies[broker].map { (broker, $0) } })
            }
        }
    }

    /// Continues the search among the replicas that still have records which the others have only
    /// in the remote store. Returns whether there are two such replicas.
    private func searchEarlierRecords() -> Bool {
        let current = extents.filter { participants.contains($0.key) }
        guard search?.isComplete == true, current.values.contains(where: { $0.remoteStart != nil }),
            let limit = current.values.map(\.start).max()
        else { return false }
        let holders = current.filter { $0.value.start < limit }
        guard holders.count >= 2 else { return false }
        finished += participants.filter { holders[$0] == nil }
        participants = holders.keys.sorted()
        search?.addRecords(before: limit)
        return true
    }

    private func conclude() {
        if searchEarlierRecords() { return prepare(participants[...]) }
        participants = (participants + finished).sorted()
        search?.conclude(&verdict, replicaCount: replicas.count)
        guard verdict.differences.isEmpty, !participants.isEmpty, let offset = differedFrom,
            extents.values.contains(where: { $0.remoteStart != nil })
        else { return announce() }
        // The store may have the only other copy of an absent replica's side.
        guard verdict.skipped.allSatisfy({ $0.reason == ComparisonVerdict.Skipped.unsupported })
        else { return postpone("it waits for the other replicas") }
        replaceUploads(from: offset, polls: Self.maxUploadPolls)
    }

    /// Waits until the leader has uploaded the records that differed.
    private func replaceUploads(from offset: Offset, polls: Int) {
        sendToAll(participants, { _ in .upload(from: offset) }) { [self] replies in
            func has(_ state: UploadState) -> Bool { replies.contains { $1 == .uploads(state) } }
            if has(.done) { return announce() }
            if has(.disabled) { return postpone("remote.log.copy.disable must be false") }
            guard has(.running) else { return postpone("it must become the leader") }
            guard polls > 0 else { return postpone("it waits for the store") }
            host.after(ms: Self.uploadPollMs) { [self] in
                replaceUploads(from: offset, polls: polls - 1)
            }
        }
    }

    /// Skips a replica that has the records that differed, so that the difference stands and is
    /// reviewed later.
    private func postpone(_ obstacle: String) {
        let broker = participants.first { extents[$0]?.differedFrom != nil } ?? participants[0]
        skip(broker, "\(obstacle) before the store's copy of the differing records is replaced")
        verdict.awaitsStore = true
        announce()
    }

    private func announce() {
        verdict.skipped.sort { $0.broker < $1.broker }
        end(.concluded(verdict))
    }

    private func end(_ outcome: Outcome) {
        let result: ComparisonVerdict? = if case .concluded = outcome { verdict } else { nil }
        let own = host.nodeID
        // A replica that misses this request closes its session later, and compares again itself.
        sendToAll(contacted.sorted(), { .end($0 == own ? nil : result) }) { [then] _ in
            then(outcome)
        }
    }
}
