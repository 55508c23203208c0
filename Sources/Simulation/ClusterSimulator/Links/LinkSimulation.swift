import ClusterController
import KafkaProtocol
import KafkaRecords
import KafkaWire
import NodeStatus

/// Runs a `--links` seed: B copies A through some incidents and is promoted. Then A may follow B
/// and take over again, and C may follow B.
///
/// Each cluster has its own `SimulatedWorld`, and all share one scheduler.
final class LinkSimulation {
    let plan: LinkPlan
    let admin: LinkOperator
    let a: LinkSite
    let b: LinkSite
    /// The topics that must be copied and promoted.
    var topics: [String]
    private let options: SimulationOptions
    private let print: ((String) -> Void)?
    let audit: LinkAudit

    /// Ends a seed early, after its final checks.
    private struct RejectedCut: Error {}

    /// The setting with which a copy falls behind.
    private static let throttling = ("max.bytes.per.second", "300")

    var draws: Draws { admin.draws }

    init(_ options: SimulationOptions, _ plan: LinkPlan, print: ((String) -> Void)?) {
        self.options = options
        self.plan = plan
        self.print = print
        admin = LinkOperator(seed: options.seed)
        audit = LinkAudit(admin)
        a = LinkSite(options.site(0, of: plan), admin.scheduler, print: print)
        b = LinkSite(options.site(1, of: plan), admin.scheduler, print: print)
        topics = plan.has(.compaction) ? ["events", "keyed"] : ["events"]
    }

    /// Runs the seed, and returns A's world, which has the totals of all.
    func run(dump: String?) -> SimulatedWorld {
        do {
            try runSteps()
        } catch is RejectedCut {
            admin.note("ends after a rejected cut", at: a)
        } catch {
            let text = (error as? LinkOperator.Violation)?.text ?? "\(error)"
            if !text.isEmpty { a.world.violation(text) }
        }
        admin.afterHealing = {}
        for site in admin.sites {
            site.onStep = { _ in }
            a.world.linkCounts.add(site.counts)
            guard site !== a else { continue }
            for line in dump.map({ LogDump.lines(of: $0, in: site.world) }) ?? [] {
                print?("\(site.name) \(line)")
            }
            a.world.add(site.world, named: site.name)
            site.world.end()
        }
        return a.world
    }

    private func runSteps() throws {
        [a, b].forEach(start)
        try prepare()
        try link(b, to: a, settings())
        if plan.has(.overtaken) { try overtakeFirstCopy() }
        for incident in LinkCase.incidents where plan.has(incident) {
            admin.note("case: \(incident.rawValue)", at: a)
            if incident != .diverged, incident != .damage { startFaults() }
            try perform(incident)
            a.counts.count(incident)
        }
        startFaults()
        let isChainEarly = draws.chance(60)
        if plan.has(.chain), isChainEarly { try link(third(), to: b) }
        try admin.run(ms: 0...1200)
        if plan.has(.reverse), let store = a.world.options.tiers {
            // A link cannot cut records that are only in the remote store.
            try admin.alter("events", [(store.localRetention.0, "-2")], at: a)
            try admin.run(ms: 500...500)
            try catchUp(b, with: a)
        }
        if plan.has(.failover) { try failOver(b, from: a) } else { try promote(b, from: a) }
        admin.startWriters(at: b)
        if plan.has(.chain), !isChainEarly { try link(third(), to: b) }
        try admin.run(ms: 400...1500)
        if plan.has(.reverse) { try reverse() }
        try finish()
    }

    // MARK: Clusters and links

