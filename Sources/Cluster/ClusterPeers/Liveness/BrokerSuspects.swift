import DequeModule

/// The brokers whose processes may have died, and the schedule of their liveness probes (ADR 11).
///
/// A heartbeat or a response to a probe clears a suspect. A refused probe proves its death if a
/// *witness*, a broker that is not suspected, does not refuse one too. Otherwise the cause of the
/// suspicion decides once the grace period has ended. All times are monotonic ms.
package struct BrokerSuspects {
    /// The reason for a suspicion.
    package enum Cause {
        /// The heartbeat connection broke. The broker is fenced after the grace period.
        case disconnected
        /// Another process with the broker's addresses and log directories tried to register. The
        /// broker is fenced after the grace period if a probe has failed, rather than timed out.
        case restarted
        /// Another process tried to register. The broker is fenced if its port refuses connections.
        case replaced
        /// The evidence is weak. The broker is fenced only if its port refuses connections.
        case doubtful

        fileprivate var hasSuccessor: Bool { self == .restarted || self == .replaced }
    }

    /// The strength of the evidence for a verdict.
    package enum Evidence {
        /// A new process is waiting to register in the broker's place.
        case successor
        /// The broker refuses connections, and a witness does not.
        case confirmed
        /// The broker is unreachable, or no witness has responded.
        case unconfirmed
        /// A witness refuses connections too, although it is connected to the controller.
        case contradicted
    }

    /// A broker to fence.
    package struct Verdict {
        package let broker: Int32
        package let epoch: Int64
        /// The reason, for the operator.
        package let reason: String
        package let evidence: Evidence
        /// Whether no probe has failed, other than by a timeout. A starved broker appears so.
        package let isOnlySilent: Bool
    }

    private struct Suspect {
        let epoch: Int64
        let cause: Cause
        let since: Int64
        var failedProbes: Int64 = 0
        var isDead = false

        /// The reason to fence the broker, or `nil` to leave it to the session timeout.
        var reason: String? {
            if isDead {
                return "it is not connected to the controller and its port refuses connections"
            }
            switch cause {
            case .disconnected:
                return "its connection to the controller was lost and it did not reconnect"
            case .restarted where failedProbes > 0:
                return "it is unreachable and a new process has its addresses and log directories"
            case .restarted, .replaced, .doubtful: return nil
            }
        }
    }

    /// `martlet.fast.failover.ms`; with 0, no broker is suspected.
    package let graceMs: Int64
    private var suspects: [Int32: Suspect] = [:]
    /// The probes to send, those that are due first.
    private var probes = Deque<(broker: Int32, epoch: Int64, due: Int64)>()
    /// When to call `takeVerdicts`. The suspect that was due then may have been cleared since.
    package private(set) var nextVerdict = Int64.max
    /// The former suspects that are left to their sessions despite a verdict.
    package private(set) var deferred: [Int32: Verdict] = [:]
    /// When brokers that have not made contact since were fenced.
    private var fencedAt: [Int32: Int64] = [:]

    /// The latest witness, and when its probe was sent; the time is `nil` once that has ended.
    private var witness: (broker: Int32, sent: Int64?) = (-1, nil)
    private var nextWitnessProbe = Int64.max
    /// Whether the latest search for a witness found none.
    private var lacksWitness = false
    /// When the latest probe that a witness did not refuse was sent.
    private var confirmedAt = Int64.min
    /// The witnesses that have refused a probe since then.
    private var refusingWitnesses: Set<Int32> = []

    /// The backoff after the first inconclusive probe; each further one adds as much.
    private static let firstProbePauseMs: Int64 = 5
    /// The longest backoff after an inconclusive probe.
    static let probePauseMs: Int64 = 25

    package init(graceMs: Int64) { self.graceMs = graceMs }

    /// The suspects, including the deferred ones.
    package var brokers: Set<Int32> { Set(suspects.keys).union(deferred.keys) }
    package var nextProbe: Int64 {
        min(probes.first?.due ?? .max, witness.sent == nil ? nextWitnessProbe : .max)
    }

    /// Suspects a broker and schedules a probe. Only a successor replaces an earlier cause.
    package mutating func add(_ broker: Int32, epoch: Int64, _ cause: Cause, now: Int64) {
        let isStronger = cause.hasSuccessor && suspects[broker]?.cause.hasSuccessor == false
        guard graceMs > 0, !contains(broker, epoch) || isStronger else { return }
        if suspects.isEmpty { refusingWitnesses = [] }
        suspects[broker] = Suspect(epoch: epoch, cause: cause, since: now)
        probes.prepend((broker, epoch, now))
        nextVerdict = min(nextVerdict, now + graceMs)
        nextWitnessProbe = min(nextWitnessProbe, now)
        lacksWitness = false
    }

    /// Clears a broker that is alive or no longer registered.
    package mutating func remove(_ broker: Int32) {
        suspects[broker] = nil
        deferred[broker] = nil
        fencedAt[broker] = nil
    }

    /// Clears a broker that has been fenced.
    package mutating func recordFencing(of broker: Int32, now: Int64) {
        remove(broker)
        refusingWitnesses.remove(broker)
        fencedAt[broker] = now
    }

    /// Leaves the broker of a verdict to its session.
    package mutating func postpone(_ verdict: Verdict) { deferred[verdict.broker] = verdict }

    /// The brokers that appear to have failed and are not fenced.
    package var failing: Set<Int32> {
        Set(suspects.filter { $0.value.reason != nil }.keys).union(deferred.keys)
    }

    /// Returns the number of brokers that were fenced after `start` and have not returned.
    package func fencedCount(since start: Int64) -> Int { fencedAt.values.count { $0 > start } }

    // MARK: Probes

    /// Removes and returns a suspect's probe that is due. Pass its outcome to `probed`.
    package mutating func takeProbe(now: Int64) -> (broker: Int32, epoch: Int64)? {
        while let probe = probes.first, probe.due <= now {
            probes.removeFirst()
            if contains(probe.broker, probe.epoch) { return (probe.broker, probe.epoch) }
        }
        return nil
    }

    /// Records the outcome of a suspect's probe.
    package mutating func probed(_ broker: Int32, epoch: Int64, _ outcome: PeerOutcome, now: Int64)
    {
        guard let suspect = suspects[broker], suspect.epoch == epoch else { return }
        switch outcome {
        case .answered: remove(broker)
        case .failed(.refused):
            suspects[broker]?.isDead = true
            nextVerdict = min(nextVerdict, now)
        case .failed(.closed), .failed(.unreachable):
            // Repeat the probe, because an exiting broker may be about to close its listener too.
            suspects[broker]?.failedProbes += 1
            let pause = (suspect.failedProbes + 1) * Self.firstProbePauseMs
            probes.append((broker, epoch, now + min(pause, Self.probePauseMs)))
        case .failed(.timedOut), .failed(.unsupportedVersion), .failed(.malformed): break
        }
    }

    /// Returns the next witness if its probe is due. Pass the outcome to `witnessProbed`.
    ///
    /// - Parameter candidates: returns the brokers that appear to be alive, in id order.
    package mutating func takeWitness(now: Int64, among candidates: () -> [Int32]) -> Int32? {
        guard witness.sent == nil, nextWitnessProbe <= now else { return nil }
        nextWitnessProbe = .max
        guard suspects.values.contains(where: needsWitness) else { return nil }
        let others = candidates().filter { suspects[$0] == nil && deferred[$0] == nil }
        guard let next = others.first(where: { $0 > witness.broker }) ?? others.first else {
            lacksWitness = true
            nextVerdict = min(nextVerdict, now)
            return nil
        }
        witness = (next, now)
        return next
    }

    /// Records the outcome of the witness's probe.
    package mutating func witnessProbed(_ outcome: PeerOutcome, now: Int64) {
        guard let sent = witness.sent else { return }
        witness.sent = nil
        nextWitnessProbe = min(nextWitnessProbe, now + Self.probePauseMs)
        switch outcome {
        case .failed(.refused): refusingWitnesses.insert(witness.broker)
        case .failed(.timedOut), .failed(.closed): break
        case .answered, .failed(.unreachable), .failed(.unsupportedVersion), .failed(.malformed):
            // A controller may lack the credentials for brokers, so a failed handshake counts too.
            confirmedAt = sent
            refusingWitnesses = []
            nextVerdict = min(nextVerdict, now)
        }
    }

    private func needsWitness(_ suspect: Suspect) -> Bool {
        !suspect.cause.hasSuccessor && suspect.since > confirmedAt
    }

    // MARK: Verdicts

    /// Removes the suspects that are dead or whose grace period has ended, and returns those that
    /// appear to have failed, in id order. The controller's own `stalls` extend the grace period.
    package mutating func takeVerdicts(now: Int64, _ stalls: LoopStalls) -> [Verdict] {
        guard nextVerdict <= now else { return [] }
        nextVerdict = .max
        let isContradicted = !refusingWitnesses.isSubset(of: brokers)
        var verdicts: [Verdict] = []
        for (broker, suspect) in suspects.sorted(by: { $0.key < $1.key }) {
            let due = suspect.since + graceMs + stalls.duration(since: suspect.since)
            guard suspect.isDead && (lacksWitness || !needsWitness(suspect)) || due <= now else {
                nextVerdict = min(nextVerdict, due)
                continue
            }
            suspects[broker] = nil
            guard let reason = suspect.reason else { continue }
            var evidence: Evidence = suspect.isDead ? .confirmed : .unconfirmed
            if needsWitness(suspect) { evidence = isContradicted ? .contradicted : .unconfirmed }
            if suspect.cause.hasSuccessor { evidence = .successor }
            verdicts.append(
                Verdict(
                    broker: broker, epoch: suspect.epoch, reason: reason, evidence: evidence,
                    isOnlySilent: !suspect.isDead && suspect.failedProbes == 0))
        }
        return verdicts
    }

    private func contains(_ broker: Int32, _ epoch: Int64) -> Bool {
        suspects[broker]?.epoch == epoch
    }
}
