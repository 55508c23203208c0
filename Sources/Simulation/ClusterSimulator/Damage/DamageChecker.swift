import BrokerCore
import ClusterController
import KafkaRecords
import KafkaReplication
import KafkaWire
import LogStorage

/// The limits and exemptions of the clients in a world with damage.
protocol DamageRules: AnyObject {
    var world: SimulatedWorld { get }
    var counts: DamageCounts { get set }
    /// The number of batches after which a producer stops.
    var maxBatches: Int { get }
    /// Returns whether a node may return damaged batches, or errors for them.
    func isDamaged(_ node: Int32) -> Bool
    /// Returns whether a topic's offsets may be assigned twice.
    func mayHaveDiverged(_ topic: String) -> Bool
}

extension DamageRules {
    /// Returns a topic's partition in the newest metadata.
    func partition(of topic: DamagePlan.Topic) -> PartitionImage? {
        world.checker.image.topics[topic.rawValue]?[0]
    }
}

/// Checks that the victim's damage destroys no record on other nodes, and determines which of the
/// usual checks the damage invalidates.
final class DamageChecker: DamageRules {
    unowned let world: SimulatedWorld
    let plan: DamagePlan
    let ledgers: [RecordLedger]
    var counts = DamageCounts()
    private var hasDamagedDisk = false
    /// The topics that the victim has led with a damaged disk.
    private var exposed: Set<String> = []

    init(_ world: SimulatedWorld, _ plan: DamagePlan) {
        self.world = world
        self.plan = plan
        ledgers = plan.topics.map { RecordLedger(world, $0) }
    }

    /// The brokers other than the victim.
    var healthyBrokers: [SimulatedNode] {
        plan.topology.brokers.filter { $0 != plan.victim }.compactMap(world.node)
    }

    var maxBatches: Int { plan.maxBatches }

    // MARK: Exemptions

    /// Records a fault of the victim.
    func damaged(by kind: DamageKind) {
        counts.count(kind)
        if kind != .clockJump { hasDamagedDisk = true }
        recordLeaders()
    }

    /// Records which partitions a damaged node leads. Called whenever the metadata changes.
    func recordLeaders() {
        for topic in plan.topics where isDamaged(partition(of: topic)?.leader ?? -1) {
            if exposed.insert(topic.rawValue).inserted { counts.count(.damagedLeader) }
        }
    }

    /// Returns whether a node's disk has been damaged, so that it may fail in any visible way.
    func isDamaged(_ node: Int32) -> Bool { hasDamagedDisk && node == plan.victim }

    /// Returns whether a topic may have had a leader that lacked committed records.
    func mayHaveDiverged(_ topic: String) -> Bool {
        plan.electsUncleanly || exposed.contains(topic)
    }

    // MARK: Checks

    /// Checks that a healthy replica's log start offset passes only records that may be deleted.
    func checkStart(_ start: Int64, of key: PartitionKey, on node: Int32) {
        guard node != plan.victim,
            let offset = ledgers.first(where: { $0.topic.key == key })?.retainedOffset(below: start)
        else { return }
        world.violation(
            "\(key): the log on healthy node \(node) starts at \(start), but offset \(offset) must "
                + "be retained")
    }

    /// Checks that each acknowledged record still exists, unless it may have been deleted.
    func audit(_ ledger: RecordLedger) {
        let key = ledger.topic.key
        var live: [Record] = []
        var aside: [Record] = []
        do throws(FileError) {
            for node in healthyBrokers { live += try liveRecords(of: key, on: node) }
            for node in world.nodes { aside += try setAsideRecords(of: key, on: node) }
        } catch {
            return world.violation("\(key): cannot read the replicas: \(error)")
        }
        let inLogs = Self.offsets(of: live)
        let inSetAside = Self.offsets(of: aside)
        var newest: [UInt16: Int64] = [:]
        for (number, offset) in Array(inLogs) + Array(inSetAside) where ledger.topic == .keyed {
            let recordKey = ledger.entries[number].key
            newest[recordKey] = max(newest[recordKey] ?? 0, offset)
        }
        var lost: [Int64] = []
        for (number, entry) in ledger.entries.enumerated() {
            guard let offset = entry.offset else { continue }
            counts.count(.acknowledged)
            if inLogs[number] == offset {
                counts.count(.inHealthyLog)
            } else if ledger.mayBeDeleted(entry) || (newest[entry.key] ?? 0) > offset {
                counts.count(.deleted)
            } else if inSetAside[number] != nil, mayHaveDiverged(key.topic) {
                counts.count(.setAside)
            } else {
                lost.append(offset)
            }
        }
        guard !lost.isEmpty else { return }
        world.violation(
            "\(key): \(lost.count) acknowledged records are lost, at offsets \(lost.prefix(12))")
    }

    /// Returns the offsets of records, by their numbers.
    static func offsets(of records: [Record]) -> [Int: Int64] {
        records.reduce(into: [:]) { offsets, record in
            if let id = RecordID(record.value) { offsets[Int(id.number)] = record.offset.rawValue }
        }
    }

    /// Returns the records that a replica has at or above its log start offset.
    private func liveRecords(
        of key: PartitionKey, on node: SimulatedNode
    ) throws(FileError) -> [Record] {
        let cells = node.process?.view.topicsByName.flatMap { $0.partitions.compactMap { $0 } }
        guard let cell = cells?.first(where: { $0.topicPartition.topic == key.topic }) else {
            return []
        }
        let start = cell.locked { $0.log.logStartOffset }
        var records: [Record] = []
        for path in try node.disk.files(in: "\(cell.logDirectory)/\(key)")
        where path.hasSuffix(".log") {
            let bytes = try node.disk.contents(of: path)
            let batches = DecodedBatch.intact(in: bytes)
            if batches.reduce(0, { $0 + $1.header.sizeInBytes }) != bytes.count {
                world.violation("\(key): \(path) on healthy \(node.name) is damaged")
            }
            records += batches.flatMap(\.records).filter { $0.offset >= start }
        }
        return records
    }

    /// Returns the records in a node's `set-aside-…` and `…-stray` directories. A removed replica
    /// counts until its directory is deleted, which takes a fraction of a second.
    private func setAsideRecords(
        of key: PartitionKey, on node: SimulatedNode
    ) throws(FileError) -> [Record] {
        var records: [Record] = []
        for path in try node.disk.files(in: "", recursively: true) where path.hasSuffix(".log") {
            let names = path.split(separator: "/")
            guard let name = PartitionDirectoryName(parsing: String(names[1])),
                name.topicPartition.topic == key.topic,
                name.role == .stray || names[2].hasPrefix("set-aside-")
            else { continue }
            records += DecodedBatch.intact(in: try node.disk.contents(of: path)).flatMap(\.records)
        }
        return records
    }
}

extension SimulatedWorld {
    /// Returns whether a node is the victim of a `--damage` world and its disk has been damaged.
    func isDamaged(_ node: Int32) -> Bool { damageChecker?.isDamaged(node) == true }

    /// Returns whether a node's files may be wrong. Unlike `isDamaged`, this does not exempt the
    /// node from recovering.
    func mayHaveWrongFiles(_ node: Int32) -> Bool {
        isDamaged(node) || healingChecker?.everDamaged.contains(node) == true
            || damagedNodes.contains(node)
    }
}
