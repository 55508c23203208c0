import ClusterController
import KafkaProtocol
import KafkaRecords
import KafkaWire
import NodeStatus

/// Runs a share group whose workers are killed and replaced, with plain and transactional
/// producers. At the end, its lag must reach 0 and its deliveries must obey `ShareHistory`.
final class ShareScenario: Scenario {
    private let world: SimulatedWorld
    private let plan: SharePlan
    private let admin: AdminWorkload
    private let client: SimulatedClient
    private let shareOperator: ShareOperator
    private let transactions: TransactionScenario?
    private let keys: [PartitionKey]
    private var producers: [JobWorkload] = []
    private var workers: [ShareWorker] = []
    private var started = 0
    private var histories: [PartitionKey: ShareHistory] = [:]
    private var logs: [PartitionKey: [Record]] = [:]
    private var statuses: [PartitionKey: SharePartitionStatus] = [:]
    private var isDone = false

    /// The time within which the group must finish once all records are written, in ns.
    private static let drainNs: Int64 = 45_000_000_000

    init(_ world: SimulatedWorld, _ plan: SharePlan) {
        self.world = world
        self.plan = plan
        admin = AdminWorkload(world)
        client = SimulatedClient(world, "share-admin")
        shareOperator = ShareOperator(world)
        let count = world.options.partitions
        var keys = (0..<count).map { PartitionKey(topic: SharePlan.topic, partition: $0) }
        transactions = world.options.transactionalProducers > 0 ? TransactionScenario(world) : nil
        if transactions != nil {
            keys += (0...count).map {
                PartitionKey(topic: TransactionWorkload.topic, partition: $0)
            }
        }
        self.keys = keys
        for key in keys { histories[key] = ShareHistory(plan: plan) }
    }

    /// Sets the group's configs before any topic exists, so that every leader applies them.
    func start() {
        world.history.mayDelete(
            before: .max, of: PartitionKey(topic: TopicName.shareGroupState, partition: 0))
        let request = IncrementalAlterConfigsRequest(resources: [
            .init(
                resourceType: 32, resourceName: SharePlan.group,
                configs: plan.groupConfigs.map {
                    .init(name: $0.0, configOperation: 0, value: $0.1)
                })
        ])
        client.call(request, version: 1) { [self] response in
            guard response?.message.responses.first?.errorCode == 0 else {
                return world.scheduler.after(100_000_000) { [self] in start() }
            }
            // Dead letters must wait for their topic if it is created late.
            if plan.hasDeadLetters {
                admin.create(
                    SharePlan.deadLetterTopic, partitions: 1,
                    configs: [("errors.deadletterqueue.group.enable", "true")]
                ) {}
            }
            transactions?.start()
            admin.create(SharePlan.topic, partitions: world.options.partitions, configs: []) {
                [self] in begin()
            }
        }
    }

    private func begin() {
        if plan.storedRanges > 0 { shareOperator.limitRanges(to: plan.storedRanges) }
        producers = keys.filter { $0.topic == SharePlan.topic }.map { JobWorkload(world, plan, $0) }
        for producer in producers { producer.start() }
        for _ in 0..<plan.workers { addWorker() }
        world.repeating(5000) { [self] in
            workers.removeFirst().kill()
            addWorker()
        }
    }

    private func addWorker() {
        started += 1
        let topics = Set(keys.map(\.topic)).sorted()
        let worker = ShareWorker(world, plan, "worker-\(started)", topics: topics) {
            [unowned self] key, offset, delivery in
            histories[key]?.deliveries[offset, default: []].append(delivery)
        }
        workers.append(worker)
        worker.start()
    }

    var isSettled: Bool {
        !producers.isEmpty && producers.allSatisfy { $0.remaining == 0 }
            && transactions?.isSettled ?? true
    }
    var state: String {
        "share group: batches to write \(producers.map(\.remaining)); \(transactions?.state ?? "")"
    }
    var isChecked: Bool { isDone && transactions?.isChecked ?? true }

