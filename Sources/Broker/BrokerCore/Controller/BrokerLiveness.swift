import BrokerMetrics
import ClusterController
import ClusterPeers
import KafkaProtocol
import KafkaWire

/// How the active controller decides which brokers are alive, and fences the others.
extension ActiveController {
    /// The maximum time between two fencing passes while brokers are waiting to be fenced, in ms.
    private static let maxFencingPauseMs: Int64 = 100
    private static let lateHeartbeats = "the heartbeats of several brokers are late"

    /// Renews the session of a broker that made contact at `now` (monotonic ms).
    func recordHeartbeat(from broker: Int32, epoch: Int64, metadataOffset: Int64, now: Int64) {
        suspects.remove(broker)
        sessions.touch(broker, epoch: epoch, metadataOffset: metadataOffset, now: now)
    }

    /// Applies the heartbeats that the event loops have received. Call it before reading the
    /// sessions.
    func collectHeartbeats() {
        for contact in inbox.takeContacts()
        where image.brokers[contact.broker]?.epoch == contact.epoch {
            recordHeartbeat(
                from: contact.broker, epoch: contact.epoch, metadataOffset: contact.metadataOffset,
                now: contact.receivedMs)
            if contact.isBehind { sessions.recordBehind(contact.broker, now: contact.receivedMs) }
        }
    }

    // MARK: Suspicion

    /// Treats the broker on the previous active controller's node as disconnected, so that it is
    /// probed and fenced early if it died with that node.
    func suspect(_ broker: Int32) {
        guard let known = image.brokers[broker], !known.isFenced else { return }
        suspects.add(broker, epoch: known.epoch, .disconnected, now: clock().monotonicMs)
    }

    /// Handles the loss of the connection over which a broker sent its heartbeats.
    func brokerDisconnected(_ broker: Int32, epoch: Int64) {
        guard let known = image.brokers[broker], known.epoch == epoch, suspects.graceMs > 0 else {
            return
        }
        collectHeartbeats()
        // End the session of a fenced broker immediately: it leads nothing, and its restarted
        // process can then register without waiting for the session to expire.
        if known.isFenced { return sessions.end(broker) }
        // A live broker closes the connection itself when a heartbeat times out.
        let now = clock().monotonicMs
        let mayHaveTimedOut = sessions.isOverdue(broker, now: now)
        suspects.add(broker, epoch: epoch, mayHaveTimedOut ? .doubtful : .disconnected, now: now)
    }

    /// Probes a broker whose id another process has tried to register, if the broker has never
    /// contacted this controller or its fencing was deferred.
    ///
    /// A new process does not listen until it has registered, so it cannot respond to probes.
    func suspect(_ known: BrokerRegistration, replacedBy request: BrokerRegistrationRequest) {
        let isDeferred = suspects.deferred[known.id] != nil || sessions.extended.contains(known.id)
        guard sessions.isInherited(known.id) || isDeferred else { return }
        let endpoints = request.listeners.map {
            Endpoint(
                listener: $0.name, host: $0.host, port: $0.port,
                securityProtocol: $0.securityProtocol)
        }
        let isSameNode = endpoints == known.endpoints && request.logDirs.sorted() == known.logDirs
        suspects.add(
            known.id, epoch: known.epoch, isSameNode ? .restarted : .replaced,
            now: clock().monotonicMs)
    }

    /// Returns the next broker to probe, a suspect or a witness, and the receiver of the outcome.
    ///
    /// - Parameter listener: returns the name of the inter-broker listener.
    func takeProbe(now: Int64, listener: () -> String) -> (
        broker: Int32, endpoint: Endpoint, then: (PeerOutcome) -> Void
    )? {
        guard suspects.nextProbe <= now else { return nil }
        let name = listener()
        let brokers = image.brokers
        let own = quorum.nodeID.rawValue
        while let (id, epoch) = suspects.takeProbe(now: now) {
            guard brokers[id]?.epoch == epoch, let endpoint = brokers[id]?.endpoint(of: name)
            else { continue }
            return (
                id, endpoint,
                { [self] in suspects.probed(id, epoch: epoch, $0, now: clock().monotonicMs) }
            )
        }
        let witness = suspects.takeWitness(now: now) {
            brokers.values.filter { $0.isActive && $0.id != own && $0.endpoint(of: name) != nil }
                .map(\.id)
        }
        guard let witness, let endpoint = brokers[witness]?.endpoint(of: name) else { return nil }
        return (
            witness, endpoint, { [self] in suspects.witnessProbed($0, now: clock().monotonicMs) }
        )
    }

    // MARK: Fencing

