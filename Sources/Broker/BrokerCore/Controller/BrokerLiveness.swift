import BrokerMetrics
import ClusterController
import KafkaProtocol
import KafkaWire

/// How the active controller decides which brokers are alive, and fences the others.
extension ActiveController {
    /// The maximum time between two fencing passes while brokers are waiting to be fenced, in ms.
    private static let maxFencingPauseMs: Int64 = 100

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
    /// contacted this controller. Its process may have died together with the previous controller.
    ///
    /// A new process does not listen until it has registered, so it cannot respond to probes.
    func suspect(_ known: BrokerRegistration, replacedBy request: BrokerRegistrationRequest) {
        guard sessions.isInherited(known.id) else { return }
        let endpoints = request.listeners.map {
            Endpoint(
                listener: $0.name, host: $0.host, port: $0.port,
                securityProtocol: $0.securityProtocol)
        }
        let isSameNode = endpoints == known.endpoints && request.logDirs.sorted() == known.logDirs
        suspects.add(
            known.id, epoch: known.epoch, isSameNode ? .restarted : .doubtful,
            now: clock().monotonicMs)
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
        var reasons: [Int32: String] = [:]
        for broker in sessions.takeExpired(now: now, stalledMs: stalls.duration) {
            reasons[broker] = "no heartbeat was received for \(sessions.timeoutMs) ms"
        }
        for verdict in suspects.takeVerdicts(now: now, stalls)
        where image.brokers[verdict.broker]?.epoch == verdict.epoch {
            reasons[verdict.broker] = verdict.reason
        }
        guard !reasons.isEmpty else { return }
        for (broker, reason) in reasons.sorted(by: { $0.key < $1.key }) {
            sessions.end(broker)
            suspects.remove(broker)
            guard image.brokers[broker]?.isFenced == false else { continue }
            report(.controller(.brokerFenced(broker, reason: reason)))
        }
        let doubtful = suspects.brokers.union(sessions.silentBrokers(now: now))
        write(decider.fenceBrokers(reasons.keys.sorted(), avoiding: doubtful))
        timers.nextFencing = now + min(Int64(image.brokers.count / 10), Self.maxFencingPauseMs)
    }
}
