import KafkaProtocol
import KafkaWire

/// Runs the tiered topics that have no scenario of their own, rereads all tiered topics, and checks
/// the store at the end.
final class TierScenario: Scenario {
    private let world: SimulatedWorld
    private let plan: TierPlan
    private let checker: TierChecker
    private let admin: AdminWorkload
    private let client: SimulatedClient
    private var producers: [TierProducer] = []
    /// The number of topics that have yet to be created.
    private var uncreated = 0
    private var readers = 0
    private var lastObstacle: (until: Int64, text: String?) = (0, nil)

    /// The interval between checks of whether the store has settled, in ns.
    private static let settleCheckNs: Int64 = 250_000_000

    init(_ world: SimulatedWorld, _ plan: TierPlan, _ checker: TierChecker) {
        self.world = world
        self.plan = plan
        self.checker = checker
        admin = AdminWorkload(world)
        client = SimulatedClient(world, "tier-admin")
    }

    func start() {
        checker.start()
        for topic in plan.topics {
            if topic != .keyed, topic != .txn { reread(topic) }
            if topic == .mirror { create(topic) {} }
            guard [.expiring, .unclean, .switched, .brief].contains(topic) else { continue }
            create(topic) { [self] in
                let producer = TierProducer(world, topic)
                producers.append(producer)
                producer.start()
            }
        }
        if plan.has(.switched) { world.operating(1800) { [self] in switchTiering() } }
        if plan.has(.brief) { world.operating(2500) { [self] in replaceTopic() } }
    }

    private func create(_ topic: TierPlan.Topic, then: @escaping () -> Void) {
        var configs = [
            ("internal.segment.bytes", "\(plan.segmentBytes)"), ("file.delete.delay.ms", "300"),
            ("index.interval.bytes", "\(world.options.indexIntervalBytes)"),
        ]
        if topic == .expiring {
            configs.append(
                plan.retentionBytes.map { ("retention.bytes", "\($0)") }
                    ?? ("retention.ms", "\(TierPlan.retentionMs)"))
        } else if topic == .unclean {
            configs += [("unclean.leader.election.enable", "true"), ("min.insync.replicas", "1")]
            if plan.uncleanExpires {
                configs.append(("retention.bytes", "3000"))
                world.history.mayDelete(
                    before: .max, of: .init(topic: topic.rawValue, partition: 0))
            }
        } else if topic == .mirror, let source = plan.mirrored?.rawValue {
            configs = [("martlet.remote.source.topic", source)]
            world.history.sources[topic.rawValue] = source
        }
        uncreated += 1
        admin.create(topic.rawValue, partitions: 1, configs: configs) { [self] in
            uncreated -= 1
            then()
        }
    }

    /// Starts one reader after another, until the faults end.
    private func reread(_ topic: TierPlan.Topic, with previous: SimulatedClient? = nil) {
        let client = previous ?? SimulatedClient(world, "rereader-\(topic)")
        world.scheduleOperatorAction(ms: 200...2500) { [self] in
            guard !world.isHealed else { return }
            guard let partition = world.pick(checker.partitions.filter { $0.topic == topic }) else {
                return reread(topic, with: client)
            }
            TierReader(partition, client, isFinal: false) { [self] _ in
                reread(topic, with: client)
            }.poll()
        }
    }

    // MARK: Administration

    /// Turns tiering off, stops only the uploads, or turns both on.
    private func switchTiering() {
        guard client.inFlight == 0 else { return }
        let isTiered = world.operators.chance(65)
        let copies = world.operators.chance(70)
        let configs = [
            ("remote.storage.enable", "\(isTiered)"), ("remote.log.delete.on.disable", "true"),
            ("remote.log.copy.disable", "\(!copies)"),
            (plan.localRetention.0, copies ? plan.localRetention.1 : "-2"),
        ]
        world.trace.record(world.scheduler.now, "switched: tiering \(isTiered), uploads \(copies)")
        let resource = IncrementalAlterConfigsRequest.AlterConfigsResource(
            resourceType: 2, resourceName: TierPlan.Topic.switched.rawValue,
            configs: configs.map { .init(name: $0.0, configOperation: 0, value: $0.1) })
        if !isTiered { checker.unconfirmedDisables += 1 }
        client.call(IncrementalAlterConfigsRequest(resources: [resource]), version: 1) {
            [self] response in
            let result = response?.message.responses.first
            if !isTiered, result?.errorCode == 0 { checker.unconfirmedDisables -= 1 }
            guard result?.errorCode == KafkaError.invalidConfig.rawValue else { return }
            world.violation("switched-0: \(configs) is rejected: \(result?.errorMessage ?? "")")
        }
    }

    /// Deletes the brief topic, and usually creates another one with its name.
    private func replaceTopic() {
        guard client.inFlight == 0, uncreated == 0 else { return }
        let request = DeleteTopicsRequest(
            topics: [.init(name: TierPlan.Topic.brief.rawValue)], timeoutMs: 2000)
        client.call(request, version: 6) { [self] _ in
            // A new topic's only in-sync replica could be on the disk that is being replaced.
            if world.operators.chance(80), !world.isDiskMissing { create(.brief) {} }
        }
    }

    // MARK: Final checks

    private var obstacle: String? {
        if uncreated > 0 || client.inFlight > 0 { return "a tiered topic is still being changed" }
        if !producers.allSatisfy(\.isDone) { return "a producer of a tiered topic is waiting" }
        let now = world.scheduler.now
        if now < lastObstacle.until { return lastObstacle.text }
        let text = checker.obstacle
        if text != nil { lastObstacle = (now + Self.settleCheckNs, text) }
        return text
    }
    var isSettled: Bool { obstacle == nil }
    var state: String { obstacle ?? "" }

    func readAll() {
        checker.auditStore()
        for partition in checker.partitions where !partition.isCompacted && partition.topic != .txn
        {
            if mirrorsNothing(partition) { continue }
            readers += 1
            let client = SimulatedClient(world, "final-tiered-\(partition.key)")
            TierReader(partition, client, isFinal: true) { [self] reader in
                readers -= 1
                let key = world.history.source(of: partition.key)
                let faults = world.history.check(reader.found, from: reader.start, of: key)
                for fault in faults.prefix(3) { world.violation(fault) }
            }.poll()
        }
    }

    /// Returns whether a read-only partition's source has expired completely before its first
    /// upload, so that the store does not even show its offsets.
    private func mirrorsNothing(_ partition: StoredPartition) -> Bool {
        let key = world.history.source(of: partition.key)
        guard partition.topic == .mirror, let source = checker.partition(key) else { return false }
        return source.catalog == nil
            && world.history.mayBeDeleted(before: world.history.end(of: key), of: key)
    }

    var isChecked: Bool { readers == 0 }
}
