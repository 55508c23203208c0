import BrokerMetrics
import ClusterController
import ClusterPeers
import KafkaCoordinators
import KafkaProtocol
import KafkaReplication
import KafkaWire
import LogStorage

/// Replicates some of this node's partitions from one leader: fetches records, appends them, and
/// truncates records that the leader does not have.
///
/// The fetcher is *fetching* (a request is in flight), *syncing* (in `flushed` mode, the last
/// response's records are not on disk yet), *backing off* after a connection failure, or idle. For
/// partition states, see `FetchedPartition.Phase`.
///
/// A request may wait at the leader for a long time. Partitions that become fetchable meanwhile are
/// sent in a second request, which makes the leader respond to the first. A leader that does not do
/// so handles the second request after the first, and is never offered a `QuietPoll`.
///
/// The leader treats the fetch offset as replicated, so in `flushed` mode the fetcher sends a
/// request only after all appended records are synced, or omits the partitions that are catching
/// up or on a slow disk. Used only on its event loop.
final class ReplicaFetcher: Resumable {
    let id: FetcherID
    private var partitions: [ReplicaKey: FetchedPartition] = [:]
    /// The partitions that lacked committed records after the last response, and how many.
    private var lags: [ReplicaKey: Int64] = [:]
    private var session = FetcherSession()
    /// Whether the last request offered a quiet poll.
    private var hasOfferedQuietPoll = false
    /// The partitions that the next request must add, update or remove.
    private var changed = ReplicaKeyList()
    /// The number of in-flight requests.
    private var outstanding = 0
    /// The responses that are not yet processed. No request is sent meanwhile.
    private var received: [ReceivedFetch] = []
    /// A counter that gives each Fetch request its sequence number.
    private var requests = 0
    /// Partitions whose records are not on disk, and the ticket that is woken when they are.
    private var unsynced = ReplicaKeyList()
    private var syncTicket: WaitTicket?
    /// The partitions that are backing off, with their end times, and the earliest of those times
    /// (monotonic ns).
    private var backingOff: [ReplicaKey: Int64] = [:]
    private var nextBackoffEnd = Int64.max
    private var backoff = FetcherBackoff()
    private let watchdog = FetcherWatchdog()
    private let logStarts = LogStartWrites()
    private var clockReports = ClockReports()
    private var connectionReports = FailureThrottle()
    private var partitionReports = FailureThrottle()
    /// The reported failure, while the leader is registered without the inter-broker listener.
    private var missingListener: String?

    /// The Fetch versions that the fetcher uses: those with topic ids and the broker epoch.
    static let versions: ClosedRange<Int16> = 15...FetchRequest.validVersions.upperBound

    /// The longest backoff after a failed rebuild, in ms. Each attempt costs store requests.
    private static let maxRebuildPauseMs: Int64 = 5000
    /// How long an empty replica tries to skip the uploaded records before it copies the leader's
    /// local log instead, in ms.
    private static let skipTimeoutMs: Int64 = 5000

    /// The interval at which a partition that lacks disk space is fetched, in ms.
    private static let noSpacePauseMs: Int64 = 1000

    init(_ id: FetcherID) { self.id = id }

    /// The largest lag of any partition, in committed records.
    var lag: Int64 { lags.values.max() ?? 0 }
    /// Why the last fetch failed as a whole; `nil` if it succeeded.
    var lastFailure: String? { missingListener ?? backoff.lastFailure }

    // MARK: Followed partitions

    /// Applies a new partition assignment to this replica fetcher: starts fetching the partitions
    /// that are new or have a new leader epoch, and drops those that are no longer assigned.
    func adopt(_ plan: FetcherPlan, changed: [ReplicaKey]?, on loop: BrokerLoop) {
        let (gone, new) = plan.difference(from: partitions, among: changed)
        for key in gone.sortedKeys { drop(key) }
        for key in new.sortedKeys {
            partitions[key] = new[key]
            lags[key] = nil
            begin(key, on: loop)
        }
        if !new.isEmpty { backoff.leaderElected() }
        step(on: loop)
    }