    private func start(_ site: LinkSite) {
        admin.sites.append(site)
        if plan.has(.wrongClocks) { site.skewMs = draws.draw(-600_000...600_000) }
        for node in site.world.nodes { node.wallSkewMs = site.skewMs }
        site.world.start(clusterID: "simulated-cluster-00\(site.name)w")
        site.world.checker.start()
        site.onStep = { [unowned self, unowned site] phase in
            // A new supervisor examines a local schema topic again, also during a promotion.
            let odds: Int64 = plan.has(.schemas) && phase == .syncing ? 50 : 8
            guard site.hasFaults, !site.world.isHealed, draws.chance(odds), site.world.admitsFault()
            else { return }
            site.counts.crashes[phase.rawValue, default: 0] += 1
            // The first broker supervises the link.
            let victims = [site.brokers.first, site.leader(of: LinkPlan.events)]
            let chosen: [SimulatedNode?] =
                draws.chance(15) ? site.world.nodes : draws.pick(1, of: victims)
            let delayUs = draws.draw(draws.chance(50) ? 0...2000 : 0...150_000)
            admin.scheduler.after(delayUs * 1000) { [admin] in chosen.forEach(admin.crash) }
        }
    }

    /// Returns C, which starts on first use, after `prepare`.
    func third(prepare: (LinkSite) throws -> Void = { _ in }) throws -> LinkSite {
        if admin.sites.count == 2 {
            let site = LinkSite(options.site(2, of: plan), admin.scheduler, print: print)
            // C follows B's start offsets, which may still rise to the source's.
            site.deletable = b.deletable
            try prepare(site)
            start(site)
        }
        return admin.sites[2]
    }

    private func startFaults() {
        for site in admin.sites where !site.hasFaults { admin.startFaults(at: site) }
    }

    /// Returns the configs that make a topic's segments small, and tiered in a world with a store.
    private func storage(of topic: String, at site: LinkSite) -> [(String, String)] {
        var tiering = topic == "events" ? site.world.options.tiers?.topicConfigs : nil
        if site === b, plan.has(.diverged) || plan.has(.expired) && plan.has(.ownRetention) {
            tiering?.removeAll { $0.0.hasPrefix("local.retention") }
        }
        return [("internal.segment.bytes", "600"), ("file.delete.delay.ms", "300")]
            + (tiering ?? [])
    }

    /// Fills A, and gives B the past that a new cluster would lack.
    private func prepare() throws {
        let controller = plan.topologies[0].controllers[0]
        let brokers = plan.topologies[0].brokers
        try admin.create(
            "events", partitions: options.partitions,
            brokers: plan.has(.diverged) ? brokers.filter { $0 != controller } + [controller] : nil,
            configs: storage(of: "events", at: a), at: a)
        if plan.has(.compaction) {
            let configs = [("cleanup.policy", "compact"), ("min.cleanable.dirty.ratio", "0.01")]
            try admin.create("keyed", configs: configs + storage(of: "keyed", at: a), at: a)
        }
        if plan.has(.legacyFormats) { try writeLegacyMessages() }
        if plan.has(.sharedProducerIDs) { admin.addWriters(at: b) }
        if plan.has(.schemas) { try createSchemas() }
        admin.startWriters(at: a)
        try admin.run(ms: 200...900)
        if plan.has(.insideBatch) {
            let offset = try admin.write([[1], [2], [3]], to: LinkPlan.events, at: a)
            try deleteRecords(before: offset + 1)
        }
        for _ in 0..<(plan.has(.overtaken) ? 8 : 0) {
            try admin.write([Array(repeating: 0, count: 300)], to: LinkPlan.events, at: a)
        }
        try admin.stopWriters(at: b)
        try admin.expect("B does not start") { b.world.checker.obstacle == nil }
        for kind in LinkCase.allCases.prefix(while: { $0 != .diverged }) where plan.has(kind) {
            a.counts.count(kind)
        }
        if plan.cases.isDisjoint(with: [.diverged, .damage, .overtaken]) { startFaults() }
    }

    private func settings() -> [(String, String)] {
        let start = draws.chance(50) ? "latest" : "\(a.world.wallMs - 200)"
        return (plan.has(.lateStart) ? [("start", start)] : [])
            + (plan.has(.ownRetention) ? [("retention", "own")] : [])
            + (plan.has(.overtaken) ? [Self.throttling] : [])
    }

