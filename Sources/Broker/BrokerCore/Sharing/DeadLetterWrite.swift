import ClusterController
import KafkaConfig
import KafkaCoordinators
import KafkaProtocol
import KafkaRecords
import KafkaReplication
import KafkaText
import KafkaWire
import LogStorage
import PartitionCells
import ShareLeaders
import SharePartitions
import TieredStorage

/// One attempt to write dead letters to their topic with `acks=all` (KIP-1191). The broker writes
/// with its own rights, so the topic must have the configured prefix and must allow dead letters.
final class DeadLetterWrite {
    /// The time allowed for replication, in ms.
    static let timeoutMs: Int64 = 15_000
    private static let enablingKey = ConfigKey.errorsDeadletterqueueGroupEnable

    private var letters: [DeadLetter]
    private let cell: ShareCell
    private let topic: String
    private let copies: Bool

    init(_ letters: [DeadLetter], of cell: ShareCell, to topic: String, copies: Bool) {
        self.letters = letters
        self.cell = cell
        self.topic = topic
        self.copies = copies
    }

    /// Runs the attempt, and passes its result to the share-partition.
    func start(on loop: BrokerLoop, now: ClockReading) {
        let controller = loop.view.controller
        let prefix = controller.brokerConfigs.text(.errorsDeadletterqueueTopicNamePrefix)
        guard !topic.hasBytePrefix("__"), topic.hasBytePrefix(prefix ?? "") else {
            let remedy = "its name must start with '\(prefix ?? "")' and not with '__'"
            return fail("is not allowed: \(remedy)", on: loop, now)
        }
        guard let image = loop.view.image.topics[topic], !image.partitions.isEmpty else {
            return createTopic(on: loop, now)
        }
        let configs = controller.topicConfigs(of: topic)
        guard configs.flag(Self.enablingKey) else {
            return fail("does not accept dead letters: set \(Self.enablingKey)=true", on: loop, now)
        }
        let builder = DeadLetterBatch(
            group: cell.key.groupID, source: cell.partition, copies: copies,
            needsKeys: configs.list(.cleanupPolicy).contains("compact"),
            maxBytes: Int(configs.number(.maxMessageBytes)), timestamp: now.wallMs)
        let index = cell.key.partition % Int32(image.partitions.count)
        let first = Offset(letters[0].offset)
        let head = cell.partition.locked { $0.log.logStartOffset..<$0.log.localStartOffset }
        guard copies, head.contains(first) else {
            return write(builder, to: index, of: image.id, on: loop)
        }
        let read = RemoteRead(
            cell: cell.partition, offset: first, listsAborted: false,
            reader: "letters \(cell.key.groupID)")
        loop.read(read, timeoutMs: Self.timeoutMs, now: now) {
            [self, unowned loop, id = image.id] outcome, now in
            switch outcome
                ?? .failure(RemoteReadError(.requestTimedOut, "the store is unavailable"))
            {
            case .success(let download):
                var builder = builder
                builder.download = download
                write(builder, to: index, of: id, on: loop)
            case .failure(let error):
                let problem = "cannot receive a copy of a remote record: \(error.message)"
                fail(problem, on: loop, now)
            }
        }
    }

    private func write(
        _ builder: DeadLetterBatch, to index: Int32, of id: KafkaUUID, on loop: BrokerLoop
    ) {
        loop.inBackground { [letters] _ in
            Result { () throws(LogError) in try builder.build(letters) }
        } then: { [self, unowned loop] (built: Result<[UInt8], LogError>, now) in
            switch built {
            case .success(let batch): produce(batch, to: index, of: id, on: loop, now)
            case .failure(let error):
                finish(ShareError(error.kafkaError, "\(error)"), on: loop, now)
            }
        }
    }

    private func createTopic(on loop: BrokerLoop, _ now: ClockReading) {
        let configs = loop.view.controller.brokerConfigs
        guard configs.flag(.errorsDeadletterqueueAutoCreateTopicsEnable) else {
            return fail("does not exist: create it with \(Self.enablingKey)=true", on: loop, now)
        }
        let request = CreateTopicsRequest(topics: [
            .init(
                name: topic, numPartitions: -1, replicationFactor: -1,
                configs: [.init(name: Self.enablingKey.name, value: "true")])
        ])
        loop.createTopics(request) { [self, unowned loop] response, now in
            let result = response.topics.first
            let error = KafkaError(code: result?.errorCode ?? -1)
            guard error == .none || error == .topicAlreadyExists else {
                return fail(
                    "cannot be created: \(result?.errorMessage ?? error.name)", on: loop, now)
            }
            let failure = DeadLetterFailure(reason: "the topic is being created", isRoutine: true)
            ShareDriver(cell, on: loop).run(now) {
                $0.deadLettersWritten(.failure(failure), now: now)
            }
        }
    }

