import ClusterController
import KafkaProtocol
import KafkaWire
import NodeStatus

/// The supervisor's work that follows the source. A round copies ACLs, topics and configs, stores
/// the items that do not carry over, and then advances an orderly promotion.
final class SourceFollower {
    private(set) var findings: [LinkFinding] = []
    /// The items for which a promotion is held back.
    private(set) var unaccepted: [LinkFinding] = []
    private let context: LinkContext
    private let client: SourceClient
    private var schedule = RoundSchedule()
    /// The rounds that have examined the whole source. Those in between only watch the ends.
    private var surveys = RoundSchedule()
    private var drain = DrainCheck()
    /// The findings of the current or the last survey.
    private var pending: [LinkFinding] = []
    /// Whether the last round changed the metadata, so that the next one has more to do.
    private var hasProgressed = false
    /// Whether the last survey found nothing more that this cluster can copy.
    private var isCurrent = false
    /// When `rest` last set the findings (monotonic ms); `nil` if a round has set them since.
    private var restedMs: Int64?

    private static let latest = SpecialTimestamp.latest.rawValue
    /// The pause between rounds while a promotion waits for an operator, in ms.
    private static let heldBackMs: Int64 = 1000

    init(_ context: LinkContext) {
        self.context = context
        client = SourceClient(context)
    }

    func startIfDue() {
        let settings = context.settings
        guard !settings.isPaused, context.follows else {
            unaccepted = []
            return rest()
        }
        let now = context.host.now
        let topics = context.topics { $0.awaitsSource }
        let urgentMs = unaccepted.isEmpty ? RoundSchedule.urgentMs : Self.heldBackMs
        let isUrgent = hasProgressed || !topics.isEmpty
        guard schedule.start(now, pauseMs: isUrgent ? urgentMs : settings.syncIntervalMs) else {
            return
        }
        let isDraining = !topics.isEmpty && topics.contains { $0.state.phase == .draining }
        let isRecent = isCurrent && surveys.idleMs(now) < settings.syncIntervalMs
        guard isDraining, isRecent, !hasProgressed else { return survey(promoting: topics) }
        client.metadata(of: topics.map(\.image.name)) { [self] result in
            switch result {
            case .failure(let failure): finish([failure])
            case .success(let cluster): promote(topics, cluster, omissions: nil)
            }
        }
    }

    /// Reports the ACLs that an operator may have to correct, also after the last promotion.
    private func rest() {
        let nowMs = context.host.now.monotonicMs
        if let restedMs, nowMs - restedMs < context.settings.syncIntervalMs { return }
        restedMs = nowMs
        findings = context.recentRestrictions()
    }

    private func survey(promoting topics: [LinkContext.Topic]) {
        let settings = context.settings
        pending = []
        hasProgressed = false
        isCurrent = false
        client.metadata(of: nil) { [self] result in
            switch result {
            case .failure(let failure): finish([failure])
            case .success(let cluster) where settings.sourceClusterID == nil:
                var step = LinkStep(.bind)
                step.text = cluster.id
                submit([step]) { [self] in finish() }
            case .success(let cluster):
                let names = TopicPlan.names(in: cluster, settings, linked: context.states)
                client.configs(of: names) { [self] configs in
                    copy(cluster, configs) { [self] in
                        isCurrent = $0
                        surveys.end(context.host.now)
                        guard isCurrent, !topics.isEmpty else { return finish() }
                        promote(topics, cluster, omissions: pending)
                    }
                }
            }
        }
    }

    private func finish(_ more: [LinkFinding] = [], unaccepted: [LinkFinding] = []) {
        findings = more + pending
        self.unaccepted = unaccepted
        restedMs = nil
        schedule.end(context.host.now)
    }

    private func submit(_ steps: [LinkStep], then: @escaping () -> Void) {
        context.submit(steps) { [self] failures in
            pending = failures + pending
            hasProgressed =
                hasProgressed
                || steps.count > failures.count && !failures.contains { $0.kind == .unavailable }
            then()
        }
    }

    // MARK: Copying

    /// `then` receives whether this cluster already had everything that it can copy.
    private func copy(
        _ cluster: SourceCluster, _ configs: [String: Result<SourceConfigs, LinkFinding>],
        then: @escaping (Bool) -> Void
    ) {
        let settings = context.settings
        if settings.copiesGroups, context.groupShardCount == 0 { context.host.createGroupTopic() }
        context.planACLs(client, cluster) { [self] acls in
            let examined = context.topics { $0.awaitsSource || $0.copies && settings.isReverse }
            context.planTopics(client, cluster, configs: configs, examining: examined) {
                [self] plan in
                let changes = (try? acls.get()) ?? ACLChanges()
                var isComplete = plan.isComplete
                if case .failure(let failure) = acls {
                    pending.append(failure)
                    if failure.kind == .unavailable { isComplete = false }
                }
                pending += changes.obstacles + plan.findings
                context.position(plan.steps, client, cluster, configs: configs) {
                    [self, isComplete] steps, failures in
                    pending = failures + pending
                    submit(changes.steps + steps) { [self] in
                        conclude(isComplete: isComplete, then: then)
                    }
                }
            }
        }
    }

    private func conclude(isComplete: Bool, then: @escaping (Bool) -> Void) {
        pending += context.recentRestrictions()
        // The next round follows at once. This one's metadata may lack another supervisor's items.
        guard !hasProgressed else { return then(false) }
        let isCurrent = isComplete && !pending.contains { $0.kind == .unavailable }
        context.storeOpenItems(pending, isComplete: isCurrent) { [self] in
            guard isCurrent, !context.settings.isDiscovered else { return then(isCurrent) }
            submit([LinkStep(.discovered)]) { then(false) }
        }
    }

    // MARK: Promotion

    /// The source's ends are read last, so that they also cover the groups' final offsets.
    private func promote(
        _ topics: [LinkContext.Topic], _ cluster: SourceCluster, omissions: [LinkFinding]?
    ) {
        let names = topics.map(\.image.name)
        context.statuses(of: topics, coordinators: true) { [self] progress in
            client.offsets(ofTopics: names, in: cluster, at: Self.latest, isStable: true) {
                [self] stable in
                client.offsets(ofTopics: names, in: cluster, at: Self.latest) { [self] ends in
                    let outcome = drain.check(
                        topics, progress, source: (stable, ends), omissions: omissions,
                        groupShards: context.copiedShardCount, link: context.settings,
                        nowMs: context.host.now.monotonicMs)
                    advance(outcome, names, cluster)
                }
            }
        }
    }

    private func advance(_ outcome: DrainCheck.Outcome, _ names: [String], _ cluster: SourceCluster)
    {
        guard outcome.steps.contains(where: { $0.phase == .sealing }) else {
            return submit(outcome.steps) { [self] in
                finish(outcome.waiting.map { [$0] } ?? [], unaccepted: outcome.unaccepted)
            }
        }
        client.confirmLeaders(of: names, in: cluster) { [self] doubt in
            submit(doubt == nil ? outcome.steps : []) { [self] in finish(doubt.map { [$0] } ?? []) }
        }
    }
}
