import KafkaProtocol
import KafkaRecords
import KafkaWire

/// Writes keyed records, some with a delivery time, to one partition that a share group reads.
///
/// It is not idempotent. A duplicate is another record, because the checks use the final log.
final class JobWorkload {
    private let world: SimulatedWorld
    private let plan: SharePlan
    private let key: PartitionKey
    private let client: SimulatedClient
    private var number: UInt32 = 0
    private(set) var remaining: Int

    init(_ world: SimulatedWorld, _ plan: SharePlan, _ key: PartitionKey) {
        self.world = world
        self.plan = plan
        self.key = key
        client = SimulatedClient(world, "producer-\(key)")
        remaining = plan.batches
    }

    func start() {
        // After the faults, a few more batches suffice to show that the group still works.
        if world.isHealed { remaining = min(remaining, 2) }
        guard remaining > 0 else { return }
        world.scheduler.after(world.spread(plan.batches * 3 / 2)) { [self] in send(batch()) }
    }

    private func batch() -> [UInt8] {
        var builder = RecordBatchBuilder(.init())
        for _ in 0..<world.draw(1...5) {
            number += 1
            // A record with a long delay has no key, so that only a limit lets it hold up others.
            let waitsLong = plan.storedRanges > 0 && world.chance(30)
            let due = "\(world.wallMs + (waitsLong ? SharePlan.longDelayMs : world.draw(0...2000)))"
            let header = RecordHeader(
                key: SharePlan.deliverAtHeader, value: Array(due.utf8))
            builder.append(
                timestamp: world.wallMs,
                key: waitsLong || world.chance(10) ? nil : [UInt8(world.draw(1...plan.keys))],
                value: RecordID(producer: UInt16(key.partition), number: number).bytes(padding: 0),
                headers: waitsLong || world.chance(25) ? [header] : [])
        }
        do throws(CompressionError) {
            return try builder.finish()
        } catch {
            preconditionFailure("cannot build an uncompressed batch: \(error)")
        }
    }

    private func send(_ batch: [UInt8]) {
        let data = ProduceRequest.TopicProduceData(
            name: key.topic, partitionData: [.init(index: key.partition, records: .bytes(batch))])
        let request = ProduceRequest(acks: -1, timeoutMs: 2000, topicData: [data])
        client.call(request, version: 12, to: .leader(key)) { [self] response in
            guard response?.message.responses.first?.partitionResponses.first?.errorCode == 0 else {
                client.forgetRoutes()
                return world.scheduler.after(world.draw(50...400) * 1_000_000) { [self] in
                    send(batch)
                }
            }
            world.history.countOperation()
            remaining -= 1
            start()
        }
    }
}
