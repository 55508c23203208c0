import KafkaProtocol
import KafkaReplication
import KafkaWire

/// The fetch sessions of one event loop (KIP-227), with each session's delayed fetch and its watch,
/// which tracks the partitions that may have changed so that idle ones are not read (ADR 26).
///
/// Watches register partitions and timers with the loop's `DelayedRequests`, so the methods that
/// start or end one take it as a parameter.
struct FetchSessions {
    /// The fetch session that serves one request. `keeps` is `false` for a temporary session that
    /// is discarded after the response.
    typealias Opened = (session: FetchSession, isIncremental: Bool, keeps: Bool)

    private var cache: FetchSessionCache
    /// Set when a client gets no session because the cache is full.
    var wasFull = false
    /// The delayed fetch of each session that has one.
    private var polls: [Int32: WaitTicket] = [:]
    private var watches: [Int32: SessionWatch] = [:]
    /// The number of views published so far.
    private(set) var viewNumber = 0
    /// The delayed fetches of followers whose metadata may be newer than this node's.
    private var awaitingView: Set<WaitTicket> = []

    /// A fetch session stops tracking changes in its partitions if it receives no request for a
    /// whole interval of this many ms.
    static let watchIdleMs: Int64 = 30_000

    /// - Parameter slots: the maximum number of sessions.
    init(slots: Int) { cache = FetchSessionCache(slots: slots) }

    /// Adds the number of sessions and evictions to `report`.
    func count(into report: inout LoopReport) {
        report.fetchSessions = cache.count
        report.evictedFetchSessions = cache.evictions
    }

    // MARK: Sessions

    /// Creates, continues or closes the request's session, according to its session id and epoch.
    ///
    /// - Parameters:
    ///   - added: the partitions that the request names.
    ///   - isFollower: whether the requester is an authorized follower.
    mutating func open(
        _ request: FetchRequest, naming added: [FetchInterest], isFollower: Bool,
        _ context: RequestContext, using random: inout SplitMix64, _ delayed: inout DelayedRequests
    ) -> Result<Opened, KafkaError> {
        let usesIDs = context.apiVersion >= 13
        let now = context.now.monotonicMs
        switch (request.sessionID, request.sessionEpoch) {
        case (let id, -1):
            close(id, &delayed)
            return .success((.sessionless(added, usesTopicIDs: usesIDs), false, false))
        case (let id, 0):
            close(id, &delayed)
            guard !added.isEmpty,
                let session = cache.create(
                    usesTopicIDs: usesIDs, isPrivileged: isFollower, now: now, using: &random)
            else {
                if !added.isEmpty { wasFull = true }
                return .success((.sessionless(added, usesTopicIDs: usesIDs), false, false))
            }
            // End any change tracking that an evicted session with the same id has left behind.
            endWatch(of: session.id, &delayed)
            session.update(with: added, forgetting: [])
            return .success((session, false, true))
        case (let id, let epoch):
            switch cache.resume(id: id, epoch: epoch, usesTopicIDs: usesIDs, now: now) {
            case .failure(let error): return .failure(error)
            case .success(let session):
                let forgotten = request.forgottenPartitions
                if !forgotten.isEmpty { watches[id]?.forget(forgotten, &delayed) }
                session.update(with: added, forgetting: forgotten)
                guard session.isEmpty else { return .success((session, true, true)) }
                // The session has no partitions left, so it ends with this response.
                close(id, &delayed)
                return .success((.sessionless([], usesTopicIDs: usesIDs), false, false))
            }
        }
    }

    private mutating func close(_ id: Int32, _ delayed: inout DelayedRequests) {
        guard id != 0 else { return }
        cache.remove(id: id)
        endWatch(of: id, &delayed)
    }

    // MARK: Delayed fetches

    /// The number of sessions with a delayed fetch.
    var pollCount: Int { polls.count }

    /// Records that `fetch` is delayed under `ticket`.
    mutating func startPoll(_ fetch: PendingFetch, _ ticket: WaitTicket) {
        if fetch.keepsSession { polls[fetch.session.id] = ticket }
    }

