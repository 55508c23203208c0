import KafkaProtocol
import KafkaWire

/// Decides which requests a share consumer sends (ADR 40).
///
/// A fetch that waits at a broker delays the session's acknowledgements, and reserves records that
/// another broker could supply. Fetches therefore wait only while the consumer is idle and can have
/// one at every broker. Otherwise they return at once, and empty ones are repeated with backoff.
extension ShareConsumerCore {
    /// Returns how many records should be buffered or requested.
    private func targetRecords(_ now: ClientInstant) -> Int {
        guard !isStopped else { return 0 }
        let demand = demand
        // Finishing one record for each concurrent task is no evidence of short tasks.
        let ahead = settings.prefetches ? pace.recent(now) - max(1, locks.delivered + demand) : 0
        return min(settings.maxRecords, demand + max(0, ahead))
    }

    /// Whether `advance` may send a request, after the application has read or acknowledged.
    package func hasWork(now: ClientInstant) -> Bool {
        guard outputs.isEmpty else { return true }
        let wantsRecords = locks.buffered * 2 < targetRecords(now)
        return sessions.values.contains {
            $0.inFlight == nil && (wantsRecords || !$0.queue.isEmpty)
        }
    }

    mutating func sendRequests(_ now: ClientInstant) {
        let leaders = isStopped ? [:] : fetchablePartitions(now)
        let target = targetRecords(now)
        let requested = sessions.values.compactMap(\.inFlight).reduce(0) { sum, request in
            request.reservedUntil.map { now < $0 } == true ? sum + request.maxRecords : sum
        }
        // Refill the buffer only when it is half empty, because each fetch transfers whole batches.
        var room = locks.buffered * 2 < target ? target - locks.buffered - requested : 0
        let busy = leaders.keys.count { sessions[$0]?.hasBacklog == true }
        let share = (target + max(1, busy) - 1) / max(1, busy)
        let isIdle =
            locks.isEmpty && demand >= leaders.count && target >= leaders.count
            && (busy == 0 || leaders.count == 1)
        for broker in leaders.keys where sessions[broker] == nil { sessions[broker] = .init() }
        let turns = sessions.filter { $0.value.inFlight == nil }.map {
            ($0.value.lastFetch, $0.key)
        }
        for (_, broker) in turns.sorted(by: <) {
            let wanted = leaders[broker] ?? []
            let fetches = room > 0 && canFetch(wanted, from: broker, now)
            guard fetches || hasAcknowledgeRequest(for: broker),
                network.isReady(.broker(broker), now: now)
            else { continue }
            guard fetches else {
                sendAcknowledgements(to: broker, now)
                continue
            }
            let waits = isIdle && sessions[broker]?.queue.isEmpty == true
            let count = waits && leaders.count > 1 ? 1 : min(room, share)
            room -= count
            sendFetch(wanted, count: count, waits: waits, to: broker, now)
        }
    }

    /// Returns the assigned partitions that are not backing off, by leader.
    private mutating func fetchablePartitions(
        _ now: ClientInstant
    ) -> [BrokerID: Set<SharedPartition>] {
        var leaders: [BrokerID: Set<SharedPartition>] = [:]
        for partition in membership.assignment {
            if let backoff = backoffs[partition], backoff.until > now { continue }
            guard let leader = network.metadata.partition(partition.name)?.leader,
                network.metadata.brokers[leader] != nil
            else {
                network.refresh.request()
                continue
            }
            leaders[leader, default: []].insert(partition)
        }
        return leaders
    }

    /// Returns whether the session's next request can be a fetch. It cannot carry renewals, or
    /// acknowledgements for partitions that it must not add to the session.
    private func canFetch(
        _ wanted: Set<SharedPartition>, from broker: BrokerID, _ now: ClientInstant
    ) -> Bool {
        guard let session = sessions[broker], !wanted.isEmpty else { return false }
        guard let first = session.queue.first else {
            return session.notBefore.map { $0 <= now } ?? true
        }
        return first.outcome != .renew && session.queue.allSatisfy { wanted.contains($0.partition) }
    }

