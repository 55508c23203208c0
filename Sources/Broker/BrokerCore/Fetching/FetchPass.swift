import KafkaProtocol
import KafkaReplication
import KafkaSecurity
import KafkaWire
import LogStorage
import PartitionCells

/// Reads the partitions of a Fetch request once. A delayed fetch repeats this each time it is
/// woken.
extension FetchHandler {
    /// Reads the fetch session's partitions within the request's byte limit. If the session tracks
    /// which partitions may have changed (`SessionWatch`), only those are read.
    ///
    /// - Parameter ticket: woken when a partition changes after it was read. Once enough data is
    ///   found, it is not registered with the remaining partitions.
    func readAll(
        _ state: PendingFetch, _ context: RequestContext, awaiting ticket: WaitTicket? = nil
    ) -> FetchResults {
        let session = state.session
        let watch = loop.fetchSessions.watch(of: state)
        let places = watch?.takeDirty(&loop.delayed) ?? session.inOrder
        var results = FetchResults(
            of: state, reading: places.count, maxResponseBytes: loop.view.settings.fetchMaxBytes)
        var topic = FoundTopic.forbidden
        if !state.unsynced.isEmpty { state.unsynced = [] }
        if ticket != nil, watch == nil { state.waitingOn.reserveCapacity(places.count) }
        for (index, place) in places.enumerated() {
            let interest = session[place]
            if index == 0 || !session.isOneTopic(places[index - 1], place) {
                topic = find(interest, state, context)
            }
            PartitionCell.prefetch(after: index, below: places.count, for: .read) {
                topic[session.partition(at: places[$0])]
            }
            guard let cell = topic[interest.partition] else {
                let error = topic.denial ?? lookupError(of: interest, context)
                countFailedFetch(error, interest, context)
                results.add(.failed(error), for: interest, at: place)
                watch?.markDirty(place, &loop.delayed)
                continue
            }
            let watcher = watch?.ticket(for: place, in: cell, &loop.delayed)
            let replica = cell.enter()
            let fetch = read(
                interest, from: replica, in: cell, state, results.bounds(interest), context)
            let hasChanged = results.add(fetch, for: interest, at: place)
            let mayWait = ticket != nil && !results.isEnough
            if let watcher {
                let isQuiet = !hasChanged && replica.isQuiet(interest, for: state.reader)
                if !isQuiet { watch?.markDirty(place, &loop.delayed) }
                if isQuiet, case .replica(let broker, _) = state.reader {
                    replica.startQuiet(of: broker, ticket: watcher)
                }
                if isQuiet || mayWait { register(watcher, with: replica, in: cell, state.reader) }
            } else if let ticket, mayWait {
                state.waitingOn.append(cell)
                register(ticket, with: replica, in: cell, state.reader)
            }
            cell.leave()
            if fetch.error != .none { countFailedFetch(fetch.error, interest, context) }
        }
        if !results.awaitsMetadata {
            state.hasReported = true
        } else if let ticket, !results.isEnough {
            loop.fetchSessions.awaitView(ticket)
        }
        return results
    }

    private func lookupError(of interest: FetchInterest, _ context: RequestContext) -> KafkaError {
        loop.view.lookupError(
            id: interest.topicID, name: interest.topic, version: context.apiVersion,
            interest.partition)
    }

    /// Counts a partition's fetch error in the metrics. The caller must hold no partition lock.
    private func countFailedFetch(
        _ error: KafkaError, _ interest: FetchInterest, _ context: RequestContext
    ) {
        loop.meter.failed(context.times.kind, error: error.rawValue)
        let topic = loop.view.topic(
            id: interest.topicID, name: interest.topic, version: context.apiVersion)
        loop.traffic.countFailedFetch(in: topic?[interest.partition])
    }

