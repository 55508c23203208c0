import BrokerCore
import ClusterController
import KafkaConfig
import KafkaProtocol
import KafkaRecords
import KafkaWire
import LogStorage
import RemoteLog

/// The last phase of a `--tiers --damage` world: all disks return to an older image while the store
/// keeps its contents, and an operator resolves the conflict (ADR 52).
///
/// A rollback undoes acknowledged records and metadata, so this phase has its own topic and checks.
final class TierRollback {
    private struct Violation: Error {
        let text: String
    }

    private static let key = PartitionKey(topic: "rollback", partition: 0)
    private static let timeoutNs: Int64 = 60_000_000_000

    private let world: SimulatedWorld
    private let store: SimulatedStore
    private let client: SimulatedClient
    /// The records that the current disks have acknowledged, by offset.
    private var acknowledged: [Int64: RecordID] = [:]
    private var number: UInt32 = 0

    private var draws: Draws { store.draws }
    private var end: Int64 { acknowledged.keys.max().map { $0 + 1 } ?? 0 }
    private var replicas: [ReplicaState] { world.tierChecker?.partition(Self.key)?.replicas ?? [] }
    private var objects: [String] {
        store.memory.objects.keys.filter { !$0.hasPrefix(ClusterObjects.historyPrefix) }.sorted()
    }

    init?(_ world: SimulatedWorld) {
        guard world.options.hasDamage, world.violations.isEmpty, let store = world.store else {
            return nil
        }
        self.world = world
        self.store = store
        client = SimulatedClient(world, "rollback")
    }

    /// Runs the world to the end of the phase.
    func run() {
        do throws(Violation) {
            try createTopic()
            try produce()
            if draws.chance(70) { try awaitUpload() }
            let undone = try rollBack()
            try awaitUpload()
            pause(ms: 2500)
            try read()
            try expectInStore(undone + acknowledged.values)
        } catch {
            world.ignoresViolations = false
            world.violation("\(Self.key): \(error.text)")
        }
    }

    /// Writes two histories from the same disks, and returns the records of the first.
    private func rollBack() throws(Violation) -> [RecordID] {
        let disks = world.nodes.map { $0.disk.afterKill() }
        let shared = acknowledged
        let restarts = draws.draw(0...2)
        if restarts == 0 || draws.chance(50) { try produce() }
        for _ in 0..<restarts { try restartAndProduce() }
        try awaitUpload()
        for node in world.nodes { node.kill() }
        try wait("a change of the store is in flight") { store.pendingChanges == 0 }
        let undone = Array(acknowledged.values)
        let before = objects
        world.fault("all disks return to an older image")
        world.ignoresViolations = true
        acknowledged = shared
        for (node, disk) in zip(world.nodes, disks) { node.replaceDisk(with: disk) }
        for _ in 0...draws.draw(0...restarts + 1) { try restartAndProduce() }
        pause(ms: 2500)
        try read()
        // Without a new leader epoch in the store, the rollback equals an unclean election.
        guard objects == before else {
            if restarts == 0 { return undone }
            throw Violation(text: "the rolled-back cluster has changed the store")
        }
        world.tierCounts.count(.rollback)
        try claim()
        pause(ms: draws.draw(0...1500))
        if draws.chance(50) { try restartAndProduce() }
        return undone
    }

    /// Acts as `martlet remote-storage claim --after-rollback`.
    private func claim() throws(Violation) {
        let listing = ClusterObjects(objects.map { ListedObject(key: $0, size: 0) })
        guard let view = world.nodes.first?.process?.view,
            let text = view.image.configs[.allBrokers][HistoryConfig.key],
            let token = HistoryConfig(text)?.takeover(of: listing)
        else { throw Violation(text: "the metadata has no closed term") }
        world.trace.record(world.scheduler.now, "the operator claims the store as \(token)")
        store.memory.objects[ClusterObjects.key(of: token)] =
            StoreOwner(token: token, clusterID: view.settings.clusterID).bytes
    }