    /// Creates a link, and waits until it copies the topics.
    private func link(
        _ site: LinkSite, to source: LinkSite, _ more: [(String, String)] = []
    ) throws {
        site.world.source = source.world
        site.linkedNs = admin.scheduler.now
        let hasSmallFetches = draws.chance(25) || site === b && plan.has(.overtaken)
        let servers = source.brokers.map { "node-\($0.id):\(NodeProcess.brokerPort)" }
        let settings = [
            (LinkCommand.key, LinkCommand(.create).json),
            ("bootstrap.servers", servers.joined(separator: ",")), ("sync.interval.ms", "700"),
            ("promotion.quiet.ms", "\(LinkPlan.quietMs)"),
            ("fetch.max.bytes", hasSmallFetches ? "400" : "100000"),
        ]
        let gap =
            (source.partition(LinkPlan.events)?.leaderEpoch ?? 0)
            - (site.partition(LinkPlan.events)?.leaderEpoch ?? 0)
        if gap > 500 { site.counts.count(.farEpoch) }
        try admin.alter(nil, settings + more, at: site, isFinal: true)
        try awaitCopying(topics, at: site)
        try audit.expect("the link does not find all topics", at: site) {
            site.image.configs[.allBrokers]["martlet.link.link.discovered"] == "true"
        }
        for key in source.partitions where site !== a {
            let isLate = site === b && plan.has(.lateStart)
            audit.latestStarts[site.name + "\(key)"] = isLate ? .max : source.deletable[key]
        }
        for topic in ["events", "keyed"] where topics.contains(topic) && site === b {
            try admin.alter(topic, storage(of: topic, at: site), at: site)
        }
    }

    /// Waits for a phase in the metadata, and explains a delay with the brokers' statuses.
    func awaitPhase(_ phase: LinkedTopic.Phase, of topics: [String], at site: LinkSite) throws {
        try audit.expect("\(topics) do not reach \(phase)", at: site) {
            topics.allSatisfy { site.states[$0]?.phase == phase }
        }
    }

    /// Waits for the end of an alignment. If a leader cannot cut remote records, the seed ends
    /// with a failover, which must keep them.
    func awaitCopying(_ topics: [String], at site: LinkSite) throws {
        var rejected: TopicPartition?
        try audit.expect("\(topics) do not reach copying", at: site) {
            if topics.allSatisfy({ site.states[$0]?.phase == .copying }) { return true }
            guard site.states["events"]?.phase == .aligning, site.world.store != nil else {
                return false
            }
            let statuses = try admin.status(at: site).flatMap(\.partitions)
            rejected =
                statuses.first { $0.problem?.message.contains("remote store") == true }?.partition
            return rejected != nil
        }
        guard let rejected else { return }
        let key = PartitionKey(topic: rejected.topic, partition: rejected.partition)
        admin.heal()
        admin.sites.forEach(admin.abandonWriters)
        try audit.expect("\(key) is not cut, but has no remote records", at: site) {
            site.brokers.contains { site.read(key, on: $0) { $0.log.hasRemoteHead } == true }
        }
        try admin.command(.failover, at: site)
        try awaitPhase(.promoted, of: topics, at: site)
        // The compacted topic may not have been cut either.
        if site === a, a.setAside[LinkPlan.keyed] == nil {
            audit.shared = a.former[LinkPlan.keyed] ?? []
        }
        try audit.checkFinalState(at: site)
        site.counts.count(.rejectedCut)
        throw RejectedCut()
    }

    /// Waits until a copy has the records that its source has committed by now.
    func catchUp(_ site: LinkSite, with source: LinkSite) throws {
        let ends = source.partitions.filter { topics.contains($0.topic) }
            .map { ($0, source.end(of: $0)) }
        try audit.expect("the copy does not reach \(ends)", at: site) {
            ends.allSatisfy { site.end(of: $0.0) >= $0.1 && site.logs[$0.0] != nil }
        }
    }

