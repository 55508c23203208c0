import KafkaProtocol
import KafkaRecords
import KafkaWire

/// Writes an output for each input, starting at its group's committed offset.
///
/// A transaction also writes the number of processed inputs to a changelog, so it spans three
/// partitions. Some transactions stay open for a while, and some are aborted.
final class BackupPipeline {
    /// How the pipeline commits. The raw value is its group and its transactional id.
    enum Kind: String, Sendable {
        /// With OffsetCommit, after the output was acknowledged.
        case plain
        /// In transactions of version 1, or of version 2 (KIP-890).
        case version1, version2
    }
    /// One request of a transaction. It calls its argument if it has succeeded.
    private typealias Step = (@escaping () -> Void) -> Void

    private let world: SimulatedWorld
    private let client: SimulatedClient
    private let kind: Kind
    private var producerID: Int64 = -1
    private var epoch: Int16 = -1
    private var sequences: [PartitionKey: Int32] = [:]
    /// The offset of the next input; -1 until the committed offset is known.
    private(set) var position: Int64 = -1

    /// The errors after which a transaction can no longer commit.
    private static let fatalErrors: [KafkaError] = [
        .invalidProducerEpoch, .producerFenced, .invalidTxnState, .invalidProducerIDMapping,
        .transactionAbortable,
    ]

    private var name: String { kind.rawValue }
    private var topic: String { BackupPlan.inputs.topic }

    init(_ world: SimulatedWorld, _ kind: Kind) {
        self.world = world
        self.kind = kind
        client = SimulatedClient(world, "pipeline-\(kind)")
    }

    func start() {
        let request = OffsetFetchRequest(
            groupID: name, topics: [.init(name: topic, partitionIndexes: [0])], requireStable: true)
        client.repeatCall(request, version: 7, to: .group(name)) { [self] response in
            guard response.message.errorCode == 0,
                let result = response.message.topics.first?.partitions.first, result.errorCode == 0
            else { return false }
            position = max(0, result.committedOffset)
            log("starts at offset \(position)")
            if kind == .plain { poll() } else { checkChangelog() }
            return true
        }
    }

    private func log(_ text: @autoclosure () -> String) {
        world.trace.record(world.scheduler.now, "\(client.name) \(text())")
    }

    /// Checks that the count and the position are those of the same transaction.
    private func checkChangelog() {
        CommittedReadWorkload.records(of: BackupPlan.changelog, in: world, waitMs: 0) {
            [self] records in
            let count = records.last?.value.map { String(decoding: $0, as: UTF8.self) } ?? "0"
            if count != "\(position)" {
                world.violation(
                    "a transaction is torn: group \(name) is at offset \(position), but its "
                        + "changelog has counted \(count) inputs")
            }
            initialize()
        }
    }

    private func initialize() {
        let request = InitProducerIDRequest(transactionalID: name, transactionTimeoutMs: 60_000)
        client.repeatCall(request, version: 4, to: .transaction(name)) { [self] response in
            guard response.message.errorCode == 0 else { return false }
            producerID = response.message.producerID
            epoch = response.message.producerEpoch
            sequences = [:]
            poll()
            return true
        }
    }

    private func poll() {
        let request = FetchRequest(
            maxWaitMs: 1000, minBytes: 1, maxBytes: 1 << 20,
            topics: [
                .init(
                    topic: topic,
                    partitions: [
                        .init(partition: 0, fetchOffset: position, partitionMaxBytes: 20_000)
                    ])
            ])
        client.repeatCall(request, version: 12, to: .leader(BackupPlan.inputs)) { [self] response in
            guard let data = response.message.responses.first?.partitions.first else {
                return false
            }
            let (records, end) = client.committedRecords(data, of: response, from: position)
            let outputs = records.map { BackupInput($0).output }
            guard !outputs.isEmpty else { return false }
            if kind == .plain { copy(outputs, upTo: end) } else { transact(outputs, upTo: end) }
            return true
        }
    }

    private func copy(_ outputs: [[UInt8]], upTo end: Int64) {
        let request = OffsetCommitRequest(
            groupID: name,
            topics: [.init(name: topic, partitions: [.init(committedOffset: end)])])
        client.write(outputs, key: name, to: BackupPlan.results) { [self] _ in
            client.repeatCall(request, version: 8, to: .group(name)) { [self] response in
                guard response.message.topics.first?.partitions.first?.errorCode == 0 else {
                    return false
                }
                position = end
                poll()
                return true
            }
        }
    }