    private func expectInStore(_ records: [RecordID]) throws(Violation) {
        var missing = Set(records)
        for key in objects where key.hasPrefix(Self.key.topic) && key.hasSuffix(".log") {
            let batches = try Self.decode(store.memory.objects[key] ?? [])
            missing.subtract(batches.flatMap(\.records).compactMap { RecordID($0.value) })
        }
        guard let first = missing.map(\.number).min() else { return }
        throw Violation(text: "\(missing.count) records from number \(first) on are in no object")
    }

    // MARK: Clients

    private func createTopic() throws(Violation) {
        var isCreated = false
        AdminWorkload(world).create(
            Self.key.topic, partitions: 1, configs: [("internal.segment.bytes", "500")]
        ) { isCreated = true }
        try wait("the topic is not created") { isCreated }
    }

    private func restartAndProduce() throws(Violation) {
        for node in world.nodes { node.kill() }
        for node in world.nodes { node.start() }
        try produce()
    }

    private func produce() throws(Violation) {
        for _ in 0..<draws.draw(2...8) {
            let batch = TierProducer.batch(from: number, timestamp: world.wallMs)
            let data = ProduceRequest.TopicProduceData(
                name: Self.key.topic, partitionData: [.init(index: 0, records: .bytes(batch))])
            let request = ProduceRequest(acks: -1, timeoutMs: 1000, topicData: [data])
            let base: Int64 = try call(request) { response in
                let result = response.message.responses.first?.partitionResponses.first
                return result?.errorCode == 0 ? result?.baseOffset : nil
            }
            for offset in base..<base + TierProducer.recordsPerBatch {
                acknowledged[offset] = RecordID(producer: 0, number: number)
                number += 1
            }
        }
    }

    /// Checks that the log has no gap, and each acknowledged record at its offset.
    private func read() throws(Violation) {
        var position: Int64 = 0
        while position < end {
            let wanted = FetchRequest.FetchPartition(
                partition: 0, fetchOffset: position, partitionMaxBytes: 1 << 20)
            let request = FetchRequest(
                maxWaitMs: 500, minBytes: 1, maxBytes: 1 << 20,
                topics: [.init(topic: Self.key.topic, partitions: [wanted])])
            let bytes: [UInt8] = try call(request) { response in
                guard let data = response.message.responses.first?.partitions.first,
                    case .inFrame(let range) = data.records, !range.isEmpty
                else { return nil }
                return Array(response.body[range])
            }
            for record in try Self.decode(bytes).flatMap(\.records) {
                let id = RecordID(record.value)
                guard record.offset.rawValue == position, acknowledged[position] ?? id == id else {
                    throw Violation(text: "offset \(position) is skipped or has another record")
                }
                position += 1
            }
        }
    }

    private static func decode(_ bytes: [UInt8]) throws(Violation) -> [DecodedBatch] {
        do throws(BatchError) { return try DecodedBatch.all(in: bytes) } catch {
            throw Violation(text: "records are damaged: \(error)")
        }
    }

    /// Sends a request to the leader until `result` accepts its response.
    private func call<Request: KafkaRequest, Value>(
        _ request: Request, result: @escaping (SimulatedClient.Answer<Request.Response>) -> Value?
    ) throws(Violation) -> Value {
        var value: Value?
        let deadline = world.scheduler.now + Self.timeoutNs
        while world.scheduler.now < deadline {
            if let leader = draws.pick(replicas.filter { $0.leaderEpoch != nil }) {
                client.call(request, version: 12, to: .node(leader.node)) {
                    value = $0.flatMap(result)
                }
                try wait("a request does not end") { client.inFlight == 0 }
            }
            if let value { return value }
            pause(ms: 100)
        }
        throw Violation(text: "\(Request.self) does not succeed")
    }

    // MARK: Time

    private func awaitUpload() throws(Violation) {
        try wait("the records are not uploaded") { replicas.contains { $0.uploadedEnd >= end } }
    }

    private func wait(_ obstacle: String, until isDone: () -> Bool) throws(Violation) {
        let deadline = world.scheduler.now + Self.timeoutNs
        while !isDone() {
            guard world.scheduler.now < deadline else { throw Violation(text: obstacle) }
            pause(ms: 20)
        }
    }

    private func pause(ms: Int64) {
        let end = world.scheduler.now + ms * 1_000_000
        while world.scheduler.runNext(upTo: end) {}
    }
}