    /// Drops all partitions. Ends a quiet poll, which would delay the next fetcher that uses the
    /// connection.
    func stop(on loop: BrokerLoop) {
        partitions = [:]
        guard hasOfferedQuietPoll, outstanding > 0, let endpoint = loop.view.endpoint(of: id.leader)
        else { return }
        let settings = loop.view.settings
        send(
            session.closingRequest(node: settings.nodeID, settings.replication), to: endpoint,
            on: loop)
    }

    /// Tries to send a Fetch request after a metadata change, which may have provided the leader's
    /// address.
    func viewChanged(on loop: BrokerLoop) { step(on: loop) }

    private func drop(_ key: ReplicaKey) {
        partitions[key] = nil
        lags[key] = nil
        changed.append(key)
    }

    /// Determines where a partition resumes fetching. A log with records but no epochs has an old
    /// format and is truncated to its high watermark (KIP-101).
    private func begin(_ key: ReplicaKey, on loop: BrokerLoop) {
        guard let partition = partitions[key] else { return }
        let uncommitted: Offset? = partition.cell.locked { replica in
            let log = replica.log
            guard replica.follows(id.leader, in: partition.epoch), log.latestEpoch == .none,
                log.logEndOffset > replica.highWatermark
            else { return nil }
            return replica.highWatermark
        }
        if let uncommitted {
            truncate(key, .init(kind: .end, offset: uncommitted), on: loop)
        } else {
            locate(key, on: loop)
        }
    }

    /// Reads the partition's fetch position from its log, once the log is on disk.
    private func locate(_ key: ReplicaKey, on loop: BrokerLoop) {
        guard var partition = partitions[key] else { return }
        let ticket = syncTicket ?? loop.delayed.newTicket()
        let replica = partition.cell.enter()
        guard replica.follows(id.leader, in: partition.epoch) else {
            partition.cell.leave()
            return drop(key)
        }
        partition.fetchedBy = nil
        partition.wasInSync = replica.isInSync(loop.view.settings.nodeID)
        partition.wasCatchingUp = replica.isCatchingUp
        let position = replica.fetchPosition(
            durability: loop.view.settings.durability, ticket: ticket)
        if let position {
            partition.phase = .ready(position)
        } else {
            partition.phase = .syncing
            loop.requestFlush(replica, partition.cell)
            unsynced.append(key)
            syncTicket = ticket
            loop.delayed.resume(self, whenWoken: ticket)
        }
        partition.cell.leave()
        partitions[key] = partition
        changed.append(key)
        guard let position, position.storedStartOffset < position.logStartOffset else { return }
        logStarts.store(partition.cell, on: loop) { [weak self, unowned loop] in
            guard let self, self.partitions[key]?.hasUnreportedStart == true else { return }
            self.locate(key, on: loop)
            self.step(on: loop)
        }
    }

    // MARK: Resumption

    func resume(on loop: BrokerLoop, now: ClockReading) {
        backoff.expire(now: now)
        let synced = unsynced.removeAll { key in
            guard let partition = partitions[key], partition.phase == .syncing else { return true }
            return partition.cell.locked { replica in
                !replica.follows(id.leader, in: partition.epoch)
                    || replica.isSynced(durability: loop.view.settings.durability)
            }
        }
        if !synced.isEmpty {
            if unsynced.isEmpty { syncTicket = nil }
            for key in synced where partitions[key]?.phase == .syncing { locate(key, on: loop) }
        }
        if let syncTicket { loop.delayed.resume(self, whenWoken: syncTicket) }
        endPauses(by: now, on: loop)
        step(on: loop)
    }

    private func endPauses(by now: ClockReading, on loop: BrokerLoop) {
        guard nextBackoffEnd <= now.monotonicNs else { return }
        let ended = backingOff.filter { $0.value <= now.monotonicNs }
        for key in ended.keys { backingOff[key] = nil }
        nextBackoffEnd = .max
        if let next = backingOff.values.min() { scheduleBackoffEnd(at: next, on: loop) }
        for key in partitions.filter({ ended[$0.key] != nil }).sortedKeys {
            guard let partition = partitions[key], case .backingOff = partition.phase else {
                continue
            }
            if let pauseMs = watchdog.pauseMs(partition.cell, on: loop)
                ?? partition.throttledPauseMs(now, on: loop)
            {
                backOff(key, until: now.deadline(afterMs: pauseMs), on: loop)
            } else {
                locate(key, on: loop)
            }
        }
    }

