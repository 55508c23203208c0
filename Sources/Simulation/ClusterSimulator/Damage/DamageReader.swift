import ClusterController
import KafkaProtocol
import KafkaRecords
import KafkaWire

/// Reads a partition up to its end or to the first error that an application would see. Checks that
/// it skips no record, and that only a damaged node returns damage.
final class DamageReader {
    private let world: SimulatedWorld
    private let checker: any DamageRules
    private let ledger: RecordLedger
    private let client: SimulatedClient
    /// The replica to fetch from (KIP-392); `nil` for the leader.
    private let replica: Int32?
    private let done: (_ position: Int64) -> Void
    private var position: Int64 = 0
    private var retriesLeft = 3

    private var key: PartitionKey { ledger.topic.key }

    init(
        _ ledger: RecordLedger, _ checker: any DamageRules, _ client: SimulatedClient,
        replica: Int32?, done: @escaping (_ position: Int64) -> Void
    ) {
        world = client.world
        self.checker = checker
        self.ledger = ledger
        self.client = client
        self.replica = replica
        self.done = done
    }

    /// Starts at the leader's earliest offset, as a new consumer group does.
    func readFromEarliest(notBelow start: Int64 = 0) {
        let again = { [self] in readFromEarliest(notBelow: start) }
        guard let image = checker.partition(of: ledger.topic), image.leader >= 0 else {
            return retry(again)
        }
        let query = ListOffsetsRequest.ListOffsetsPartition(
            partitionIndex: key.partition, currentLeaderEpoch: image.leaderEpoch,
            timestamp: SpecialTimestamp.earliest.rawValue)
        let request = ListOffsetsRequest(
            replicaID: SpecialReplicaID.consumer,
            topics: [.init(name: key.topic, partitions: [query])])
        client.call(request, version: 6, to: .node(image.leader)) { [self] response in
            let result = response?.message.topics.first?.partitions.first
            guard let result, result.errorCode == 0 else { return retry(again) }
            if let offset = ledger.retainedOffset(below: result.offset) {
                world.violation(
                    "\(key): node \(image.leader) returns the earliest offset \(result.offset), so "
                        + "a consumer skips offset \(offset)")
            }
            read(from: max(result.offset, start))
        }
    }

    /// Starts at an offset.
    func read(from offset: Int64) {
        position = offset
        poll()
    }

    private func poll() {
        guard let image = checker.partition(of: ledger.topic), image.leader >= 0 else {
            return retry(poll)
        }
        let data = FetchRequest.FetchPartition(
            partition: key.partition, currentLeaderEpoch: image.leaderEpoch, fetchOffset: position,
            partitionMaxBytes: Int32(world.draw(1...4000)))
        let request = FetchRequest(
            maxWaitMs: 50, minBytes: 1, maxBytes: 1 << 20,
            topics: [.init(topic: key.topic, partitions: [data])])
        client.call(request, version: 12, to: .node(replica ?? image.leader)) { [self] response in
            guard let response, let data = response.message.responses.first?.partitions.first else {
                return retry(poll)
            }
            switch KafkaError(rawValue: data.errorCode) ?? .unknownServerError {
            case .none: take(data, of: response)
            case .corruptMessage: fail(.corruptMessage, on: response.node)
            case .offsetOutOfRange: finish(.outOfRange)
            default: retry(poll)
            }
        }
    }

    private func take(
        _ data: FetchResponse.PartitionData, of response: SimulatedClient.Answer<FetchResponse>
    ) {
        world.history.countOperation()
        let before = position
        if case .inFrame(let range) = data.records, !range.isEmpty {
            let bytes = Array(response.body[range])
            let ranges = DecodedBatch.ranges(in: bytes)
            if ranges.isEmpty { return fail(.clientError, on: response.node) }
            // A client delivers the batches before the one that fails its checks.
            for range in ranges {
                guard let batch = try? DecodedBatch.all(in: Array(bytes[range])).first else {
                    return fail(.clientError, on: response.node)
                }
                guard let fault = deliver(batch, highWatermark: data.highWatermark) else {
                    continue
                }
                world.violation("\(key): a consumer of node \(response.node) \(fault)")
                return done(position)
            }
        }
        if position >= data.highWatermark { return finish(.completeRead) }
        if position == before { retry(poll) } else { poll() }
    }

    /// Advances the position past a batch. Returns a violation, if any.
    private func deliver(_ batch: DecodedBatch, highWatermark: Int64) -> String? {
        for record in batch.records where record.offset.rawValue >= position {
            let offset = record.offset.rawValue
            guard let id = RecordID(record.value), Int(id.number) < ledger.entries.count else {
                return "reads a value at offset \(offset) that was never produced"
            }
            if let acknowledged = ledger.entries[Int(id.number)].offset, acknowledged != offset {
                return "reads the record of offset \(acknowledged) at offset \(offset)"
            }
            if let skipped = ledger.skippedOffset(in: position..<offset, before: Int(id.number)) {
                return "skips offset \(skipped) without an error, and continues at \(offset)"
            }
            if offset >= highWatermark { return "reads offset \(offset) above the high watermark" }
            position = offset + 1
        }
        position = max(position, batch.header.nextOffset.rawValue)
        return nil
    }

    private func retry(_ action: @escaping () -> Void) {
        retriesLeft -= 1
        guard retriesLeft >= 0 else { return finish(.unfinishedRead) }
        world.scheduler.after(world.draw(20...300) * 1_000_000, action)
    }

    private func fail(_ outcome: DamageCounts.Event, on node: Int32) {
        if !checker.isDamaged(node) {
            world.violation("\(key): healthy node \(node) has damage at offset \(position)")
        }
        finish(outcome)
    }

    private func finish(_ outcome: DamageCounts.Event) {
        world.trace.record(world.scheduler.now, "\(client.name) ends at \(position): \(outcome)")
        checker.counts.count(outcome)
        done(position)
    }
}
