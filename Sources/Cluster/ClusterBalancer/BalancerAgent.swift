import ClusterController
import KafkaProtocol
import KafkaWire
import NodeStatus

/// Runs the balancer's rounds on one event loop of a broker (ADR 95). Every broker watches the
/// cluster, and the one that `MetadataImage.balancingBroker` names also decides.
///
/// A round is a *survey* of all brokers, which plans, or a *poll* of those in moves, which starts,
/// throttles and cancels moves. One round runs at a time, and its work on all partitions runs in
/// the background. All instants are monotonic ms.
package final class BalancerAgent {
    /// The parts of the metadata whose change starts a round early. They are cheap to compare.
    private struct Trigger: Equatable {
        let settings: BalancerSettings
        let brokers: Int
        let activeBrokers: Int
        let balancingBroker: Int32?
        let hasState: Bool
        let isReassigning: Bool
    }

    private enum Phase {
        /// The balancer is off, and has left no state.
        case stopped
        /// Only the timer with this number starts the next round.
        case waiting(timer: Int, until: Int64)
        case inRound(isOutdated: Bool)
    }

    /// The least time between two surveys, unless the interval is shorter.
    private static let minSurveyGapMs: Int64 = 2000

    private unowned let host: any BalancerHost
    private var phase = Phase.stopped
    private var timerCount = 0
    private var trigger: Trigger?
    private var watch = ClusterWatch(now: 0)
    /// `nil` unless this broker decides.
    private var balancer: Balancer?
    private var lastSurvey: Int64?
    /// The brokers that had replicas at the last survey.
    private var holders: [Int32]?
    private var samples: [BalancedPartition: PartitionSample] = [:]
    /// The warnings of the last round, which are not logged again.
    private var warnings: Set<String> = []

    /// Creates an agent that is stopped until `metadataChanged` is called.
    package init(host: any BalancerHost) { self.host = host }

    /// Starts a round soon if the settings, the brokers or the reassignments have changed.
    package func metadataChanged() {
        let image = host.controller.image
        let next = Trigger(
            settings: BalancerSettings(host.controller), brokers: image.brokers.count,
            activeBrokers: image.brokers.activeCount, balancingBroker: image.balancingBroker,
            hasState: image.configs[.allBrokers][BalancerState.key.name] != nil,
            isReassigning: image.topics.leaders.reassigning > 0)
        let previous = exchange(&trigger, with: next)
        // A status for other settings would mislead the operator who has just changed them.
        if previous?.settings != next.settings { host.publish(nil) }
        if previous != next { wake(next.settings) }
    }

    private func wake(_ settings: BalancerSettings) {
        switch phase {
        case .stopped:
            watch = ClusterWatch(now: host.nowMs)
            schedule(afterMs: 0)
        case .waiting(_, let until):
            // A burst of changes shares one round.
            let delayMs = settings.pollMs / 4
            if host.nowMs + delayMs < until { schedule(afterMs: delayMs) }
        case .inRound: phase = .inRound(isOutdated: true)
        }
    }

    private func schedule(afterMs delayMs: Int64) {
        timerCount += 1
        phase = .waiting(timer: timerCount, until: host.nowMs + delayMs)
        host.after(ms: delayMs) { [self, timerCount] in
            if case .waiting(timerCount, _) = phase { startRound() }
        }
    }

    /// Reads the current metadata, and lets the watch and the plan follow it.
    private func observe() -> Balancer.Moment {
        let controller = host.controller
        let now = host.nowMs
        let state = BalancerState(controller.image)
        let settings = BalancerSettings(controller)
        watch.observe(controller.image, state: state, now: now)
        // Until a survey, any registered broker may have replicas.
        let clearance = Clearance(
            controller, state, settings, &watch,
            holders: holders ?? Array(controller.image.brokers.keys), now: now)
        let moment = Balancer.Moment(
            controller: controller, settings: settings, state: state, clearance: clearance,
            changeCount: watch.changeCount, now: now)
        balancer?.follow(moment)
        return moment
    }

    private func startRound() {
        phase = .inRound(isOutdated: false)
        let moment = observe()
        let settings = moment.settings
        guard !moment.isOff, moment.image.balancingBroker == moment.controller.settings.nodeID
        else {
            balancer = nil
            lastSurvey = nil
            holders = nil
            samples = [:]
            warnings = []
            host.publish(nil)
            return moment.isOff ? phase = .stopped : schedule(afterMs: settings.intervalMs)
        }
        balancer = balancer ?? Balancer()
        if settings.mode != .off, moment.now >= nextSurvey(settings) {
            survey(moment)
        } else {
            poll(moment)
        }
    }

    private func nextSurvey(_ settings: BalancerSettings) -> Int64 {
        guard let lastSurvey else { return host.nowMs }
        let isEarly = balancer?.stage == .unsurveyed
        return lastSurvey + min(settings.intervalMs, isEarly ? Self.minSurveyGapMs : .max)
    }

    /// Requests the reports of the active ones among `brokers`, and parses them in the background,
    /// where `digest` then runs.
    private func gather<Value: Sendable>(
        from brokers: some Sequence<Int32>, _ scope: BrokerLoad.Scope,
        digest: @escaping @Sendable (ClusterLoad, Controller) -> Value,
        then: @escaping (Value) -> Void
    ) {
        let image = host.controller.image
        let active = Set(brokers).filter { image.isActive($0) }.sorted()
        var responses: [Int32: [String]] = [:]
        let startMs = host.nowMs
        func finish() {
            host.inBackground(
                { [responses, controller = host.controller] in
                    let loads = responses.compactMapValues { BrokerLoad(entries: $0) }
                    return digest(ClusterLoad(loads, atMs: startMs), controller)
                }, then: then)
        }
        guard !active.isEmpty else { return finish() }
        for broker in active {
            host.load(of: broker, scope) { entries in
                responses[broker] = entries
                if responses.count == active.count { finish() }
            }
        }
    }

    // MARK: Survey

    private func survey(_ start: Balancer.Moment) {
        lastSurvey = start.now
        gather(from: start.image.brokers.keys, .all) { [samples] load, controller in
            Survey(controller, start.settings, load, earlier: samples)
        } then: { [self] survey in
            holders = survey.holders
            samples = survey.samples
            let moment = observe()
            let overfull = survey.overfull
            guard moment.changeCount == start.changeCount, moment.settings == start.settings,
                let scope = balancer?.scope(moment, overfull: overfull)
            else { return poll(moment) }
            host.inBackground {
                let proposal = Proposal(survey, scope)
                return (proposal, MoveQueue(proposal.moves))
            } then: { [self] proposal, queue in
                balancer?.propose(proposal, queue, moment, overfull: overfull)
                let moment = observe()
                if balancer?.accept(moment) == true {
                    host.log(
                        "Starting \(Wording.count(queue.count, "move")) of "
                            + "\(queue.work.totalBytes) bytes in all, to "
                            + "\(Balancer.purposes(queue.reasons)).", isProblem: false)
                }
                poll(moment)
            }
        }
    }

    // MARK: Poll

    private func poll(_ start: Balancer.Moment) {
        let candidates = balancer?.candidates(start) ?? []
        let moves = start.running + candidates.map(\.move)
        gather(from: moves.flatMap { $0.from + $0.to }, .moving) { load, _ in
            load
        } then: { [self] load in
            let moment = observe()
            guard let (step, cancellations) = balancer?.step(moment, load, candidates: candidates),
                let step
            else { return endRound(moment) }
            host.submit(step.request) { [self] response in
                let result = response?.responses.first
                let error = result.map { KafkaError(code: $0.errorCode) } ?? .networkException
                guard error != .none else { return endRound(observe(), cancellations) }
                // The next round repeats the step on newer metadata.
                let isTransient = error.isRetriable || error == .invalidUpdateVersion
                let reason = result?.errorMessage ?? error.name
                endRound(observe(), rejection: isTransient ? nil : reason, repeats: true)
            }
        }
    }

    private func endRound(
        _ moment: Balancer.Moment, _ cancellations: [String] = [], rejection: String? = nil,
        repeats: Bool = false
    ) {
        guard let balancer, case .inRound(let isOutdated) = phase else {
            preconditionFailure("only the balancing broker ends a round, and only once")
        }
        var status = balancer.status(moment)
        if let rejection {
            status.problems.insert(
                .init("The controller rejects the balancer's requests: \(rejection)"), at: 0)
        }
        host.publish(moment.isOff ? nil : status)
        log(status, cancellations)
        let settings = moment.settings
        let isBusy = balancer.stage == .accepted || moment.state?.moves.isEmpty == false
        let untilSurvey =
            settings.mode == .off ? settings.pollMs : nextSurvey(settings) - moment.now
        let isUrgent = isBusy || isOutdated || repeats
        schedule(afterMs: max(0, min(untilSurvey, isUrgent ? settings.pollMs : .max)))
    }

    private func log(_ status: BalancerStatus, _ cancellations: [String]) {
        var next = status.problems.map(\.text)
        if status.activity == .blocked { next.append(status.explanation) }
        for text in next where !warnings.contains(text) { host.log(text, isProblem: true) }
        let notes = Set(cancellations).sorted().map { "Cancelling moves, because \($0)." }
        for text in notes where !warnings.contains(text) { host.log(text, isProblem: false) }
        warnings = Set(next + notes)
    }
}