    private func scheduleBackoffEnd(at instant: Int64, on loop: BrokerLoop) {
        guard instant < nextBackoffEnd else { return }
        nextBackoffEnd = instant
        loop.delayed.resume(self, at: instant)
    }

    /// Sends the next Fetch request unless the fetcher is backing off, awaits a disk sync or has
    /// nothing to fetch. A second request may be in flight only to add partitions to an open
    /// session.
    private func step(on loop: BrokerLoop) {
        guard unsynced.keys.allSatisfy({ mayOmit(partitions[$0]) }) else {
            return watchdog.arm(for: self, on: loop)
        }
        guard !backoff.isActive, !partitions.isEmpty, received.isEmpty,
            outstanding == 0 || outstanding == 1 && !session.isFull && hasNews
        else { return }
        guard let endpoint = loop.view.endpoint(of: id.leader) else {
            reportMissingListener(on: loop)
            return loop.fetchers.awaitAddress(for: self)
        }
        missingListener = nil
        requests += 1
        var items: [FetcherSession.Item] = []
        var gone: [ReplicaKey] = []
        let named = changed.takeAll()
        for key in session.isFull ? partitions.sortedKeys : named {
            guard let partition = partitions[key], case .ready(let position) = partition.phase
            else {
                gone.append(key)
                continue
            }
            items.append(
                .init(
                    key: key, epoch: partition.epoch, position: position,
                    isProbe: partition.lacksSpace))
            partitions[key]?.fetchedBy = requests
        }
        guard !items.isEmpty || partitions.values.contains(where: \.isRequested) else {
            // Nothing to fetch now; the removals are sent with the next request.
            for key in gone { changed.append(key) }
            return watchdog.arm(for: self, on: loop)
        }
        let settings = loop.view.settings
        var request = session.request(
            items, gone: gone, node: settings.nodeID, settings.replication)
        clockReports.add(to: &request)
        // A leader that waits for an omitted partition would take a quiet poll for a broken link.
        if items.isEmpty, unsynced.isEmpty, request.rackID.isEmpty,
            let waitMs = settings.replication.quietWaitMs,
            loop.view.image.supportsLongPolls(broker: id.leader.rawValue)
        {
            request.offerQuietPoll(waitMs: waitMs)
        }
        send(request, to: endpoint, on: loop)
    }

    private func send(_ request: FetchRequest, to endpoint: PeerEndpoint, on loop: BrokerLoop) {
        outstanding += 1
        hasOfferedQuietPoll = request.offersQuietPoll
        let number = requests
        let generation = session.generation
        loop.sendRequest(
            id.leader, at: endpoint, lane: .replica(id.number), request, versions: Self.versions,
            timeoutMs: loop.view.settings.replication.socketTimeoutMs
        ) { [weak self, unowned loop] outcome, now in
            self?.handleResponse(number, outcome, of: generation, now: now, on: loop)
        }
    }

    /// Returns whether the next request need not wait for the partition's sync.
    private func mayOmit(_ partition: FetchedPartition?) -> Bool {
        watchdog.isSlow(partition?.cell) || partition?.wasCatchingUp == true && !session.isFull
    }

    /// Whether a fetchable partition is missing from the in-flight request.
    private var hasNews: Bool {
        changed.keys.contains { key in
            guard let partition = partitions[key], case .ready = partition.phase else {
                return false
            }
            return !partition.isRequested
        }
    }

    // MARK: Responses

    private func handleResponse(
        _ request: Int, _ outcome: PeerOutcome, of generation: Int, now: ClockReading,
        on loop: BrokerLoop
    ) {
        outstanding -= 1
        guard loop.fetchers.isCurrent(self) else { return }
        guard generation == session.generation else { return step(on: loop) }
        let response: FetchResponse
        switch outcome.decoded(FetchResponse.self) {
        case .success(let decoded): response = decoded
        case .failure(let failure):
            let wasRefused = if case .refused = failure { true } else { false }
            return backOff(failure.description, wasRefused: wasRefused, now, on: loop)
        }
        guard response.errorCode == KafkaError.none.rawValue else {
            // A lost session only costs one full request; any other error causes a backoff.
            let error = KafkaError(rawValue: response.errorCode) ?? .unknownServerError
            guard error.isFetchSessionError, !session.isFull else {
                return backOff(error.name, now, on: loop)
            }
            sometimes(.fetchSessionLost)
            session.reset()
            return step(on: loop)
        }
        backoff.succeeded()
        watchdog.responded(on: loop)
        clockReports.responded(at: now)
        if connectionReports.ends() {
            loop.emit(.report(.replication(.fetchResumed(leader: id.leader.rawValue))))
        }
        session.accepted(response.sessionID)
        guard case .answered(_, let body) = outcome else { return }
        received.append(ReceivedFetch(response, body: body, to: request))
        guard received.count == 1 else { return }
        loop.inSlices(now: now) { [weak self, unowned loop] budget, now in
            self?.process(&budget, now: now, on: loop) ?? true
        }
    }