    /// Wakes the delayed fetch under `ticket` at the next view.
    mutating func awaitView(_ ticket: WaitTicket) { awaitingView.insert(ticket) }

    /// Records that the fetch under `ticket` has stopped waiting.
    mutating func endPoll(_ fetch: PendingFetch, _ ticket: WaitTicket) {
        if !awaitingView.isEmpty { awaitingView.remove(ticket) }
        guard fetch.keepsSession, polls[fetch.session.id] == ticket else { return }
        polls[fetch.session.id] = nil
    }

    /// Returns the ticket of a session's delayed fetch.
    func poll(of session: Int32) -> WaitTicket? { polls[session] }

    /// Removes and returns the ticket of a session's delayed fetch.
    mutating func takePoll(of session: Int32) -> WaitTicket? {
        session == 0 ? nil : polls.removeValue(forKey: session)
    }

    // MARK: Watches

    /// The number of fetch sessions that track which of their partitions have changed.
    var watchCount: Int { watches.count }

    /// Returns the tracker of changed partitions for the fetch's session, or `nil` if it has none
    /// and all its partitions must be read each time.
    func watch(of fetch: PendingFetch) -> SessionWatch? {
        fetch.keepsSession ? watches[fetch.session.id] : nil
    }

    /// Starts, keeps or ends the tracking of changed partitions for the fetch's session, and
    /// returns the tracker. Authorized followers and consumers that long-poll get one. The session
    /// must have no delayed fetch.
    mutating func updateWatch(
        for fetch: PendingFetch, now: ClockReading, _ delayed: inout DelayedRequests
    ) -> SessionWatch? {
        guard fetch.keepsSession else { return nil }
        let id = fetch.session.id
        let isWatched = fetch.reader.isReplica ? !fetch.isForbidden : fetch.waitsForWakes
        if let watch = watches[id] {
            if isWatched, watch.reader == fetch.reader { return watch }
            endWatch(of: id, &delayed)
        }
        guard isWatched else { return nil }
        let watch = SessionWatch(fetch.session, fetch.reader)
        watches[id] = watch
        Self.scheduleIdleCheck(of: watch, now: now, &delayed)
        return watch
    }

    /// Makes the next request of each consumer's session read all its partitions, because the
    /// cluster metadata has changed. Returns the delayed fetches to wake.
    mutating func viewChanged() -> [WaitTicket] {
        viewNumber += 1
        defer { awaitingView = [] }
        return awaitingView.sorted { $0.request < $1.request }
    }

    private mutating func endWatch(of session: Int32, _ delayed: inout DelayedRequests) {
        watches.removeValue(forKey: session)?.end(&delayed)
    }

    private static func scheduleIdleCheck(
        of watch: SessionWatch, now: ClockReading, _ delayed: inout DelayedRequests
    ) {
        // The checks of all sessions share one wakeup.
        let due = (now.monotonicMs / watchIdleMs + 1) * watchIdleMs
        // A weak reference would slow every retain and release of the watch.
        watch.idleCheckMs = due
        _ = delayed.whenWoken(orAt: due * 1_000_000) { [id = watch.session.id] loop, now in
            loop.fetchSessions.checkIdle(id, due: due, now: now, &loop.delayed)
        }
    }

    private mutating func checkIdle(
        _ id: Int32, due: Int64, now: ClockReading, _ delayed: inout DelayedRequests
    ) {
        guard let watch = watches[id], watch.idleCheckMs == due else { return }
        guard watch.isUsed || polls[id] != nil else { return endWatch(of: id, &delayed) }
        watch.isUsed = false
        Self.scheduleIdleCheck(of: watch, now: now, &delayed)
    }
}

extension FetchRequest {
    /// The partitions that the request removes from its session.
    fileprivate var forgottenPartitions: [FetchInterest.Key] {
        forgottenTopicsData.flatMap { topic in
            topic.partitions.map {
                FetchInterest.Key(topicID: topic.topicID, topic: topic.topic, partition: $0)
            }
        }
    }
}
