import KafkaProtocol
import KafkaReplication
import KafkaSecurity
import KafkaWire
import LogStorage

extension API {
    /// Clients need READ on the topics; followers and members of the metadata quorum need
    /// CLUSTER_ACTION.
    static let fetch = API(
        FetchRequest.self, needs: .named((.read, .topic), (.clusterAction, .cluster))
    ) { loop, request, context in
        if context.serves.contains(.controller) {
            guard loop.view.allows(.clusterAction, context) else {
                return loop.respond(request.denial(version: context.apiVersion), to: context)
            }
            loop.toQuorum(.fetch(request), context)
        } else {
            FetchHandler(loop: loop).fetch(request, context)
        }
    }
}

/// Fetch (key 1): returns records from the requested offsets up to the high watermark, the last
/// stable offset (for `read_committed`) or the log end offset (for a follower). Waits up to
/// `maxWaitMs` for `minBytes`.
struct FetchHandler {
    let loop: BrokerLoop

    func fetch(_ request: FetchRequest, _ context: RequestContext) {
        expirePoll(of: request.sessionID)
        let named = interests(of: request)
        let reader = FetchReader(request, version: context.apiVersion)
        let isFollower =
            reader.isReplica
            && loop.allows(.clusterAction, .cluster, ACLResource.clusterName, context)
        if isFollower, case .replica(let broker, _) = reader {
            recordContact(request, of: broker, now: context.now)
            if request.sessionEpoch == -1, request.rackID == DelayReport.marker {
                return exchangeDelays(request, with: broker, context)
            }
        }
        let opened = loop.fetchSessions.open(
            request, naming: named, isFollower: isFollower, context, using: &loop.random,
            &loop.delayed)
        guard case .success(let session) = opened else {
            if case .failure(let error) = opened {
                loop.respond(FetchResponse(errorCode: error.rawValue), to: context)
            }
            return
        }
        let state = PendingFetch(
            session: session.session, isIncremental: session.isIncremental,
            keepsSession: session.keeps, request: request, reader: reader)
        var context = context
        if state.reader.isReplica {
            state.isForbidden = !isFollower
            loop.meter.reclassify(&context.times, as: .followerFetch)
        }
        let view = loop.fetchSessions.viewNumber
        loop.fetchSessions.updateWatch(for: state, now: context.now, &loop.delayed)?.requested(
            named, view: view, now: context.now.monotonicNs, &loop.delayed)
        if !state.reader.isReplica, let limit = loop.limit(.fetch, context) {
            state.limit = limit
            state.throttleMs = loop.mute(limit, context)
            // A throttled consumer gets no records at all: any read would return at least one whole
            // batch, whatever the byte limit.
            state.quotaBytes = state.throttleMs > 0 ? 0 : limit.burst
            if state.throttleMs > 0 { return sendResponse(state, readAll(state, context), context) }
        }
        attempt(state, context, loop.delayed.newTicket())
    }

    /// Responds if enough data is available, otherwise delays the fetch.
    private func attempt(_ state: PendingFetch, _ context: RequestContext, _ ticket: WaitTicket) {
        let maxWaitMs = state.request.maxWaitMs
        let found = readAll(state, context, awaiting: maxWaitMs > 0 ? ticket : nil)
        guard found.cold.isEmpty else { return warm(found.cold, state, context, ticket) }
        if !state.unsynced.isEmpty, !state.hasAwaitedSync {
            state.cancel(ticket)
            state.hasAwaitedSync = true
            return loop.whenReadable(
                state.unsynced, .awaited, maxWaitMs: state.maxSyncWaitMs, now: context.now
            ) { FetchHandler(loop: $0).attempt(state, context, ticket) }
        }
        if let remote = state.remote {
            return respondOrAwait(remote, found, state, context, ticket, expired: false)
        }
        if found.isEnough || maxWaitMs <= 0 {
            state.cancel(ticket)
            return sendResponse(state, found, context)
        }
        loop.fetchSessions.startPoll(state, ticket)
        let expiry = deadline(of: state, now: context.now)
        loop.delayed.add(
            PendingRequest(context: context, kind: .fetch(state)), ticket: ticket, deadline: expiry)
    }

    /// Completes the session's delayed fetch when the client sends a new one. The client now wants
    /// different data, and the earlier fetch must not delay it.
    private func expirePoll(of session: Int32) {
        if let ticket = loop.fetchSessions.takePoll(of: session) { expire(ticket) }
    }

