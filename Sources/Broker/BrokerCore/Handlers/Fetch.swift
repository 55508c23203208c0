import KafkaProtocol
import KafkaSecurity
import KafkaWire
import LogStorage
import Replication

extension API {
    /// Clients need READ on the topics; followers and members of the metadata quorum need
    /// CLUSTER_ACTION.
    static let fetch = API(
        FetchRequest.self, needs: .named((.read, .topic), (.clusterAction, .cluster))
    ) { loop, request, context in
        if context.serves.contains(.controller) {
            guard loop.view.allows(.clusterAction, context) else {
                let error = KafkaError.clusterAuthorizationFailed
                return loop.answer(FetchResponse(errorCode: error.rawValue), to: context)
            }
            loop.toQuorum(.fetch(request), context)
        } else {
            loop.fetch(request, context)
        }
    }
}

/// Fetch (key 1): returns records from the requested offsets up to the high watermark, the last
/// stable offset (for `read_committed`) or the log end offset (for a follower). Waits up to
/// `maxWaitMs` for `minBytes`.
extension BrokerLoop {
    func fetch(_ request: FetchRequest, _ context: RequestContext) {
        endPoll(of: request.sessionID, now: context.now)
        let named = interests(of: request)
        let opened = openSession(request, naming: named, context)
        guard case .success(let session) = opened else {
            if case .failure(let error) = opened {
                answer(FetchResponse(errorCode: error.rawValue), to: context)
            }
            return
        }
        let state = PendingFetch(
            session: session.session, isIncremental: session.isIncremental,
            keepsSession: session.keeps, request: request,
            reader: FetchReader(request, version: context.apiVersion))
        var context = context
        if state.reader.isReplica {
            state.isForbidden = !allows(
                .clusterAction, .cluster, ACLResource.clusterName, context)
            meter.reclassify(&context.times, as: .followerFetch)
        }
        watch(state, naming: named, now: context.now)
        if !state.reader.isReplica, let limit = limit(.fetch, context) {
            state.limit = limit
            state.throttleMs = rest(limit, context)
            // A response with data holds at least one batch, so a throttled response must hold
            // none.
            state.quotaBytes = state.throttleMs > 0 ? 0 : limit.burst
            if state.throttleMs > 0 { return answer(state, readAll(state, context), context) }
        }
        attempt(state, context, newTicket())
    }

    /// Responds if enough data is available, otherwise delays the fetch.
    private func attempt(_ state: PendingFetch, _ context: RequestContext, _ ticket: WaitTicket) {
        let maxWaitMs = state.request.maxWaitMs
        let found = readAll(state, context, awaiting: maxWaitMs > 0 ? ticket : nil)
        guard found.cold.isEmpty else { return warm(found.cold, state, context, ticket) }
        if !state.unsynced.isEmpty, !state.hasAwaitedSync {
            state.cancel(ticket)
            state.hasAwaitedSync = true
            return whenReadable(
                state.unsynced, .awaited, mostMs: state.mostMsForSync, now: context.now
            ) { $0.attempt(state, context, ticket) }
        }
        if found.isEnough || maxWaitMs <= 0 {
            state.cancel(ticket)
            return answer(state, found, context)
        }
        if state.keepsSession { sessionPolls[state.session.id] = ticket }
        delay(
            PendingRequest(context: context, kind: .fetch(state)), ticket: ticket,
            deadline: context.now.deadline(afterMs: Int64(maxWaitMs)))
    }

    func retryFetch(
        _ state: PendingFetch, _ context: RequestContext, ticket: WaitTicket, expired: Bool
    ) {
        guard !state.isWarming else { return }
        state.cancel(ticket)
        let found = readAll(state, context, awaiting: expired ? nil : ticket)
        guard found.cold.isEmpty else { return warm(found.cold, state, context, ticket) }
        guard expired || found.isEnough else { return }
        state.cancel(ticket)
        pending[ticket] = nil
        endSessionPoll(state, ticket)
        answer(state, found, context)
    }

    // MARK: Uncached data

    /// Prefetches the records into memory off the event loop, which must not block on the disk.
    private func warm(
        _ cold: [FileSlice], _ state: PendingFetch, _ context: RequestContext, _ ticket: WaitTicket
    ) {
        state.cancel(ticket)
        state.isWarming = true
        state.warmings += 1
        delay(PendingRequest(context: context, kind: .fetch(state)), ticket: ticket, deadline: nil)
        emit(.warm(cold, ticket))
    }