    // MARK: Promotions

    /// Often slows a link down, so that the copy is behind its source and the groups' offsets.
    private func throttle(_ site: LinkSite) throws {
        guard draws.chance(40) else { return }
        try admin.alter(nil, [Self.throttling], at: site)
        try admin.run(ms: 300...1200)
        admin.scheduler.after(draws.draw(500...2500) * 1_000_000) { [self] in
            liftThrottle(of: site)
        }
    }

    /// Removes a link's throttle, without waiting for the response.
    func liftThrottle(of site: LinkSite) {
        let lift = IncrementalAlterConfigsRequest(resources: [
            .init(
                resourceType: 4, resourceName: "",
                configs: [.init(name: "martlet.link.link.\(Self.throttling.0)", configOperation: 1)]
            )
        ])
        site.client.repeatCall(lift, version: 1) { $0.message.responses.first?.errorCode == 0 }
    }

    private func verdict(of site: LinkSite, from source: LinkSite) -> VerdictAudit {
        VerdictAudit(admin: admin, audit: audit, site: site, source: source)
    }

    /// Starts to move applications, unless the plan stops them all before the promotion.
    private func migrate(to site: LinkSite, from source: LinkSite) -> LinkMigration? {
        guard plan.has(.moving), site === a || site === b else { return nil }
        site.counts.count(.moving)
        return LinkMigration(admin, to: site, from: source)
    }

    private func promote(_ site: LinkSite, from source: LinkSite) throws {
        let migration = migrate(to: site, from: source)
        try throttle(site)
        // The producers of a read-only source would retry forever.
        let movesProducers = migration != nil && !plan.has(.frozenSource)
        if movesProducers {
            migration?.moveProducers()
            try admin.run(ms: 0...2500)
        } else {
            try admin.stopWriters(at: source)
        }
        if plan.has(.frozenSource) {
            let key = LinkPlan.events
            try admin.alter(key.topic, [("martlet.read.only", "true")], at: source)
            try admin.write([[0]], to: key, at: source, accepted: [.notEnoughReplicas, .none])
            site.counts.count(.frozenSource)
        }
        if plan.has(.shareGroup), site === b { try admin.startShareGroup("last", at: source) }
        let named = draws.chance(20) ? topics : []
        let verdict = verdict(of: site, from: source)
        try admin.command(.promote, named, at: site, isFinal: true)
        try verdict.acceptItems(untilSealed: topics, named: named)
        if movesProducers, draws.chance(15) {
            try admin.write([[0]], to: LinkPlan.events, at: source)
        }
        try awaitPhase(.promoted, of: topics, at: site)
        try migration?.finish()
        try admin.stopWriters(at: source)
        let moved = source.writers.first { $0.kind == .idempotent }?.last
        admin.abandonWriters(at: source)
        try awaitPromotion(of: site, from: source, isOrderly: true)
        if named.isEmpty {
            try verdict.checkTopics(besides: topics + site.abandoned, isOrderly: true)
        }
        try verdict.checkLateRecords()
        try verdict.countOutcome()
        site.counts.count(.promotion)
        let report = site.reports[LinkPlan.events.topic]?.uncopied.first { $0.partition == 0 }
        guard let moved, site === b, !plan.has(.sharedProducerIDs),
            moved.offset < report?.start ?? 0,
            moved.offset
                >= max(b.logs[LinkPlan.events]?.start ?? 0, a.deletable[LinkPlan.events] ?? 0)
        else { return }
        let offset = try admin.send(moved.request, to: LinkPlan.events, at: site)
        guard offset == moved.offset else {
            throw LinkOperator.Violation(text: "a retry of offset \(moved.offset) got \(offset)")
        }
        site.counts.count(.movedProducer)
    }