    private func produce(
        _ batch: [UInt8], to index: Int32, of id: KafkaUUID, on loop: BrokerLoop,
        _ now: ClockReading
    ) {
        // Bytes have no padding.
        guard let header = try? RecordBatchHeader(unsafe batch.span.bytes)
        else { preconditionFailure("the dead letters were not encoded as a batch") }
        letters.removeLast(letters.count - Int(header.recordCount))
        let leader = BrokerID(loop.view.image.topics[topic]?[index]?.leader ?? -1)
        if leader == loop.view.settings.nodeID, let local = loop.view.topic(named: topic)?[index] {
            return append(batch, to: local, on: loop, now)
        }
        guard leader != loop.view.settings.nodeID, let endpoint = loop.view.endpoint(of: leader)
        else { return finish(ShareError(.leaderNotAvailable), on: loop, now) }
        let data = ProduceRequest.PartitionProduceData(index: index, records: .bytes(batch))
        let request = ProduceRequest(
            acks: -1, timeoutMs: Int32(Self.timeoutMs),
            topicData: [.init(name: topic, topicID: id, partitionData: [data])])
        loop.sendRequest(
            leader, at: endpoint, lane: .deadLetters, request, timeoutMs: 2 * Self.timeoutMs
        ) { [self, unowned loop] outcome, now in
            switch outcome.decoded(ProduceResponse.self) {
            case .failure(let failure):
                finish(ShareError(.networkException, "\(failure)"), on: loop, now)
            case .success(let response):
                let result = response.responses.first?.partitionResponses.first
                let code = KafkaError(code: result?.errorCode ?? -1)
                finish(code == .none ? nil : ShareError(code, result?.errorMessage), on: loop, now)
            }
        }
    }

    private func append(
        _ batch: [UInt8], to target: PartitionCell, on loop: BrokerLoop, _ now: ClockReading
    ) {
        let appended: Result<(LeaderEpoch, Offset), ShareError> = target.locked { replica in
            guard let epoch = replica.leaderEpoch else {
                return .failure(ShareError(replica.unavailableError))
            }
            guard !replica.lacksReplicas else { return .failure(ShareError(.notEnoughReplicas)) }
            var batch = batch
            let size = batch.count
            var span = batch.mutableSpan
            // Bytes have no padding.
            var bytes = unsafe span.mutableBytes
            do throws(AppendError) {
                let info = try replica.log.append(
                    &bytes, origin: .client, leaderEpoch: epoch, now: now.wallMs)
                loop.traffic.countProduced(info, bytes: size, in: target)
                let wakes = replica.appended(durability: loop.view.settings.durability)
                if !wakes.isEmpty { loop.emit(.wake(wakes)) }
                return .success((epoch, info.lastOffset + 1))
            } catch {
                switch error {
                case .kafka(let code, _), .invalidRecords(let code, _):
                    return .failure(ShareError(code, "\(error)"))
                case .io(let cause):
                    loop.emit(.directoryFailed(path: target.logDirectory, cause))
                    return .failure(ShareError(.kafkaStorageError, cause.message))
                }
            }
        }
        switch appended {
        case .failure(let error): finish(error, on: loop, now)
        case .success(let (epoch, end)):
            awaitCommit(
                end, of: target, epoch, until: now.deadline(afterMs: Self.timeoutMs), loop, now)
        }
    }

    private func awaitCommit(
        _ end: Offset, of target: PartitionCell, _ epoch: LeaderEpoch, until deadline: Int64,
        _ loop: BrokerLoop, _ now: ClockReading
    ) {
        let error: KafkaError? = target.locked { replica in
            guard replica.leaderEpoch == epoch else { return replica.unavailableError }
            guard replica.highWatermark < end else { return KafkaError.none }
            guard now.monotonicNs < deadline else { return .requestTimedOut }
            let ticket = loop.delayed.whenWoken(orAt: deadline) { [self] loop, now in
                awaitCommit(end, of: target, epoch, until: deadline, loop, now)
            }
            replica.awaitHighWatermark(end, ticket: ticket)
            loop.requestFlush(replica, target)
            return nil
        }
        if let error { finish(error == .none ? nil : ShareError(error), on: loop, now) }
    }

    private func finish(_ error: ShareError?, on loop: BrokerLoop, _ now: ClockReading) {
        guard let error else {
            return ShareDriver(cell, on: loop).run(now) {
                $0.deadLettersWritten(.success(letters), now: now)
            }
        }
        let cause = "\(error.code.name): \(error.message ?? error.code.message)"
        fail("cannot be written to: \(cause)", on: loop, now)
    }

    private func fail(_ problem: String, on loop: BrokerLoop, _ now: ClockReading) {
        let failure = DeadLetterFailure(reason: "the dead-letter topic '\(topic)' \(problem)")
        ShareDriver(cell, on: loop).run(now) { $0.deadLettersWritten(.failure(failure), now: now) }
    }
}