    func readAll() {
        transactions?.readAll()
        readLogs(until: world.scheduler.now + Self.drainNs)
    }

    private func readLogs(until deadline: Int64) {
        logs = [:]
        for key in keys {
            CommittedReadWorkload.records(of: key, in: world) { [self] records in
                logs[key] = records
                if logs.count == keys.count { awaitGroup(until: deadline) }
            }
        }
    }

    /// Waits until the group has no lag, then checks its history. Neither a lag of 0 nor the end
    /// of a log is conclusive while a new leader's high watermark is catching up, so both are read
    /// again after a violation, which counts only at `deadline`.
    private func awaitGroup(until deadline: Int64) {
        let request = DescribeShareGroupOffsetsRequest(groups: [
            .init(groupID: SharePlan.group, topics: nil)
        ])
        client.call(request, version: 1, to: .group(SharePlan.group)) { [self] response in
            let lags = response?.message.groups.first?.topics.flatMap { $0.partitions.map(\.lag) }
            let isLate = world.scheduler.now >= deadline
            func retry() {
                client.forgetRoutes()
                world.scheduler.after(400_000_000) { [self] in awaitGroup(until: deadline) }
            }
            let hasLag = lags != keys.map { _ in 0 }
            guard isLate || !hasLag else {
                guard plan.storedRanges > 0 else { return retry() }
                return readDeadLetters { [self] in
                    for key in keys { unblock(key) }
                    client.forgetRoutes()
                    world.scheduler.after(200_000_000) { [self] in readLogs(until: deadline) }
                }
            }
            readDeadLetters { [self] in
                let violations = keys.flatMap { key in
                    (histories[key]?.check(logs[key] ?? []) ?? []).map { "\(key): \($0)" }
                }
                guard isLate || violations.isEmpty else {
                    return world.scheduler.after(400_000_000) { [self] in
                        readLogs(until: deadline)
                    }
                }
                if hasLag { reportStall(lags: lags ?? []) }
                for violation in violations.prefix(3) { world.violation(violation) }
                isDone = true
            }
        }
    }

    /// Skips or retries a partition's oldest record if it has a long delay. That happens only once
    /// every ready record is delivered or reported as blocked, so a silent stall never ends.
    private func unblock(_ key: PartitionKey) {
        let log = logs[key] ?? []
        shareOperator.status(of: key) { [self] status in
            statuses[key] = status
            guard let status, status.waitsLong(in: log),
                histories[key]?.unexplainedOffset(in: log, status) == nil
            else { return }
            let command: RecordCommand = status.startOffset.isMultiple(of: 2) ? .skip : .retry
            histories[key]?.commands[status.startOffset] = command
            shareOperator.send(command, for: status.startOffset, of: key)
        }
    }

    private func reportStall(lags: [Int64]) {
        for key in keys {
            guard let offset = histories[key]?.unexplainedOffset(in: logs[key] ?? [], statuses[key])
            else { continue }
            world.violation(
                "\(key): offset \(offset) is ready, but neither delivered nor reported as blocked")
        }
        world.violation("the share group still has the lags \(lags)")
    }

    private func readDeadLetters(then: @escaping () -> Void) {
        guard plan.hasDeadLetters else { return then() }
        let key = PartitionKey(topic: SharePlan.deadLetterTopic, partition: 0)
        CommittedReadWorkload.records(of: key, in: world) { [self] records in
            for record in records {
                func number(_ name: String) -> Int64 {
                    record.header("__dlq.errors.\(name)").flatMap { Int64($0) } ?? -1
                }
                let source = PartitionKey(
                    topic: record.header("__dlq.errors.topic") ?? "",
                    partition: Int32(clamping: number("partition")))
                histories[source]?.deadLetters[number("offset")] =
                    Int16(clamping: number("delivery.count"))
            }
            then()
        }
    }
}