    /// When to call `fenceUnresponsiveBrokers`, in monotonic ms.
    var fencingDue: Int64 {
        max(timers.nextFencing, min(suspects.nextVerdict, sessions.nextExpiry ?? .max))
    }

    /// Fences the dead brokers and those whose sessions have expired, in one pass. In a large
    /// cluster the next pass is delayed, so that a failed rack takes few of them.
    func fenceUnresponsiveBrokers(now: Int64) {
        collectHeartbeats()
        let stalls = inbox.stalls(until: now)
        var (reasons, spared) = reviewVerdicts(now: now, stalls)
        for broker in takeExpiredSessions(now: now, stalls) where reasons[broker] == nil {
            reasons[broker] = "no heartbeat was received for \(sessions.timeoutMs) ms"
        }
        for broker in reasons.keys {
            sessions.presumeDead(broker, epoch: image.brokers[broker]?.epoch ?? -1)
            suspects.recordFencing(of: broker, now: now)
            spared.remove(broker)
        }
        // Apache Kafka reports an offset only after it has created the logs, which can take long.
        for broker in sessions.stalledBrokers()
        where image.brokers[broker]?.isActive == true && image.supportsLongPolls(broker: broker) {
            sessions.require(offset: endOffset.rawValue, of: broker)
            reasons[broker] =
                "it sends heartbeats, but its metadata offset does not advance. Check its "
                + "metadata disk, and the network (MTU) from the controller to it"
        }
        guard !reasons.isEmpty || !spared.isEmpty else { return }
        for (broker, reason) in reasons.sorted(by: { $0.key < $1.key })
        where image.brokers[broker]?.isFenced == false {
            report(.controller(.brokerFenced(broker, reason: reason)))
        }
        let doubtful = suspects.brokers.union(sessions.silentBrokers(now: now))
        write(decider.fenceBrokers(reasons.keys.sorted(), avoiding: doubtful))
        write(decider.removeFromSharedISRs(spared, avoiding: doubtful))
        timers.nextFencing = now + min(Int64(image.brokers.count / 10), Self.maxFencingPauseMs)
    }

    /// Returns the brokers to fence before their sessions expire, with the reasons, and those that
    /// keep only the partitions that no other broker can lead. Defers the other verdicts.
    private func reviewVerdicts(now: Int64, _ stalls: LoopStalls) -> (
        reasons: [Int32: String], spared: Set<Int32>
    ) {
        for (broker, verdict) in suspects.deferred
        where !sessions.contains(broker, epoch: verdict.epoch) { suspects.remove(broker) }
        let fenced = suspects.fencedCount(since: now - sessions.overdueMs)
        let isWidespread = BrokerSessions.isMost(
            suspects.failing.count + fenced, of: sessions.count + fenced)
        var verdicts = suspects.takeVerdicts(now: now, stalls).filter {
            image.brokers[$0.broker]?.epoch == $0.epoch
        }
        func postpone(_ reason: String, where matches: (BrokerSuspects.Verdict) -> Bool) {
            let postponed = verdicts.filter(matches)
            verdicts.removeAll(where: matches)
            for verdict in postponed { suspects.postpone(verdict) }
            reportDeferral(of: postponed.map(\.broker), reason)
        }
        postpone("most brokers have lost their connections") {
            isWidespread && $0.evidence != .successor
        }
        postpone("live brokers refuse connections too") { $0.evidence == .contradicted }
        postpone(Self.lateHeartbeats) { $0.isOnlySilent && sessions.isOverloaded(now: now) }
        let spared = decider.irreplaceableLeaders(
            among: Set(verdicts.filter { $0.evidence == .unconfirmed }.map(\.broker)))
        postpone("a partition has no other in-sync replica") { spared.contains($0.broker) }
        return (Dictionary(uniqueKeysWithValues: verdicts.map { ($0.broker, $0.reason) }), spared)
    }

    private func takeExpiredSessions(now: Int64, _ stalls: LoopStalls) -> [Int32] {
        let known = sessions.extended
        let dead = Set(suspects.deferred.filter { $0.value.evidence == .confirmed }.keys)
        let expired = sessions.takeExpired(now: now, dead: dead, stalledMs: stalls.duration)
        reportDeferral(of: sessions.extended.subtracting(known).sorted(), Self.lateHeartbeats)
        return expired
    }

    private func reportDeferral(of brokers: [Int32], _ reason: String) {
        if !brokers.isEmpty { report(.network(.fencingDeferred(brokers, reason: reason))) }
    }

    /// Returns the number of unresponsive brokers whose fencing is deferred.
    func countDeferredBrokers() -> Int {
        collectHeartbeats()
        return sessions.extended.union(suspects.deferred.keys).count
    }
}