    /// Responds to the fetch that waits under `ticket`, if any, as if its wait had ended.
    func expire(_ ticket: WaitTicket, onlyIfQuiet: Bool = false) {
        guard let waiting = loop.delayed[ticket], case .fetch(let state) = waiting.kind,
            !onlyIfQuiet || state.isQuietPoll
        else { return }
        retry(state, waiting.context, ticket: ticket, expired: true)
    }

    /// Reads again for a delayed fetch that was woken or has expired, and responds if it can.
    func retry(
        _ state: PendingFetch, _ context: RequestContext, ticket: WaitTicket, expired: Bool
    ) {
        guard !state.isWarming else { return }
        state.cancel(ticket)
        let found = readAll(state, context, awaiting: expired ? nil : ticket)
        guard found.cold.isEmpty else { return warm(found.cold, state, context, ticket) }
        if let remote = state.remote {
            return respondOrAwait(remote, found, state, context, ticket, expired: expired)
        }
        guard expired || found.isEnough || (state.isQuietPoll && !isQuiet(state)) else { return }
        state.cancel(ticket)
        loop.delayed.remove(ticket)
        loop.fetchSessions.endPoll(state, ticket)
        sendResponse(state, found, context)
    }

    // MARK: Uncached data

    /// Prefetches the records into memory off the event loop, which must not block on the disk.
    private func warm(
        _ cold: [FileSlice], _ state: PendingFetch, _ context: RequestContext, _ ticket: WaitTicket
    ) {
        state.cancel(ticket)
        state.isWarming = true
        state.warmings += 1
        loop.delayed.add(
            PendingRequest(context: context, kind: .fetch(state)), ticket: ticket, deadline: nil)
        loop.emit(.warm(cold, ticket))
    }

    /// Resumes a fetch after its prefetch has finished. If the prefetch failed, the next read
    /// detects the error.
    func warmed(_ ticket: WaitTicket) {
        guard let request = loop.delayed[ticket], case .fetch(let state) = request.kind,
            state.isWarming
        else { return }
        state.isWarming = false
        loop.delayed.remove(ticket)
        attempt(state, request.context, ticket)
    }

    private func interests(of request: FetchRequest) -> [FetchInterest] {
        var interests: [FetchInterest] = []
        interests.reserveCapacity(request.topics.reduce(0) { $0 + $1.partitions.count })
        for topic in request.topics {
            for requested in topic.partitions {
                interests.append(
                    FetchInterest(
                        topicID: topic.topicID, topic: topic.topic, partition: requested.partition,
                        fetchOffset: Offset(requested.fetchOffset),
                        maxBytes: requested.partitionMaxBytes,
                        currentLeaderEpoch: LeaderEpoch(requested.currentLeaderEpoch),
                        lastFetchedEpoch: LeaderEpoch(requested.lastFetchedEpoch),
                        logStartOffset: Offset(requested.logStartOffset)))
            }
        }
        return interests
    }

    // MARK: Responses

    /// Sends the results, and charges them to the quotas.
    func sendResponse(
        _ state: PendingFetch, _ results: FetchResults, _ context: RequestContext
    ) {
        if case .replica(let broker, _) = state.reader, results.bytes > 0 {
            countThrottled(results, now: context.now)
            if results.served.contains(where: { !$0.isCatchUp }) {
                loop.view.withdrawals.contacts.recordSent(
                    bytes: results.bytes, to: broker, now: loop.meter.now / 1_000_000)
            }
        }
        loop.traffic.countSent(results, toFollower: state.reader.isReplica)
        if let limit = state.limit {
            limit.bucket.use(results.bytes, rate: limit.rate, now: context.now)
        }
        var built = FetchResponseEncoder(
            session: state.session, entries: results.entries, version: context.apiVersion,
            hints: LeaderHints(loop.view, listener: context.listener))
        let throttleMs = max(state.throttleMs, context.throttleMs)
        loop.respond(
            to: context, partitions: results.entries.count,
            slices: results.served.compactMap(\.slice)
        ) { writer throws(WireError) in
            try built.encode(to: &writer, throttleMs: throttleMs)
        }
        if state.keepsSession { built.recordInSession() }
    }
}

extension FetchRequest {
    /// Returns the response to a denied fetch of the metadata log. Before version 13 each partition
    /// has the error too, because the oldest versions have no top-level error.
    fileprivate func denial(version: Int16) -> FetchResponse {
        let code = KafkaError.clusterAuthorizationFailed.rawValue
        return FetchResponse(
            errorCode: code,
            responses: (version < 13 ? topics : []).map { topic in
                .init(
                    topic: topic.topic,
                    partitions: topic.partitions.map {
                        .init(partitionIndex: $0.partition, errorCode: code, highWatermark: -1)
                    })
            })
    }
}
