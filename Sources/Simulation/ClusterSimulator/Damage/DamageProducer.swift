import ClusterController
import KafkaProtocol
import KafkaRecords
import KafkaWire

/// Fills several segments of a partition quickly, then writes slowly until the faults end. It does
/// not retry, so each record has at most one offset.
final class DamageProducer {
    private let world: SimulatedWorld
    private let checker: any DamageRules
    private let ledger: RecordLedger
    private let client: SimulatedClient
    private var acknowledged = 0

    /// The number of batches that are written quickly.
    private static let initialBatches = 24
    /// The number of keys that are overwritten. Half of the records have a key of their own.
    private static let sharedKeys = 4

    init(_ world: SimulatedWorld, _ checker: any DamageRules, _ ledger: RecordLedger) {
        self.world = world
        self.checker = checker
        self.ledger = ledger
        client = SimulatedClient(world, "producer-\(ledger.topic)")
    }

    /// Whether no request is in flight.
    var isIdle: Bool { client.inFlight == 0 }

    /// Sends the next batch after a pause.
    func start(backsOff: Bool = false) {
        guard acknowledged < checker.maxBatches else { return }
        let maxPauseMs: Int64 = backsOff || acknowledged >= Self.initialBatches ? 300 : 20
        world.scheduler.after(world.draw(1...maxPauseMs) * 1_000_000) { [self] in
            if !world.isHealed { send() }
        }
    }

    private func send() {
        guard let leader = checker.partition(of: ledger.topic)?.leader, leader >= 0 else {
            return start(backsOff: true)
        }
        let first = ledger.entries.count
        let keys = (first..<first + Int(world.draw(1...3))).map {
            UInt16(world.chance(50) ? $0 % Self.sharedKeys : $0 + Self.sharedKeys)
        }
        let records = batch(from: first, keys: keys)
        let numbers = ledger.send(keys: keys, bytes: records.count)
        let request = ProduceRequest(
            acks: -1, timeoutMs: 1000,
            topicData: [
                .init(
                    name: ledger.topic.rawValue,
                    partitionData: [.init(index: 0, records: .bytes(records))])
            ])
        client.call(request, version: 12, to: .node(leader)) { [self] response in
            let result = response?.message.responses.first?.partitionResponses.first
            guard let result, result.errorCode == 0 else {
                ledger.fail(numbers, bytes: records.count)
                return start(backsOff: true)
            }
            acknowledge(numbers, at: result.baseOffset, by: leader)
            start()
        }
    }

    private func acknowledge(_ numbers: Range<Int>, at base: Int64, by node: Int32) {
        let key = ledger.topic.key
        world.trace.record(
            world.scheduler.now, "\(key): node \(node) acknowledges \(numbers) at offset \(base)")
        if base < ledger.end, !checker.mayHaveDiverged(key.topic) {
            world.violation("\(key): offset \(base) was acknowledged after \(ledger.end - 1)")
        }
        world.history.countOperation()
        ledger.acknowledge(numbers, at: base)
        acknowledged += 1
    }

    private func batch(from first: Int, keys: [UInt16]) -> [UInt8] {
        var builder = RecordBatchBuilder(.init())
        for (index, key) in keys.enumerated() {
            let id = RecordID(producer: 0, number: UInt32(first + index))
            builder.append(
                timestamp: world.wallMs, key: Array("\(key)".utf8), value: id.bytes(padding: 30))
        }
        do throws(CompressionError) {
            return try builder.finish()
        } catch {
            preconditionFailure("cannot build an uncompressed batch: \(error)")
        }
    }
}
