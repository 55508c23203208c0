import ClusterController
import KafkaProtocol
import KafkaWire

/// Reassigns replicas between brokers while clients run (KIP-455), using random plans of which some
/// are cancelled before they complete.
///
/// At the end, each partition's replicas must match the last accepted plan.
final class ReassignmentWorkload {
    private struct Expectation {
        /// The replica sets that the partition may end up with, given the last reassignment
        /// response.
        var expected: Set<[Int32]>
        /// The replica sets to which a cancellation may revert.
        var earlier: Set<[Int32]>
        /// The replica sets of reassignment requests without a response, which may still take
        /// effect.
        var late: Set<[Int32]> = []
        /// Whether a reassignment was, or may have been, cancelled.
        var isCancelled = false

        var all: Set<[Int32]> { earlier.union(expected).union(late) }

        /// Returns whether `replicas` is a permitted result.
        ///
        /// Cancelling a plan that replaced another one leaves the original replicas plus those that
        /// the first plan added and the second was to remove (as in Kafka).
        func allows(_ replicas: [Int32]) -> Bool {
            if expected.union(late).contains(replicas) { return true }
            guard isCancelled, Set(all.joined()).isSuperset(of: replicas) else { return false }
            return all.contains { Set(replicas).isSuperset(of: $0) }
        }
    }
    private let world: SimulatedWorld
    private let client: SimulatedClient
    private var expectations: [PartitionKey: Expectation] = [:]

    /// Topics that exist for the whole simulation.
    private static let topics = [
        "log", "txn", "keyed", "expiring", "__consumer_offsets", "__transaction_state",
    ]

    init(_ world: SimulatedWorld) {
        self.world = world
        client = SimulatedClient(world, "reassigner")
    }

    func start() { world.operating(world.options.changes.reassignMs) { [self] in change() } }

    private func change() {
        // Send one request at a time, so that each response reflects the current state.
        guard client.inFlight == 0 else { return }
        let tiered = world.options.tiers?.topics.filter { $0 != .brief }.map(\.rawValue)
        let all = world.checker.partitions(of: tiered ?? Self.topics)
        guard let (key, partition) = world.operators.pick(all) else { return }
        if expectations[key] == nil {
            let now: Set = [partition.replicas.sorted()]
            expectations[key] = Expectation(expected: now, earlier: now)
        }
        if partition.isReassigning, world.operators.chance(40) { return sendRequest(key, nil) }
        // Use at least two replicas, so that acknowledged records survive the loss of a disk.
        let brokers = world.options.topology.brokers.filter {
            world.checker.image.brokers[$0] != nil
        }
        let minimum = min(2, brokers.count)
        let count = world.operators.draw(Int64(minimum)...Int64(min(4, brokers.count)))
        sendRequest(key, world.operators.pick(Int(count), of: brokers))
    }

    private func sendRequest(_ key: PartitionKey, _ plan: [Int32]?) {
        let text = plan.map { "is reassigned to \($0)" } ?? "has its reassignment cancelled"
        world.fault("\(key) \(text)")
        let request = AlterPartitionReassignmentsRequest(
            timeoutMs: 5000,
            topics: [
                .init(
                    name: key.topic,
                    partitions: [.init(partitionIndex: key.partition, replicas: plan)])
            ])
        client.call(request, version: 0) { [self] response in
            let error = response.flatMap { response -> KafkaError? in
                let message = response.message
                if message.errorCode != 0 { return KafkaError(rawValue: message.errorCode) }
                let code = message.responses.first?.partitions.first?.errorCode
                return code.flatMap { KafkaError(rawValue: $0) }
            }
            take(error, of: plan, for: key)
        }
    }

    private func take(_ error: KafkaError?, of plan: [Int32]?, for key: PartitionKey) {
        guard var belief = expectations[key] else { return }
        world.trace.record(world.scheduler.now, "\(key), reassignment: \(error?.name ?? "-")")
        let all = belief.all
        switch error {
        case KafkaError.none?:
            world.history.countOperation()
            belief.earlier = all
            belief.expected = plan.map { [$0.sorted()] } ?? all
            belief.isCancelled = plan == nil || (belief.isCancelled && !belief.late.isEmpty)
        case .unknownTopicOrPartition?: break
        // The cancellation may have succeeded: if it is forwarded again after a lost response, it
        // finds no reassignment in progress.
        case .noReassignmentInProgress?:
            belief.late.formUnion(all)
            belief.isCancelled = true
        // The controller may reject a cancellation, because reverting can require an unclean leader
        // election.
        case .invalidReplicaAssignment? where plan == nil: break
        case .invalidReplicaAssignment?, .invalidRequest?:
            world.violation("\(key): a reassignment to registered brokers was rejected")
        default:
            belief.late.formUnion(plan.map { [$0.sorted()] } ?? all)
            if plan == nil { belief.isCancelled = true }
        }
        expectations[key] = belief
    }

    // MARK: Final checks

    /// Returns whether the controller may have added replicas to a partition of an internal topic
    /// as brokers joined, because no reassignment is known to be in effect for it.
    private func mayHaveGrown(_ key: PartitionKey, _ belief: Expectation) -> Bool {
        world.options.changes.joinMs > 0 && InternalTopic(named: key.topic) != nil
            && (belief.earlier == belief.expected || !belief.late.isEmpty || belief.isCancelled)
    }

    /// Describes a reassignment or request still in progress; `nil` if there is none.
    var obstacle: String? {
        for topic in world.checker.image.topics.sorted {
            for partition in topic.partitions where partition.isReassigning {
                return "\(topic.name)-\(partition.id) is being reassigned from "
                    + "\(partition.removingReplicas) to \(partition.addingReplicas)"
            }
        }
        return client.inFlight > 0 ? "a reassignment is still waiting for its response" : nil
    }

    func check() {
        for (key, belief) in expectations.sorted(by: { $0.key < $1.key }) {
            let partition = world.checker.image.topics[key.topic]?[key.partition]
            let replicas = partition?.replicas.sorted() ?? []
            guard !belief.allows(replicas), !mayHaveGrown(key, belief) else { continue }
            world.violation(
                "\(key) has replicas \(replicas), but the last reassignment requires one of "
                    + "\(belief.expected.sorted { $0.lexicographicallyPrecedes($1) })")
        }
    }
}