    private func hasAcknowledgeRequest(for broker: BrokerID) -> Bool {
        guard let session = sessions[broker], session.isOpen else { return false }
        return !session.queue.isEmpty || leaveDeadline != nil
    }

    private mutating func sendFetch(
        _ wanted: Set<SharedPartition>, count: Int, waits: Bool, to broker: BrokerID,
        _ now: ClientInstant
    ) {
        let key = NodeKey.broker(broker)
        guard var session = sessions[broker] else { return }
        guard let version = network.version(of: .shareFetch, key) else {
            return failSession(broker, .unsupportedRequest(.shareFetch, broker: "\(key)"), now)
        }
        let acknowledgements = session.takeAcknowledgements()
        var request = session.fetchRequest(
            wanted, acknowledgements, on: network.nodes[key]?.connection)
        request.groupID = settings.groupID
        request.memberID = membership.memberID
        let wait = waits ? settings.fetchMaxWait : .zero
        request.maxWaitMs = wait.wholeMilliseconds
        request.minBytes = waits ? Int32(clamping: settings.fetchMinBytes) : 1
        request.maxBytes = Int32(clamping: settings.fetchMaxBytes)
        request.maxRecords = Int32(clamping: count)
        request.batchSize = request.maxRecords
        request.shareAcquireMode = settings.acquireMode == .recordLimit ? 1 : 0
        session.inFlight = .init(
            acknowledgements: acknowledgements, sent: now, maxRecords: count,
            reservedUntil: now + wait + .seconds(1), waits: waits)
        session.lastFetch = takeNumber()
        sessions[broker] = session
        network.send(request, version: version, to: key, .session(broker), timeout: wait, now: now)
    }

    /// Sends the next acknowledgements or, once there are none, closes a closing consumer's
    /// session.
    private mutating func sendAcknowledgements(to broker: BrokerID, _ now: ClientInstant) {
        let key = NodeKey.broker(broker)
        let unsupported = ClientError.unsupportedRequest(.shareAcknowledge, broker: "\(key)")
        guard let version = network.version(of: .shareAcknowledge, key) else {
            return failSession(broker, unsupported, now)
        }
        var acknowledgements = sessions[broker]?.takeAcknowledgements() ?? []
        let closes = acknowledgements.isEmpty
        if acknowledgements.first?.outcome == .renew {
            acknowledgements = necessaryRenewals(acknowledgements, version: version, broker)
            guard !acknowledgements.isEmpty else {
                if hasAcknowledgeRequest(for: broker) { sendAcknowledgements(to: broker, now) }
                return
            }
        }
        guard var request = sessions[broker]?.acknowledgeRequest(acknowledgements, closes: closes)
        else { return }
        request.groupID = settings.groupID
        request.memberID = membership.memberID
        sessions[broker]?.inFlight = .init(
            acknowledgements: acknowledgements, sent: now, closes: closes)
        network.send(request, version: version, to: key, .session(broker), now: now)
    }

    /// Returns the renewals to send, and completes the others.
    private mutating func necessaryRenewals(
        _ renewals: [PendingAcknowledgement], version: Int16, _ broker: BrokerID
    ) -> [PendingAcknowledgement] {
        guard version >= 2 else {
            let message = "broker \(broker) cannot renew locks, which requires Kafka 4.2"
            complete(renewals, .broker(.unsupportedVersion, message: message))
            return []
        }
        var necessary: [PendingAcknowledgement] = []
        for renewal in renewals {
            if locks[.init(partition: renewal.partition, offset: renewal.offsets.lowerBound)] != nil
            {
                necessary.append(renewal)
            } else if renewal.origin != .consumer {
                complete([renewal], .lockLost(renewal.partition, renewal.offsets.lowerBound))
            }
        }
        return necessary
    }
}