    /// Processes the received partitions in order. Returns whether none is left.
    private func process(_ budget: inout WorkBudget, now: ClockReading, on loop: BrokerLoop) -> Bool
    {
        while let body = received.first?.body {
            while let (key, data) = received[0].next(&budget) {
                received[0].prefetch { partitions[$0]?.cell }
                // The fetch offset may have changed since the request, as after a truncation.
                guard partitions[key]?.fetchedBy ?? .max <= received[0].request else { continue }
                // Bytes have no padding.
                handlePartition(data, unsafe body.span.bytes, for: key, now: now, on: loop)
            }
            guard received[0].isFinished else { return false }
            received.removeFirst()
        }
        step(on: loop)
        return true
    }

    private func reportMissingListener(on loop: BrokerLoop) {
        guard missingListener == nil, let reason = loop.view.missingListener(of: id.leader) else {
            return
        }
        missingListener = reason
        reportFailure(reason, on: loop)
    }

    private func reportFailure(_ reason: String, on loop: BrokerLoop) {
        let event = ReplicationEvent.fetchFailed(
            leader: id.leader.rawValue, partitions: partitions.count, reason: reason)
        loop.emit(.report(.replication(event)))
    }

    /// Backs off after a connection failure.
    private func backOff(
        _ reason: String, wasRefused: Bool = false, _ now: ClockReading, on loop: BrokerLoop
    ) {
        session.reset()
        sometimes(.fetcherRests)
        let instant = backoff.failed(
            reason, wasRefused: wasRefused, maxMs: loop.view.settings.replication.backoffMs,
            now: now, using: &loop.random)
        if connectionReports.shouldReport(failures: backoff.failures, now: now) {
            reportFailure(reason, on: loop)
        }
        loop.delayed.resume(self, at: instant)
    }

    private func pauseMs(_ failures: Int, upTo limit: Int64, on loop: BrokerLoop) -> Int64 {
        let longest = max(limit, loop.view.settings.replication.backoffMs)
        let backoff = Backoff(first: FetcherBackoff.firstPauseMs, longest: longest)
        return backoff.delay(after: min(failures, 10) + 1)
    }