    // MARK: Transactions

    private func transact(_ outputs: [[UInt8]], upTo end: Int64) {
        let commits = world.isHealed || world.chance(85)
        let openMs = !world.isHealed && world.chance(20) ? world.draw(1...600) : 0
        let steps: [Step] = [
            write(outputs, to: BackupPlan.copies),
            write([Array("\(end)".utf8)], to: BackupPlan.changelog), commitOffset(end),
            { [self] in world.scheduler.after(openMs * 1_000_000, $0) }, finish(commits: commits),
        ]
        run(((kind == .version1 ? additions() : []) + steps)[...]) { [self] in
            log("has \(commits ? "committed" : "aborted") the inputs \(position..<end)")
            if commits { position = end }
            poll()
        }
    }

    private func run(_ steps: ArraySlice<Step>, then: @escaping () -> Void) {
        guard let step = steps.first else { return then() }
        step { [self] in run(steps.dropFirst(), then: then) }
    }

    /// Returns a step that repeats a request until it succeeds, or restarts the producer.
    private func step<Request: KafkaRequest>(
        _ request: Request, version: Int16, to destination: SimulatedClient.Destination,
        errorCode: @escaping (Request.Response) -> Int16?
    ) -> Step {
        { [self] next in
            client.repeatCall(request, version: version, to: destination) { [self] response in
                let error = KafkaError(code: errorCode(response.message) ?? -1)
                if error != .none { log("\(Request.apiKey.name): \(error.name)") }
                guard error == .none || Self.fatalErrors.contains(error) else { return false }
                if error == .none { next() } else { initialize() }
                return true
            }
        }
    }

    private func additions() -> [Step] {
        let partitions = AddPartitionsToTxnRequest(
            v3AndBelowTransactionalID: name, v3AndBelowProducerID: producerID,
            v3AndBelowProducerEpoch: epoch,
            v3AndBelowTopics: [BackupPlan.copies, BackupPlan.changelog].map {
                .init(name: $0.topic, partitions: [$0.partition])
            })
        let offsets = AddOffsetsToTxnRequest(
            transactionalID: name, producerID: producerID, producerEpoch: epoch, groupID: name)
        return [
            step(partitions, version: 3, to: .transaction(name)) {
                $0.resultsByTopicV3AndBelow.first?.resultsByPartition.first?.partitionErrorCode
            },
            step(offsets, version: 3, to: .transaction(name)) { $0.errorCode },
        ]
    }

    private func write(_ values: [[UInt8]], to partition: PartitionKey) -> Step {
        let builder = RecordBatchBuilder(
            .init(
                producerID: ProducerID(producerID), producerEpoch: epoch,
                baseSequence: sequences[partition] ?? 0, isTransactional: true))
        sequences[partition, default: 0] += Int32(values.count)
        var request = client.produceRequest(values, key: name, to: partition, builder: builder)
        request.transactionalID = name
        return step(request, version: kind == .version2 ? 12 : 11, to: .leader(partition)) {
            $0.responses.first?.partitionResponses.first?.errorCode
        }
    }

    private func commitOffset(_ offset: Int64) -> Step {
        let request = TxnOffsetCommitRequest(
            transactionalID: name, groupID: name, producerID: producerID, producerEpoch: epoch,
            topics: [.init(name: topic, partitions: [.init(committedOffset: offset)])])
        return step(request, version: kind == .version2 ? 5 : 4, to: .group(name)) {
            $0.topics.first?.partitions.first?.errorCode
        }
    }

    private func finish(commits: Bool) -> Step {
        let request = EndTxnRequest(
            transactionalID: name, producerID: producerID, producerEpoch: epoch, committed: commits)
        return step(request, version: kind == .version2 ? 5 : 4, to: .transaction(name)) {
            [self] response in
            if kind == .version2, response.errorCode == 0 {
                producerID = response.producerID
                epoch = response.producerEpoch
                sequences = [:]
            }
            return response.errorCode
        }
    }
}