    /// Reads one partition. The caller holds the lock of `cell`.
    private func read(
        _ interest: FetchInterest, from replica: PartitionReplica, in cell: PartitionCell,
        _ state: PendingFetch, _ bounds: FetchBounds, _ context: RequestContext
    ) -> PartitionFetch {
        loop.traffic.countFetchRequest(in: cell)
        do {
            switch state.reader {
            case .consumer(let readCommitted, let mayReadFollower):
                if mustReturnToLeader(from: state.request.rackID, replica) {
                    return .failed(.notLeaderOrFollower)
                }
                var fetch = try replica.fetch(
                    interest, readCommitted: readCommitted, mayReadFollower: mayReadFollower,
                    bounds)
                if fetch.endsBeforeAcknowledged { state.unsynced.append(cell) }
                if let nearer = preferredReadReplica(
                    to: state.request.rackID, replica, interest, fetch)
                {
                    fetch.records = nil
                    fetch.preferredReadReplica = nearer
                }
                fetch.records?.cell = cell
                return fetch
            case .replica(let broker, let brokerEpoch):
                let isThrottled = isThrottled(replica)
                var bounds = bounds
                if isThrottled, mustThrottle(replica, from: broker, now: context.now) {
                    bounds.maxBytes = 0
                    bounds.atLeastOneBatch = false
                }
                let fetch = try replica.fetch(interest, asFollower: broker, bounds) {
                    guard !state.hasReported else { return }
                    report(
                        FollowerFetch(
                            broker: broker, brokerEpoch: brokerEpoch,
                            offset: interest.fetchOffset,
                            logStartOffset: interest.logStartOffset),
                        to: replica, now: context.now)
                }
                fetch.records?.isThrottled = isThrottled
                fetch.records?.isCatchUp =
                    !replica.isInSync(broker) && !isWithdrawn(broker, from: replica)
                if let records = fetch.records, records.byteCount > 0,
                    cell.repeatedFetches.record(broker, at: interest.fetchOffset),
                    let slice = records.slice
                {
                    verify(slice, at: interest.fetchOffset, of: replica.log, in: cell)
                }
                return fetch
            }
        } catch {
            // The offset was checked against the log start, so this is the local start.
            guard case .offsetOutOfRange = error, replica.log.hasRemoteHead else {
                return failed(error, in: cell)
            }
            return readRemote(interest, from: replica, in: cell, state, bounds, context)
        }
    }

    /// Returns the result of a failed read of the local log, and reports a disk error or damage.
    func failed(_ error: LogError, in cell: PartitionCell) -> PartitionFetch {
        if case .io(let cause) = error {
            loop.emit(.directoryFailed(path: cell.logDirectory, cause))
        }
        loop.emit(.wake(loop.view.damage?.readFailed(error, in: cell.topicPartition) ?? []))
        return .failed(error.kafkaError)
    }

    /// Returns whether another broker reads for a repair, which needs no more than a follower does.
    private func isRepair(_ state: PendingFetch, _ context: RequestContext) -> Bool {
        state.request.replicaState.replicaID == RepairSource.replicaID
            && loop.allows(
                .clusterAction, .cluster, ACLResource.clusterName, context, auditsDenial: false)
    }

    private func find(
        _ interest: FetchInterest, _ state: PendingFetch, _ context: RequestContext
    ) -> FoundTopic {
        guard state.reader.isReplica || isRepair(state, context) else {
            return loop.topic(id: interest.topicID, name: interest.topic, for: .read, context)
        }
        if state.isForbidden { return .forbidden }
        return FoundTopic(
            cells: loop.view.topic(
                id: interest.topicID, name: interest.topic, version: context.apiVersion))
    }

    /// Makes the partition wake the delayed fetch `ticket` on the next append (for a follower) or
    /// when more records become readable (for a consumer). The caller holds the partition's lock.
    private func register(
        _ ticket: WaitTicket, with replica: PartitionReplica, in cell: PartitionCell,
        _ reader: FetchReader
    ) {
        guard !reader.isReplica else { return replica.awaitAppend(ticket: ticket) }
        replica.awaitData(ticket: ticket)
        loop.requestFlush(replica, cell)
    }
}