    /// Resumes a fetch after its prefetch has finished. If the prefetch failed, the next read
    /// detects the error.
    public func warmed(_ ticket: WaitTicket) {
        guard let request = pending[ticket], case .fetch(let state) = request.kind,
            state.isWarming
        else { return }
        state.isWarming = false
        pending[ticket] = nil
        attempt(state, request.context, ticket)
    }

    // MARK: Sessions (KIP-227)

    private typealias Opened = (session: FetchSession, isIncremental: Bool, keeps: Bool)

    private func openSession(
        _ request: FetchRequest, naming added: [FetchInterest], _ context: RequestContext
    ) -> Result<Opened, KafkaError> {
        let usesIDs = context.apiVersion >= 13
        let now = context.now.monotonicNs / 1_000_000
        switch (request.sessionID, request.sessionEpoch) {
        case (let id, -1):
            endSession(id)
            return .success((FetchSession.sessionless(added, usesTopicIDs: usesIDs), false, false))
        case (let id, 0):
            endSession(id)
            guard !added.isEmpty, let session = newSession(usesIDs, now) else {
                let session = FetchSession.sessionless(added, usesTopicIDs: usesIDs)
                return .success((session, false, false))
            }
            session.update(with: added, forgetting: [])
            return .success((session, false, true))
        case (let id, let epoch):
            return sessions.resume(id: id, epoch: epoch, usesTopicIDs: usesIDs, now: now).map {
                session in
                session.update(with: added, forgetting: forgotten(by: request))
                guard !session.isEmpty else {
                    // The session has no partitions left, so it ends with this response.
                    endSession(id)
                    return (.sessionless([], usesTopicIDs: usesIDs), false, false)
                }
                return (session, true, true)
            }
        }
    }

    private func endSession(_ id: Int32) {
        guard id != 0 else { return }
        sessions.remove(id: id)
        endWatch(of: id)
    }

    private func newSession(_ usesTopicIDs: Bool, _ now: Int64) -> FetchSession? {
        let session = sessions.create(usesTopicIDs: usesTopicIDs, now: now, using: &random)
        // An evicted session with the same id may have left a watch behind.
        if let session { endWatch(of: session.id) }
        return session
    }

    private func interests(of request: FetchRequest) -> [FetchInterest] {
        var interests: [FetchInterest] = []
        interests.reserveCapacity(request.topics.reduce(0) { $0 + $1.partitions.count })
        for topic in request.topics {
            for asked in topic.partitions {
                interests.append(
                    FetchInterest(
                        topicID: topic.topicID, topic: topic.topic, partition: asked.partition,
                        fetchOffset: Offset(asked.fetchOffset), maxBytes: asked.partitionMaxBytes,
                        currentLeaderEpoch: LeaderEpoch(asked.currentLeaderEpoch),
                        lastFetchedEpoch: LeaderEpoch(asked.lastFetchedEpoch),
                        logStartOffset: Offset(asked.logStartOffset)))
            }
        }
        return interests
    }

    private func forgotten(by request: FetchRequest) -> [FetchInterest.Key] {
        request.forgottenTopicsData.flatMap { topic in
            topic.partitions.map {
                FetchInterest.Key(topicID: topic.topicID, topic: topic.topic, partition: $0)
            }
        }
    }

    // MARK: Responses

    private func answer(
        _ state: PendingFetch, _ findings: FetchFindings, _ context: RequestContext
    ) {
        if state.reader.isReplica { countThrottled(findings, now: context.now) }
        countSent(findings, toFollower: state.reader.isReplica)
        if let limit = state.limit {
            limit.bucket.use(findings.bytes, rate: limit.rate, now: context.now)
        }
        var built = FetchAnswer(
            session: state.session, told: findings.told, version: context.apiVersion,
            hints: LeaderHints(view, listener: context.listener))
        let throttleMs = max(state.throttleMs, context.throttleMs)
        answer(
            context, partitions: findings.told.count, slices: findings.served.compactMap(\.slice)
        ) { writer throws(WireError) in
            try built.encode(to: &writer, throttleMs: throttleMs)
        }
        if state.keepsSession { built.noteInSession() }
    }
}
