import ClusterController
import KafkaProtocol
import KafkaWire
import NodeStatus

/// The supervisor's work that needs the source. Each round copies ACLs, topics and configs, and
/// then advances an orderly promotion or watches the promoted topics.
final class SourceFollower {
    private(set) var findings: [LinkFinding] = []
    private let context: LinkContext
    private let client: SourceClient
    private var schedule = RoundSchedule()
    private var drain = DrainCheck()
    private var pending: [LinkFinding] = []
    /// Whether the last round changed the metadata, so that the next one has more to do.
    private var hasProgressed = false
    /// The source's end offsets of each promoted topic, summed, when they were first seen.
    private var promotedEnds: [KafkaUUID: Int64] = [:]

    private static let latest = SpecialTimestamp.latest.rawValue

    init(_ context: LinkContext) {
        self.context = context
        client = SourceClient(context)
    }

    func startIfDue() {
        let settings = context.settings
        guard !settings.isPaused else {
            findings = []
            return
        }
        let isUrgent = hasProgressed || !draining.isEmpty
        let pauseMs = isUrgent ? RoundSchedule.urgentMs : settings.syncIntervalMs
        guard schedule.start(context.host.now, pauseMs: pauseMs) else { return }
        pending = []
        hasProgressed = false
        let topics = draining
        client.metadata(of: context.follows ? nil : context.states.keys.sorted()) { [self] result in
            switch result {
            case .failure(let failure): finish([failure])
            case .success(let cluster) where settings.sourceClusterID == nil:
                var step = LinkStep(.bind)
                step.text = cluster.id
                submit([step]) { [self] in finish() }
            case .success(let cluster):
                let names = TopicPlan.names(in: cluster, settings, linked: context.states)
                client.configs(of: names) { [self] configs in
                    copy(cluster, configs) { [self] isCurrent in
                        guard isCurrent, !topics.isEmpty else { return watch(cluster, configs) }
                        promote(topics, cluster)
                    }
                }
            }
        }
    }

    private var draining: [LinkContext.Topic] {
        context.topics { $0 == .draining || $0 == .syncing }
    }

    private func finish(_ more: [LinkFinding] = []) {
        findings = more + pending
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
        guard context.follows else { return then(false) }
        let settings = context.settings
        if settings.copiesGroups, context.groupShardCount == 0 { context.host.createGroupTopic() }
        context.planACLs(client) { [self] acls in
            context.planTopics(client, cluster, configs: configs) { [self] plan in
                var isComplete = plan.isComplete
                if case .failure(let failure) = acls {
                    pending.append(failure)
                    if failure.kind == .unavailable { isComplete = false }
                }
                pending += plan.findings
                position(plan.steps, cluster) { [self, isComplete] steps in
                    submit(((try? acls.get()) ?? []) + steps) { [self] in
                        let isCurrent =
                            isComplete && !hasProgressed
                            && !pending.contains { $0.kind == .unavailable }
                        guard isCurrent, !settings.isDiscovered else { return then(isCurrent) }
                        submit([LinkStep(.discovered)]) { then(false) }
                    }
                }
            }
        }
    }

    /// Adds the start offsets to the link's first topics. Schemas are always copied whole.
    private func position(
        _ steps: [LinkStep], _ cluster: SourceCluster, then: @escaping ([LinkStep]) -> Void
    ) {
        guard let timestamp = context.settings.startTimestamp, !context.settings.isDiscovered else {
            return then(steps)
        }
        let names = steps.filter { $0.action == .create && $0.topic != TopicName.schemas }.map(
            \.topic)
        // The last stable offset is never within a transaction.
        client.offsets(ofTopics: names, in: cluster, at: Self.latest, isStable: true) {
            [self] ends in
            client.offsets(ofTopics: timestamp < 0 ? [] : names, in: cluster, at: timestamp) {
                [self] found in
                then(
                    steps.compactMap { step in
                        do throws(LinkFinding) {
                            guard let ends = try ends[step.topic]?.get() else { return step }
                            let starts = try found[step.topic]?.get() ?? ends
                            var step = step
                            step.state?.startOffsets = zip(starts, ends).map {
                                max(0, $0 < 0 ? $1 : $0)
                            }
                            if step.json(.zero).utf8.count < JSONFields.maxBytes - 1000 {
                                return step
                            }
                            throw LinkFinding(
                                .unsupported, step.topic,
                                "It has too many partitions for this start, and is copied whole.")
                        } catch {
                            pending.append(error)
                            return error.kind == .unsupported ? step : nil
                        }
                    })
            }
        }
    }

    // MARK: Promotion

    /// The source's ends are read last, so that they also cover the groups' final offsets.
    private func promote(_ topics: [LinkContext.Topic], _ cluster: SourceCluster) {
        let names = topics.map(\.image.name)
        context.statuses(of: topics, coordinators: true) { [self] progress in
            client.offsets(ofTopics: names, in: cluster, at: Self.latest, isStable: true) {
                [self] stable in
                client.offsets(ofTopics: names, in: cluster, at: Self.latest) { [self] ends in
                    let settings = context.settings
                    let shards = settings.copiesGroups ? max(1, context.groupShardCount) : 0
                    let (steps, waiting) = drain.check(
                        topics, progress, source: (stable, ends), groupShards: shards,
                        quietMs: settings.quietMs, nowMs: context.host.now.monotonicMs)
                    guard steps.contains(where: { $0.phase == .sealing }) else {
                        return submit(steps) { [self] in finish(waiting.map { [$0] } ?? []) }
                    }
                    client.confirmLeaders(of: names, in: cluster) { [self] doubt in
                        submit(doubt == nil ? steps : []) { [self] in
                            finish(doubt.map { [$0] } ?? [])
                        }
                    }
                }
            }
        }
    }

    /// Reports promoted topics that still grow at the source, unless it follows this cluster.
    private func watch(
        _ cluster: SourceCluster, _ configs: [String: Result<SourceConfigs, LinkFinding>]
    ) {
        let topics = context.topics { $0 == .promoted }.filter { topic, state in
            let upstream = (try? configs[topic.name]?.get())?.linkState
            let isReversed =
                upstream?.sourceClusterID == context.host.controller.settings.clusterID
                && upstream?.generation ?? 0 > state.generation
            return !isReversed && (try? cluster.topic(topic.name, copiedAs: state).get()) != nil
        }
        client.offsets(ofTopics: topics.map(\.image.name), in: cluster, at: Self.latest) {
            [self] found in
            var written: [LinkFinding] = []
            for (topic, _) in topics {
                guard let sum = (try? found[topic.name]?.get())?.reduce(0, &+) else { continue }
                let first = promotedEnds[topic.id] ?? sum
                promotedEnds[topic.id] = first
                guard sum > first else { continue }
                written.append(
                    LinkFinding(
                        .sourceWritten, topic.name,
                        "The source has accepted records since the promotion, which are not "
                            + "copied. Stop its producers, or reverse the link."))
            }
            finish(written)
        }
    }
}