    private func failOver(_ site: LinkSite, from source: LinkSite) throws {
        let migration = migrate(to: site, from: source)
        try throttle(site)
        if migration != nil { try admin.run(ms: 0...2500) }
        var ways: [SimulatedNetwork.Way] = []
        if draws.chance(70) {
            admin.afterHealing = { [self] in ways = admin.cut(site.brokers, from: source) }
            admin.afterHealing()
            try admin.run(ms: 0...700)
        }
        if draws.chance(30) { admin.abandonWriters(at: source) }
        if draws.chance(20) { try admin.command(.promote, at: site, isFinal: true) }
        try admin.command(.failover, at: site, isFinal: true)
        try awaitPhase(.promoted, of: topics, at: site)
        try migration?.finish()
        try awaitPromotion(of: site, from: source, isOrderly: false)
        try verdict(of: site, from: source)
            .checkTopics(besides: topics + site.abandoned, isOrderly: false)
        admin.afterHealing = {}
        source.world.network.unblock(ways)
        site.counts.count(.failover)
    }

    /// Waits for the end of a promotion, and checks its result.
    func awaitPromotion(of site: LinkSite, from source: LinkSite, isOrderly: Bool) throws {
        try awaitPhase(.promoted, of: topics, at: site)
        let keys = site.partitions.filter { topics.contains($0.topic) }
        try admin.awaitStatus(at: site, "the leaders do not report the promotion") { statuses in
            let promoted = statuses.flatMap(\.partitions).filter { $0.phase == .promoted }
            return Set(promoted.map { "\($0.partition)" }).isSuperset(of: keys.map { "\($0)" })
        }
        for key in keys {
            try audit.checkPromotion(of: key, at: site, from: source, isOrderly: isOrderly)
        }
        try verdict(of: site, from: source).groups.check(isOrderly: isOrderly)
    }

    // MARK: Reversing

    /// Makes A follow B, while A's producers may still write.
    private func reverse() throws {
        if !a.writers.isEmpty, draws.chance(20) {
            try admin.awaitFinding(.sourceWritten, at: b)
            a.counts.count(.sourceWritten)
        }
        if draws.chance(10) { try deleteRecords(before: a.end(of: LinkPlan.events) - 1) }
        let commits = a.commits
        let point = b.reports[LinkPlan.keyed.topic]?.uncopied.first?.start ?? 0
        audit.shared = (a.logs[LinkPlan.keyed]?.batches ?? []).filter {
            $0.header.baseOffset.rawValue < point
        }
        try link(a, to: b, [("reverse", "true")])
        admin.abandonWriters(at: a)
        try audit.checkReversal(at: a, from: b, commits: commits)
        a.counts.count(.reverse)
        try admin.run(ms: 0...700)
        guard plan.has(.failback) else { return }
        if draws.chance(30) { try failOver(a, from: b) } else { try promote(a, from: b) }
        admin.startWriters(at: a)
        try admin.run(ms: 400...900)
        a.counts.count(.failback)
    }

    private func finish() throws {
        admin.heal()
        for site in admin.sites { try admin.stopWriters(at: site) }
        if plan.has(.chain) {
            try promote(third(), from: b)
            a.counts.count(.chain)
        }
        for site in admin.sites { try audit.awaitRest(at: site) }
        if plan.has(.reverse), !plan.has(.failback) {
            try catchUp(a, with: b)
            for key in b.partitions where topics.contains(key.topic) {
                try audit.compare(key, at: a, with: b, upTo: b.end(of: key), isComplete: true)
            }
        }
        try verdict(of: b, from: a).checkLateRecords(besides: Array(a.states.keys))
        if plan.has(.failback) { try verdict(of: a, from: b).checkLateRecords() }
        for site in admin.sites {
            try audit.checkFinalState(at: site)
        }
    }
}
