import ClusterController
import KafkaProtocol
import KafkaRecords
import KafkaWire
import NodeStatus

/// The clients of one cluster of a `--backups` world: a producer, the pipelines and a share group.
/// They know nothing about the clients of a lost cluster.
final class BackupApplications {
    private let world: SimulatedWorld
    private let plan: BackupPlan
    private let client: SimulatedClient
    private let pipelines: [BackupPipeline]
    private var next: RecordID
    private var hasProducedAll = false
    /// The offset after the highest one for which the share group has written a result.
    private var queueEnd: Int64 = 0
    /// The inputs that this cluster has acknowledged, in order.
    private(set) var acknowledged: [BackupInput] = []

    private static let partitions = [
        BackupPlan.inputs, BackupPlan.copies, BackupPlan.changelog, BackupPlan.results,
    ]

    /// - Parameter generation: The number of earlier clusters.
    init(_ world: SimulatedWorld, _ plan: BackupPlan, generation: Int) {
        self.world = world
        self.plan = plan
        client = SimulatedClient(world, "producer")
        pipelines = plan.pipelines.map { BackupPipeline(world, $0) }
        next = RecordID(producer: UInt16(generation), number: 0)
    }

    /// Configures the share group, creates the topics that do not exist, and starts the clients.
    func start() {
        world.history.mayDelete(
            before: .max, of: PartitionKey(topic: TopicName.shareGroupState, partition: 0))
        let request = IncrementalAlterConfigsRequest(resources: [
            .init(
                resourceType: 32, resourceName: SharePlan.group,
                configs: plan.queue.groupConfigs.map {
                    .init(name: $0.0, configOperation: 0, value: $0.1)
                })
        ])
        client.repeatCall(request, version: 1) { [self] response in
            guard response.message.responses.first?.errorCode == 0 else { return false }
            createTopics()
            return true
        }
    }

    private func createTopics() {
        let admin = AdminWorkload(world)
        var remaining = Self.partitions.count
        for key in Self.partitions {
            let configs =
                key == BackupPlan.changelog
                ? [("cleanup.policy", "compact")] + (world.options.cleaning?.topicConfigs ?? [])
                : [("internal.segment.bytes", "\(max(900, world.options.segmentBytes))")]
            admin.create(key.topic, partitions: 1, configs: configs) { [self] in
                remaining -= 1
                guard remaining == 0 else { return }
                produce()
                for pipeline in pipelines { pipeline.start() }
                startQueue()
                world.options.cleaning.map { CoordinatorLogs(world, $0) }?.start()
            }
        }
    }

    /// Writes inputs until the faults have ended, and then one more.
    private func produce() {
        next.number += 1
        let id = next
        let isLast = world.isHealed
        client.write([id.bytes(padding: 60)], key: "", to: BackupPlan.inputs) { [self] offset in
            acknowledged.append(BackupInput(offset: offset, id: id))
            hasProducedAll = isLast
            if !isLast { world.scheduler.after(world.draw(1...400) * 1_000_000, produce) }
        }
    }

    private func startQueue() {
        let name = "worker-\(next.producer)"
        let writer = SimulatedClient(world, "\(name)-results")
        let worker = ShareWorker(world, plan.queue, name, topics: [BackupPlan.inputs.topic]) {
            _, _, _ in
        }
        worker.process = { [self] held, done in
            let inputs = held.map { BackupInput(offset: $0.offset, id: $0.delivery.id) }
            writer.write(inputs.map(\.output), key: SharePlan.group, to: BackupPlan.results) {
                [self] _ in
                queueEnd = inputs.reduce(queueEnd) { max($0, $1.offset + 1) }
                done()
            }
        }
        worker.start()
    }

    /// Requests a recovery point as `remote-storage backup` does, and calls `then` once it exists.
    func backUp(then: @escaping () -> Void) {
        let client = SimulatedClient(world, "backup")
        for broker in world.options.topology.brokers {
            let request = DescribeConfigsRequest(resources: [
                .init(
                    resourceType: 4, resourceName: "\(broker)",
                    configurationKeys: StatusKey.backup.keys(["backup"]))
            ])
            client.repeatCall(request, version: 4, to: .node(broker)) { response in
                let json = response.message.results.first?.configs.first?.value
                guard json.flatMap(RecoveryPointStatus.init)?.isBackedUp == true else {
                    return false
                }
                then()
                return true
            }
        }
    }

    // MARK: Final checks

    /// Whether all applications have reached the last input.
    var isFinished: Bool {
        guard hasProducedAll, let last = acknowledged.last?.offset else { return false }
        return queueEnd > last && pipelines.allSatisfy { $0.position > last }
    }

    /// Describes the progress, for failure reports.
    var state: String {
        "the last input is \(acknowledged.last?.description ?? "missing"), the pipelines are at "
            + "\(pipelines.map(\.position)), and the share group is at \(queueEnd)"
    }

    /// Reads the inputs and the outputs, and passes the violations to `then`.
    ///
    /// - Parameter backedUp: The inputs of lost clusters that must have survived.
    func check(backedUp: [BackupInput], then: @escaping ([String]) -> Void) {
        let keys = [BackupPlan.inputs, BackupPlan.copies, BackupPlan.results]
        var logs: [PartitionKey: [Record]] = [:]
        for key in keys {
            CommittedReadWorkload.records(of: key, in: world, waitMs: 0) { [self] records in
                logs[key] = records
                if logs.count == keys.count { then(violations(logs, backedUp + acknowledged)) }
            }
        }
    }

    private func violations(_ logs: [PartitionKey: [Record]], _ kept: [BackupInput]) -> [String] {
        let inputs = logs[BackupPlan.inputs, default: []].map(BackupInput.init)
        let copies = logs[BackupPlan.copies, default: []]
        let outputs = copies + logs[BackupPlan.results, default: []]
        let lost = kept.filter { !inputs.contains($0) }
        var found = lost.isEmpty ? [] : ["the inputs \(lost) are lost"]
        for group in plan.pipelines.map(\.rawValue) + [SharePlan.group] {
            let written = Set(outputs.filter { $0.key == Array(group.utf8) }.map(\.value))
            let skipped = inputs.filter { !written.contains($0.output) }
            if !skipped.isEmpty { found.append("group \(group) skipped the inputs \(skipped)") }
        }
        if found.isEmpty, copies.map(\.value) != inputs.map(\.output) {
            let values = copies.map { String(decoding: $0.value ?? [], as: UTF8.self) }
            found.append("a transaction is torn: the inputs \(inputs) have the copies \(values)")
        }
        return found
    }
}