    /// Processes the response for one partition.
    private func handlePartition(
        _ data: FetchResponse.PartitionData, _ body: RawSpan, for key: ReplicaKey,
        now: ClockReading, on loop: BrokerLoop
    ) {
        guard let partition = partitions[key], case .ready(let position) = partition.phase
        else { return }
        if let pauseMs = watchdog.pauseMs(partition.cell, on: loop) {
            return backOff(key, until: now.deadline(afterMs: pauseMs), on: loop)
        }
        switch KafkaError(rawValue: data.errorCode) ?? .unknownServerError {
        case .none: break
        case .offsetOutOfRange: return findLeaderOffsets(key, now: now, on: loop)
        case .offsetMovedToTieredStorage: return rebuild(key, .moved, on: loop)
        case let error: return pause(key, because: error.name, now: now, on: loop)
        }
        if let target = FollowerTruncation.Target.divergence(data, body, from: position) {
            guard partition.disputes(target, from: id.leader, on: loop) else {
                return truncate(key, target, on: loop)
            }
            return locate(key, on: loop)
        }
        // The high watermark never passes a replica that is in sync.
        if data.highWatermark > position.offset.rawValue, partition.maySkip(now: now, on: loop) {
            partitions[key]?.skipDeadline =
                partition.skipDeadline ?? now.deadline(afterMs: Self.skipTimeoutMs)
            return rebuild(key, .empty, on: loop)
        }
        let records = if case .inFrame(let range) = data.records { range } else { 0..<0 }
        if data.highWatermark > position.offset.rawValue || !partition.wasInSync {
            let needsReview = partitions[key]?.needsReview(
                body.extracting(records), at: position.offset,
                highWatermark: Offset(data.highWatermark), now: now, on: loop)
            if needsReview == true { return reviewGap(key, data, now: now, on: loop) }
        } else if partition.acceptsGapsUntilMs != nil {
            partitions[key]?.acceptsGapsUntilMs = nil
        }
        let fits =
            records.isEmpty && !partition.lacksSpace
            || loop.hasSpace(toReplicate: records.count, in: partition.cell)
        if partition.lacksSpace == fits { partitions[key]?.lacksSpace = !fits }
        let reached: PartitionReplica.FetchPosition
        do {
            reached = try partition.append(
                data, body.extracting(fits ? records : 0..<0), from: id.leader, at: position,
                on: loop)
        } catch {
            return pause(key, because: error.description, now: now, on: loop)
        }
        partitions[key]?.failures = 0
        let lag = data.highWatermark - reached.offset.rawValue
        if lag > 0 || !lags.isEmpty { lags[key] = lag > 0 ? lag : nil }
        guard fits else {
            return backOff(key, until: now.deadline(afterMs: Self.noSpacePauseMs), on: loop)
        }
        guard reached != position || partition.lacksSpace else { return }
        if let pauseMs = partition.throttle(data, at: reached, now: now, on: loop) {
            backOff(key, until: now.deadline(afterMs: pauseMs), on: loop)
        } else {
            locate(key, on: loop)
        }
    }

    /// Excludes a partition from fetches for a backoff period.
    private func pause(
        _ key: ReplicaKey, because reason: String = "its log cannot be aligned with the leader's",
        upToMs limit: Int64 = 0, now: ClockReading, on loop: BrokerLoop
    ) {
        guard let partition = partitions[key] else { return }
        let instant = now.deadline(afterMs: pauseMs(partition.failures, upTo: limit, on: loop))
        partitions[key]?.failures += 1
        if partitionReports.shouldReport(failures: partition.failures + 1, now: now) {
            loop.emit(
                .report(
                    .replication(
                        .cannotFollow(
                            partition.cell.topicPartition, leader: id.leader.rawValue,
                            reason: reason))))
        }
        backOff(key, until: instant, on: loop)
    }

    private func backOff(_ key: ReplicaKey, until instant: Int64, on loop: BrokerLoop) {
        suspend(key, .backingOff(until: instant))
        backingOff[key] = instant
        scheduleBackoffEnd(at: instant, on: loop)
    }

    /// Excludes a partition from fetches while it is in `phase`.
    private func suspend(_ key: ReplicaKey, _ phase: FetchedPartition.Phase) {
        partitions[key]?.phase = phase
        partitions[key]?.fetchedBy = nil
        changed.append(key)
    }

    /// Returns whether the partition is still in `phase`, with the same replica and leader epoch.
    private func isUnchanged(_ partition: FetchedPartition, in phase: FetchedPartition.Phase)
        -> Bool
    {
        guard let current = partitions[ReplicaKey(partition.cell)] else { return false }
        return current.phase == phase && current.cell === partition.cell
            && current.epoch == partition.epoch
    }

    // MARK: Truncation

    /// Truncates the log on an I/O thread, then resumes fetching from its new end.
    private func truncate(
        _ key: ReplicaKey, _ target: FollowerTruncation.Target, on loop: BrokerLoop
    ) {
        guard let partition = partitions[key] else { return }
        if partition.cell.locked(target.needsRebuild) { return rebuild(key, .diverged, on: loop) }
        suspend(key, .truncating)
        let truncation = FollowerTruncation(
            cell: partition.cell, leader: id.leader, epoch: partition.epoch, target: target,
            view: loop.view)
        loop.inBackground({ $0 = truncation.run() }) { [weak self, unowned loop] _, now in
            guard let self, self.isUnchanged(partition, in: .truncating) else { return }
            // The leader's next response may truncate further. Back off if there was no progress,
            // to avoid an endless loop.
            if case .ready(let before) = partition.phase, partition.cell.position == before {
                self.pause(key, now: now, on: loop)
            } else {
                self.locate(key, on: loop)
            }
            self.step(on: loop)
        }
    }

