import BrokerCore
import BrokerMetrics
import ClusterController
import KafkaRecords
import KafkaReplication
import KafkaWire
import LogStorage
import PartitionCells

/// Determines whether a `--healing` world has three intact, equal and complete replicas, and
/// collects the nodes' reports.
final class HealingChecker: DamageRules {
    unowned let world: SimulatedWorld
    let plan: HealingPlan
    let ledger: RecordLedger
    var counts = DamageCounts()
    let maxBatches = Int.max
    /// The nodes whose files have been damaged since the cluster last recovered, and ever.
    private var damaged: Set<Int32> = []
    private(set) var everDamaged: Set<Int32> = []
    /// The names of the events that were logged since the cluster last recovered.
    private(set) var reports: Set<String> = []
    /// The time by which a scrub has verified all files since the last damage or finding, in ns.
    private var verifiedAt: Int64 = 0

    init(_ world: SimulatedWorld, _ plan: HealingPlan) {
        self.world = world
        self.plan = plan
        ledger = RecordLedger(world, plan.topic)
        world.onReport = { [unowned self] in record($1, of: $0) }
    }

    var brokers: [SimulatedNode] { plan.topology.brokers.compactMap(world.node) }
    /// The partition in the newest metadata.
    var partition: PartitionImage? { partition(of: plan.topic) }

    func isDamaged(_ node: Int32) -> Bool { damaged.contains(node) }
    func mayHaveDiverged(_ topic: String) -> Bool { false }

    /// Reads the files of a node's replica.
    func files(on node: SimulatedNode) -> ReplicaFiles {
        ReplicaFiles("\(plan.topic.key)", on: node)
    }

    // MARK: History

    /// Counts and traces damage to a node's files.
    func recordDamage(to node: SimulatedNode, _ description: String) {
        world.fault("\(node.name) is damaged: \(description)")
        damaged.insert(node.id)
        everDamaged.insert(node.id)
        awaitScrub()
    }

    /// Delays recovery until damaged nodes have had time to verify their files again.
    func awaitScrub() {
        if !damaged.isEmpty { verifiedAt = world.scheduler.now + HealingPlan.scrubMs * 2_000_000 }
    }

    /// Ends the exemptions of damaged nodes.
    func recordRecovery() {
        damaged = []
        reports = []
    }

    private func record(_ event: NodeEvent, of node: Int32) {
        let message = event.words
        reports.insert(message.name)
        guard ["scrub-finding", "log-damaged", "metadata-damaged"].contains(message.name) else {
            return
        }
        if !everDamaged.contains(node) {
            world.violation("healthy node \(node) reports damage: \(message.text)")
        }
        awaitScrub()
    }

    // MARK: Checks

    /// Why the cluster has not recovered; `nil` once it has.
    var obstacle: String? {
        if let obstacle = world.checker.obstacle { return obstacle }
        if world.scheduler.now < verifiedAt { return "a node still reports damage" }
        var copies: [Int64: ArraySlice<UInt8>] = [:]
        for node in brokers {
            if replica(on: node)?.locked({ $0.log.hasDamage }) != false {
                return "the replica on \(node.name) is not repaired"
            }
            let files = files(on: node)
            if let path = Self.damage(in: files) { return "\(path) on \(node.name) is damaged" }
            if let offset = missingOffsets(in: files, on: node).first {
                return "\(node.name) lacks the acknowledged offset \(offset)"
            }
            // Each replica is compacted independently.
            for batch in files.batches where plan.topic != .keyed && batch.offset < ledger.end {
                let other = copies.updateValue(batch.bytes, forKey: batch.offset) ?? batch.bytes
                if other != batch.bytes { return "the replicas differ at offset \(batch.offset)" }
            }
        }
        for node in world.nodes where isDamaged(node.id) {
            guard let path = Self.damage(in: ReplicaFiles(metadataOf: node)) else { continue }
            return "\(path) on \(node.name) is damaged"
        }
        return nil
    }

    private static func damage(in files: ReplicaFiles) -> String? {
        files.malformed ?? files.batches.first { $0.decoded == nil }?.path
    }

    private func replica(on node: SimulatedNode) -> PartitionCell? {
        node.process?.view.topicsByName.flatMap { $0.partitions.compactMap { $0 } }.first
    }

    /// Returns the log start offset of a node's replica.
    func logStart(on node: SimulatedNode) -> Offset {
        replica(on: node)?.locked { $0.log.logStartOffset } ?? .zero
    }

    /// Returns the acknowledged offsets that a replica must retain, but has no intact record for.
    func missingOffsets(in files: ReplicaFiles, on node: SimulatedNode) -> [Int64] {
        let start = logStart(on: node)
        let records = files.batches.flatMap { $0.decoded?.records ?? [] }
        let offsets = DamageChecker.offsets(of: records.filter { $0.offset >= start })
        var newest: [UInt16: Int64] = [:]
        for (number, offset) in offsets where plan.topic == .keyed {
            let key = ledger.entries[number].key
            newest[key] = max(newest[key] ?? 0, offset)
        }
        return ledger.entries.enumerated().compactMap { number, entry in
            guard let offset = entry.offset, offsets[number] != offset,
                !ledger.mayBeDeleted(entry), (newest[entry.key] ?? 0) <= offset
            else { return nil }
            return offset
        }
    }

    /// Checks that a replica's log start offset passes only records that may be deleted.
    func checkStart(_ start: Int64, on node: Int32) {
        guard !isDamaged(node), let offset = ledger.retainedOffset(below: start) else { return }
        world.violation(
            "the log on node \(node) starts at \(start), but offset \(offset) must be retained")
    }
}
