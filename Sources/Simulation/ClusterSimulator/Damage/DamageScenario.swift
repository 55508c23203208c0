import ClusterController
import KafkaProtocol
import KafkaWire

/// Runs the clients of a `--damage` world and the administrative actions that can spread damage,
/// and searches for every acknowledged record at the end.
final class DamageScenario: Scenario {
    private let world: SimulatedWorld
    private let checker: DamageChecker
    private let admin: AdminWorkload
    private let client: SimulatedClient
    private var producers: [DamageProducer] = []
    private var readers = 0

    /// The minimum time for which the healed cluster runs, so that the last damage can spread.
    private static let spreadSeconds: Int64 = 3

    private var plan: DamagePlan { checker.plan }

    init(_ world: SimulatedWorld, _ checker: DamageChecker) {
        self.world = world
        self.checker = checker
        admin = AdminWorkload(world)
        client = SimulatedClient(world, "damage-admin")
    }

    func start() {
        let index = ("index.interval.bytes", "\(world.options.indexIntervalBytes)")
        for ledger in checker.ledgers {
            let configs = plan.configs(of: ledger.topic) + [index]
            admin.create(ledger.topic.rawValue, partitions: 1, configs: configs) { [self] in
                startClients(of: ledger)
                guard producers.count == plan.topics.count else { return }
                DamageFaults(world, checker).start()
                MoveWorkload(world).start()
            }
        }
    }

    private func startClients(of ledger: RecordLedger) {
        let topic = ledger.topic
        let producer = DamageProducer(world, checker, ledger)
        producers.append(producer)
        producer.start()
        reread(ledger, with: SimulatedClient(world, "rereader-\(topic)"))
        world.operating(1500) { [self] in changeLeader(of: topic) }
        if plan.reassigns {
            world.operating(1500) { [self] in
                let count = world.operators.chance(70) ? 2 : 3
                assign(topic, to: world.operators.pick(count, of: plan.topology.brokers)) {
                    [self] in checker.counts.count(.reassignment)
                }
            }
        }
        if topic == .log, world.options.deletesRecords {
            admin.deleteRecords([topic.key]) { _ in ledger.end }
        }
    }

    /// Starts one reader after another, until the faults end.
    private func reread(_ ledger: RecordLedger, with client: SimulatedClient) {
        world.scheduleOperatorAction(ms: 200...1500) { [self] in
            guard !world.isHealed else { return }
            let replica = world.chance(40) ? plan.victim : nil
            let reader = DamageReader(ledger, checker, client, replica: replica) { [self] _ in
                reread(ledger, with: client)
            }
            if world.chance(50) { return reader.readFromEarliest() }
            reader.read(from: world.draw(0...max(0, ledger.end)))
        }
    }

    // MARK: Administration

    /// Elects a replica as the preferred leader, usually the victim.
    private func changeLeader(of topic: DamagePlan.Topic) {
        guard let image = checker.partition(of: topic), !image.isReassigning,
            let next = world.operators.chance(65)
                ? plan.victim : world.operators.pick(image.replicas),
            next != image.leader, image.replicas.contains(next)
        else { return }
        assign(topic, to: [next] + image.replicas.filter { $0 != next }) { [self] in
            let request = ElectLeadersRequest(
                topicPartitions: [.init(topic: topic.rawValue, partitions: [0])], timeoutMs: 1000)
            client.call(request, version: 2) { [self] in
                if $0 != nil { world.history.countOperation() }
            }
        }
    }

    /// Requests a reassignment, which a damaged leader may prevent from ever completing.
    private func assign(
        _ topic: DamagePlan.Topic, to replicas: [Int32], accepted: @escaping () -> Void
    ) {
        world.trace.record(world.scheduler.now, "\(topic.key) is reassigned to \(replicas)")
        let request = AlterPartitionReassignmentsRequest(
            timeoutMs: 1000,
            topics: [
                .init(
                    name: topic.rawValue, partitions: [.init(partitionIndex: 0, replicas: replicas)]
                )
            ])
        client.call(request, version: 0) { response in
            if response?.message.responses.first?.partitions.first?.errorCode == 0 { accepted() }
        }
    }

    // MARK: Final checks

    var isSettled: Bool {
        world.scheduler.now >= (world.options.seconds + Self.spreadSeconds) * 1_000_000_000
            && producers.count == plan.topics.count && producers.allSatisfy(\.isIdle)
    }
    var state: String { "a topic is still being created, or its producer is waiting" }

    func readAll() {
        for ledger in checker.ledgers {
            checker.audit(ledger)
            for replica in checker.partition(of: ledger.topic)?.replicas ?? [] {
                readers += 1
                let client = SimulatedClient(world, "final-\(ledger.topic)-on-\(replica)")
                DamageReader(ledger, checker, client, replica: replica) { [self] _ in readers -= 1 }
                    .readFromEarliest()
            }
        }
    }

    var isChecked: Bool { readers == 0 }
}