    /// Runs a `GapReview` on an I/O thread, then fetches again.
    private func reviewGap(
        _ key: ReplicaKey, _ data: FetchResponse.PartitionData, now: ClockReading,
        on loop: BrokerLoop
    ) {
        guard let partition = partitions[key] else { return }
        suspend(key, .reviewing)
        let review = GapReview(
            cell: partition.cell, leader: id.leader, epoch: partition.epoch,
            start: Offset(data.logStartOffset), view: loop.view, wallMs: now.wallMs)
        loop.inBackground({ review.run(&$0) }) { [weak self, unowned loop] outcome, ended in
            guard let self, self.isUnchanged(partition, in: .reviewing) else { return }
            switch outcome {
            case .harmless(let ms):
                self.partitions[key]?.acceptGaps(forMs: ms, now: now)
                self.locate(key, on: loop)
            case .emptied: self.locate(key, on: loop)
            case .postponed(let reason): self.pause(key, because: reason, now: ended, on: loop)
            }
            self.step(on: loop)
        }
    }

    /// Handles an out-of-range fetch offset by requesting the leader's log start and end offsets.
    private func findLeaderOffsets(_ key: ReplicaKey, now: ClockReading, on loop: BrokerLoop) {
        guard let partition = partitions[key],
            let leader = queries(about: partition, lane: .replica(id.number), on: loop)
        else { return pause(key, now: now, on: loop) }
        sometimes(.followerOutOfRange)
        suspend(key, .comparing)
        leader.offsets([.latest, .earliest], on: loop) { [weak self, unowned loop] found, now in
            guard let self, self.isUnchanged(partition, in: .comparing) else { return }
            let (end, last) = partition.cell.locked {
                ($0.log.logEndOffset, $0.log.epoch(of: $0.log.logEndOffset - 1))
            }
            switch (found[.earliest]?.offset, found[.latest]?.offset) {
            case (_?, let latest?) where latest < end:
                self.truncate(key, .init(kind: .end, offset: latest), on: loop)
            case (let earliest?, _?) where earliest > end:
                // Records of a later epoch than the leader's first were never in the leader's log.
                let first = found[.earliest]?.epoch ?? .none
                let hasDiverged = first != .none && last > first
                self.truncate(
                    key, .init(kind: .start, offset: earliest, hasDiverged: hasDiverged), on: loop)
            default: self.pause(key, now: now, on: loop)
            }
            self.step(on: loop)
        }
    }

    /// Returns `nil` if the leader's address is unknown.
    private func queries(
        about partition: FetchedPartition, lane: PeerLane, on loop: BrokerLoop
    ) -> LeaderQueries? {
        loop.view.endpoint(of: id.leader).map {
            LeaderQueries(
                partition: partition.cell.topicPartition, leader: id.leader, epoch: partition.epoch,
                endpoint: $0, lane: lane)
        }
    }

    // MARK: Tiered storage

    /// Restarts the log after records that are in the remote store, then resumes fetching.
    private func rebuild(_ key: ReplicaKey, _ cause: ReplicaRebuild.Cause, on loop: BrokerLoop) {
        // The control lane does not wait behind this fetcher's long poll.
        guard let partition = partitions[key],
            let leader = queries(about: partition, lane: .control, on: loop)
        else { return locate(key, on: loop) }
        suspend(key, .rebuilding)
        let before = partition.cell.position
        ReplicaRebuild(cause, partition.cell, leader: leader, on: loop) {
            [weak self, unowned loop] failure, now in
            guard let self, self.isUnchanged(partition, in: .rebuilding) else { return }
            if let failure {
                let limit = cause == .empty ? 0 : Self.maxRebuildPauseMs
                self.pause(key, because: failure, upToMs: limit, now: now, on: loop)
            } else if cause != .empty, partition.cell.position == before {
                self.pause(key, upToMs: Self.maxRebuildPauseMs, now: now, on: loop)
            } else {
                self.partitions[key]?.skipDeadline = cause == .diverged ? nil : .min
                self.locate(key, on: loop)
            }
            self.step(on: loop)
        }.start()
    }
}
