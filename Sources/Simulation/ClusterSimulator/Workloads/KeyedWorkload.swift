import KafkaProtocol
import KafkaRecords
import KafkaWire

/// Writes values and tombstones for a few keys to a compacted partition. Each write is retried
/// until acknowledged before the next starts, so the last value of each key is known.
///
/// Writes occur in bursts of several segments, so that a cleaning in progress encounters data above
/// the recovery point.
final class KeyedWorkload {
    private let world: SimulatedWorld
    private let client: SimulatedClient
    private let key: PartitionKey
    private let records: Int
    private var remaining: Int
    /// The number of records remaining in the current burst.
    private var burst = 0
    private var producerID: Int64 = -1
    private var sequence: Int32 = 0
    /// By record key: the number that was written last, `nil` for a tombstone.
    private(set) var last: [UInt8: UInt32?] = [:]

    static let keys: UInt8 = 7
    private static let writesPerKey: Int64 = 5
    private static let bursts: ClosedRange<Int64> = 10...40

    init(_ world: SimulatedWorld, _ key: PartitionKey, records: Int) {
        self.world = world
        self.key = key
        self.records = records
        remaining = records
        client = SimulatedClient(world, "keyed")
    }

    var isDone: Bool { remaining == 0 }
    var state: String { "\(key): \(remaining) keyed records remaining" }

    func start() {
        let request = InitProducerIDRequest(transactionalID: nil, transactionTimeoutMs: 60_000)
        client.call(request, version: 4) { [self] response in
            guard let message = response?.message, message.errorCode == 0 else {
                return again { [self] in start() }
            }
            producerID = message.producerID
            next()
        }
    }

    private func again(_ action: @escaping () -> Void) {
        world.scheduler.after(world.draw(5...200) * 1_000_000, action)
    }

    private func next() {
        if world.isHealed, world.options.mixed != nil { remaining = 0 }
        guard remaining > 0 else { return }
        if burst > 0 {
            burst -= 1
            return write()
        }
        burst = Int(world.draw(Self.bursts))
        let pause = world.spread(records / Int(Self.bursts.lowerBound))
        guard pause > 0 else { return write() }
        world.scheduler.after(pause) { [self] in write() }
    }

    private func write() {
        // A long run moves on to new keys, so that no later write hides a missed tombstone.
        let firstKey = world.options.mixed == nil ? 0 : Int64(sequence) / Self.writesPerKey
        let recordKey = UInt8(firstKey + world.draw(0...Int64(Self.keys) - 1))
        let isTombstone = world.chance(20)
        world.history.keyedWrites.append((recordKey, isTombstone))
        send(recordKey, isTombstone ? nil : UInt32(sequence))
    }

    private func send(_ recordKey: UInt8, _ number: UInt32?) {
        var builder = RecordBatchBuilder(
            .init(producerID: ProducerID(producerID), producerEpoch: 0, baseSequence: sequence))
        builder.append(
            timestamp: world.wallMs, key: [recordKey],
            value: number.map {
                RecordID(producer: UInt16(recordKey), number: $0).bytes(padding: 60)
            })
        let bytes: [UInt8]
        do throws(CompressionError) {
            bytes = try builder.finish()
        } catch {
            preconditionFailure("cannot build an uncompressed batch: \(error)")
        }
        let request = ProduceRequest(
            acks: -1, timeoutMs: 5000,
            topicData: [
                .init(
                    name: key.topic,
                    partitionData: [.init(index: key.partition, records: .bytes(bytes))])
            ])
        client.call(request, version: 12, to: .leader(key)) { [self] response in
            let result = response?.message.responses.first?.partitionResponses.first
            let error = result.map { KafkaError(rawValue: $0.errorCode) ?? .unknownServerError }
            world.trace.record(
                world.scheduler.now,
                "\(key), sequence \(sequence): \(error?.name ?? "-") from node "
                    + "\(response?.node ?? -1)")
            switch error {
            case KafkaError.none?, .duplicateSequenceNumber?:
                last[recordKey] = .some(number)
                sequence += 1
                remaining -= 1
                world.history.countOperation()
                next()
            // Retry without reporting a violation if the sequence error is from a former leader
            // that does not know it was replaced: it lacks the records written by its successors.
            case .outOfOrderSequenceNumber? where response?.node != world.checker.leader(of: key):
                client.forgetRoutes()
                again { [self] in send(recordKey, number) }
            case .outOfOrderSequenceNumber?, .invalidRecord?, .corruptMessage?:
                world.violation(
                    "\(key): keyed record \(sequence): \(error?.name ?? "-"), "
                        + (result?.errorMessage ?? ""))
                again { [self] in send(recordKey, number) }
            default:
                client.forgetRoutes()
                again { [self] in send(recordKey, number) }
            }
        }
    }
}
