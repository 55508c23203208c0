import DequeModule

/// The brokers whose processes may have died, and the schedule of their liveness probes (ADR 11).
///
/// A heartbeat or a response to a probe clears a suspect, and a refused probe proves its death.
/// Otherwise the cause of the suspicion decides once the grace period has ended. All times are
/// monotonic ms.
struct BrokerSuspects {
    /// The reason for a suspicion.
    enum Cause {
        /// The heartbeat connection broke. The broker is fenced after the grace period.
        case disconnected
        /// Another process with the broker's addresses and log directories tried to register. The
        /// broker is fenced after the grace period if a probe has failed, rather than timed out.
        case restarted
        /// The evidence is weak. The broker is fenced only if its death is proven.
        case doubtful
    }

    /// A broker to fence.
    struct Verdict {
        let broker: Int32
        let epoch: Int64
        /// The reason, for the operator.
        let reason: String
    }

    private struct Suspect {
        let epoch: Int64
        let cause: Cause
        let since: Int64
        var hasFailedProbe = false
        var isDead = false

        /// The reason to fence the broker, or `nil` to leave it to the session timeout.
        var reason: String? {
            if isDead {
                return "it is not connected to the controller and its port refuses connections"
            }
            switch cause {
            case .disconnected:
                return "its connection to the controller was lost and it did not reconnect"
            case .restarted where hasFailedProbe:
                return "it is unreachable and a new process has its addresses and log directories"
            case .restarted, .doubtful: return nil
            }
        }
    }

    /// `martlet.fast.failover.ms`; with 0, no broker is suspected.
    let graceMs: Int64
    private var suspects: [Int32: Suspect] = [:]
    /// The probes to send, those that are due first.
    private var probes = Deque<(broker: Int32, epoch: Int64, due: Int64)>()
    /// When to call `takeVerdicts`. The suspect that was due then may have been cleared since.
    private(set) var nextVerdict = Int64.max

    /// The backoff after an inconclusive probe.
    static let probePauseMs: Int64 = 25

    init(graceMs: Int64) { self.graceMs = graceMs }

    var brokers: Set<Int32> { Set(suspects.keys) }
    var nextProbe: Int64 { probes.first?.due ?? .max }

    /// Suspects a broker and schedules a probe, unless it is a suspect already.
    mutating func add(_ broker: Int32, epoch: Int64, _ cause: Cause, now: Int64) {
        guard graceMs > 0, !contains(broker, epoch) else { return }
        suspects[broker] = Suspect(epoch: epoch, cause: cause, since: now)
        probes.prepend((broker, epoch, now))
        nextVerdict = min(nextVerdict, now + graceMs)
    }

    /// Clears a broker that is alive or has been fenced.
    mutating func remove(_ broker: Int32) { suspects[broker] = nil }

    /// Removes and returns a probe that is due. Pass its outcome to `probed`.
    mutating func takeProbe(now: Int64) -> (broker: Int32, epoch: Int64)? {
        while nextProbe <= now {
            let probe = probes.removeFirst()
            if contains(probe.broker, probe.epoch) { return (probe.broker, probe.epoch) }
        }
        return nil
    }

    /// Records the outcome of a probe.
    mutating func probed(_ broker: Int32, epoch: Int64, _ outcome: PeerOutcome, now: Int64) {
        guard contains(broker, epoch) else { return }
        switch outcome {
        case .answered: remove(broker)
        case .failed(.refused):
            suspects[broker]?.isDead = true
            nextVerdict = min(nextVerdict, now)
        case .failed(.closed), .failed(.unreachable):
            // Repeat the probe, because an exiting broker may be about to close its listener too.
            suspects[broker]?.hasFailedProbe = true
            probes.append((broker, epoch, now + Self.probePauseMs))
        case .failed(.timedOut), .failed(.unsupportedVersion), .failed(.malformed): break
        }
    }

    /// Removes the suspects that are dead or whose grace period has ended, and returns those to
    /// fence, in id order. The controller's own `stalls` extend the grace period.
    mutating func takeVerdicts(now: Int64, _ stalls: LoopStalls) -> [Verdict] {
        guard nextVerdict <= now else { return [] }
        nextVerdict = .max
        var verdicts: [Verdict] = []
        for (broker, suspect) in suspects.sorted(by: { $0.key < $1.key }) {
            let due = suspect.since + graceMs + stalls.duration(since: suspect.since)
            guard suspect.isDead || due <= now else {
                nextVerdict = min(nextVerdict, due)
                continue
            }
            remove(broker)
            guard let reason = suspect.reason else { continue }
            verdicts.append(Verdict(broker: broker, epoch: suspect.epoch, reason: reason))
        }
        return verdicts
    }

    private func contains(_ broker: Int32, _ epoch: Int64) -> Bool {
        suspects[broker]?.epoch == epoch
    }
}
