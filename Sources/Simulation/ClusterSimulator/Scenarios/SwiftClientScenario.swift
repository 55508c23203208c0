/// Runs the production client against production nodes: producers fill a topic, a group consumes
/// it, copiers copy it to another topic exactly once, and an application counts it by key. Clients
/// are stopped and restarted along the way.
final class SwiftClientScenario: Scenario {
    private let world: SimulatedWorld
    private let admin: AdminWorkload
    private let producers: [SwiftProduceWorkload]
    private let group: SwiftGroupWorkload
    private let copiers: [SwiftCopyWorkload]
    private let counters: [SwiftCountWorkload]
    /// The number of records per key.
    private var expected: [UInt16: Int] = [:]
    private var countRounds = 0
    private var hasStarted = false
    private var unchecked: Set<PartitionKey> = []
    private(set) var isChecked = false

    /// The maximum number of times that the counts are reread, 2 s apart. It is enough to outlast a
    /// request timeout plus a transaction timeout under clock skew.
    private static let maxCountRounds = 80
    private static let source = "swift"
    private static let copy = "swift-copy"

    init(_ world: SimulatedWorld) {
        self.world = world
        admin = AdminWorkload(world)
        let plan = world.options.clients
        producers = (0..<plan.producers).map {
            // Use producer numbers that no other workload uses.
            SwiftProduceWorkload(world, number: UInt16(700 + $0), topic: Self.source)
        }
        group = SwiftGroupWorkload(world, topic: Self.source)
        copiers = (0..<plan.copiers).map {
            SwiftCopyWorkload(world, number: $0 + 1, from: Self.source, to: Self.copy)
        }
        counters = (0..<plan.counters).map {
            SwiftCountWorkload(world, number: $0 + 1, source: Self.source)
        }
    }

    func start() {
        let configs = [("internal.segment.bytes", "\(world.options.segmentBytes)")]
        let partitions = world.options.clients.partitions
        create([SwiftCountWorkload.results, Self.copy, Self.source][...], partitions, configs) {
            [self] in
            hasStarted = true
            for producer in producers { producer.start() }
            group.start()
            for copier in copiers { copier.start() }
            for counter in counters { counter.start() }
        }
    }

    private func create(
        _ topics: ArraySlice<String>, _ partitions: Int32, _ configs: [(String, String)],
        then: @escaping () -> Void
    ) {
        guard let topic = topics.first else { return then() }
        admin.create(topic, partitions: partitions, configs: configs) { [self] in
            create(topics.dropFirst(), partitions, configs, then: then)
        }
    }

    /// The number of records produced to each partition.
    private var ends: [Int32: Int64] {
        var ends: [Int32: Int64] = [:]
        for producer in producers {
            for (partition, count) in producer.counts {
                ends[partition, default: 0] += Int64(count)
            }
        }
        return ends
    }

    private var obstacle: String? {
        guard hasStarted else { return "the topics for the Swift clients do not exist" }
        if let producer = producers.first(where: { !$0.isDone }) { return producer.state }
        let ends = ends
        if let obstacle = group.obstacle(ends: ends) { return obstacle }
        if !counters.isEmpty {
            let all = SwiftCountWorkload.allTasks(partitions: world.options.clients.partitions)
            let idle = counters.reduce(into: Set()) { $0.formUnion($1.idleTasks) }
            guard idle == all else {
                return "Swift counters are still processing \(all.subtracting(idle).sorted()): "
                    + counters.map(\.state).joined(separator: "; ")
            }
        }
        guard !copiers.isEmpty else { return nil }
        var copied: [Int32: Int64] = [:]
        for copier in copiers { copied.merge(copier.positions) { max($0, $1) } }
        return ends.first { copied[$0.key] != $0.value }.map {
            "Swift copiers: \(Self.source)-\($0.key) is copied up to offset "
                + "\(copied[$0.key] ?? -1) of \($0.value)"
        }
    }
    var isSettled: Bool { obstacle == nil }
    var state: String { obstacle ?? "" }

    func readAll() {
        let partitions = 0..<world.options.clients.partitions
        unchecked = Set(partitions.map { PartitionKey(topic: Self.source, partition: $0) })
        for partition in partitions { check(partition) }
    }

    /// Reads a source partition and compares its copy with it.
    private func check(_ partition: Int32) {
        let key = PartitionKey(topic: Self.source, partition: partition)
        ReadWorkload.check(key, in: world) { [self] found in
            for id in found.values {
                expected[SwiftCountWorkload.key(of: id).producer, default: 0] += 1
            }
            guard !copiers.isEmpty else { return checked(key) }
            let copy = PartitionKey(topic: Self.copy, partition: partition)
            CommittedReadWorkload(world, copy) { [self] copied in
                let ids = found.sorted { $0.key < $1.key }.map(\.value)
                if copied != ids {
                    let place = zip(copied, ids).prefix { $0 == $1 }.count
                    world.violation(
                        "\(copy): copied \(copied.count) of \(ids.count) records; record "
                            + "\(place) is "
                            + "\(copied.dropFirst(place).first?.description ?? "missing")")
                }
                checked(key)
            }.poll()
        }
    }

    private func checked(_ key: PartitionKey) {
        unchecked.remove(key)
        guard unchecked.isEmpty else { return }
        guard !counters.isEmpty else {
            isChecked = true
            return
        }
        checkCounts(0, [:])
    }

    /// Checks that each key's count increases in steps of one, up to the number of its records.
    private func checkCounts(_ partition: Int32, _ counted: [UInt16: Int]) {
        guard partition < world.options.clients.partitions else {
            if counted != expected, countRounds < Self.maxCountRounds {
                // Read the counts again later: an application instance that seemed idle may be
                // waiting on a dead connection or an open transaction.
                countRounds += 1
                return world.scheduler.after(2_000_000_000) { [self] in checkCounts(0, [:]) }
            }
            if counted != expected {
                let wrong = expected.keys.sorted().first { counted[$0] != expected[$0] } ?? 0
                world.violation(
                    "the count of key \(wrong) is \(counted[wrong] ?? 0), expected "
                        + "\(expected[wrong] ?? 0)")
            }
            isChecked = true
            return
        }
        let key = PartitionKey(topic: SwiftCountWorkload.results, partition: partition)
        CommittedReadWorkload(world, key) { [self] found in
            var counted = counted
            for count in found {
                let next = counted[count.producer, default: 0] + 1
                if count.number != next {
                    world.violation(
                        "\(key): key \(count.producer) has count \(count.number), expected "
                            + "\(next)")
                }
                counted[count.producer] = next
            }
            checkCounts(partition + 1, counted)
        }.poll()
    }
}
