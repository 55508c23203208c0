import KafkaProtocol
import KafkaRecords
import KafkaWire

/// Consumes one partition and checks that there are no gaps, that the value at an offset never
/// changes, and that each producer's records appear once and in order.
final class ReadWorkload {
    private let world: SimulatedWorld
    private let client: SimulatedClient
    private let key: PartitionKey
    private(set) var position: Int64 = 0
    private(set) var found: [Int64: RecordID] = [:]
    private(set) var start: Int64 = 0
    private var lastOf: [UInt16: (number: UInt32, offset: Int64)] = [:]
    /// Set for a reader that stops once it has read up to the end of the log.
    private var onEnd: ((ReadWorkload) -> Void)?
    /// The remaining attempts to reach the offset that is known to be committed.
    private var patience = 50
    private var isStopped = false

    init(
        _ world: SimulatedWorld, _ name: String, _ key: PartitionKey,
        onEnd: ((ReadWorkload) -> Void)? = nil
    ) {
        self.world = world
        self.key = key
        self.onEnd = onEnd
        client = SimulatedClient(world, name)
    }

    /// Rereads a partition with a new reader and compares the result with the history.
    static func check(
        _ key: PartitionKey, in world: SimulatedWorld,
        then done: @escaping ([Int64: RecordID]) -> Void
    ) {
        ReadWorkload(world, "final-\(key)", key) { reader in
            let faults = world.history.check(reader.found, from: reader.start, of: key)
            for fault in faults.prefix(3) { world.violation(fault) }
            done(reader.found)
        }.poll()
    }

    func stop() { isStopped = true }

    private func request(maxBytes: Int32, waitMs: Int32) -> FetchRequest {
        FetchRequest(
            maxWaitMs: waitMs, minBytes: 1, maxBytes: 1 << 20,
            topics: [
                .init(
                    topic: key.topic,
                    partitions: [
                        .init(
                            partition: key.partition,
                            currentLeaderEpoch: client.leaderEpoch(of: key), fetchOffset: position,
                            partitionMaxBytes: maxBytes)
                    ])
            ])
    }

    /// Fetches from a random broker, whose metadata may be stale. It must not serve the fetch from
    /// its stale state or report that already consumed records are missing (KIP-320).
    private func probe() {
        let epoch = client.leaderEpoch(of: key)
        guard let id = world.operators.pick(world.options.topology.brokers),
            let life = world.node(id)?.generation
        else { return }
        client.call(request(maxBytes: 1000, waitMs: 0), version: 12, to: .node(id)) {
            [self] response in
            let code = response?.message.responses.first?.partitions.first?.errorCode
            guard let code, let error = KafkaError(rawValue: code),
                error == .none || error == .offsetOutOfRange,
                // Skip the check if the node has restarted: the response was correct for the
                // previous process.
                let node = world.node(id), node.generation == life,
                let image = node.process?.view.image,
                let known = image.topics[key.topic]?[key.partition]?.leaderEpoch, known < epoch
            else { return }
            world.violation(
                "\(key): node \(id) returned \(error.name) for leader epoch \(epoch), although "
                    + "its epoch is \(known)")
        }
    }

    func poll() {
        guard !isStopped else { return }
        if world.options.hasOperators, !world.isHealed, world.operators.chance(5) { probe() }
        let request = request(maxBytes: Int32(world.draw(1...60_000)), waitMs: 500)
        client.call(request, version: 12, to: .leader(key)) { [self] response in
            guard let response, let data = response.message.responses.first?.partitions.first else {
                return again()
            }
            switch KafkaError(rawValue: data.errorCode) ?? .unknownServerError {
            case .none: take(data, response)
            case .offsetOutOfRange: findStart()
            case .unknownTopicOrPartition, .notLeaderOrFollower, .kafkaStorageError,
                .leaderNotAvailable, .fencedLeaderEpoch, .unknownLeaderEpoch, .offsetNotAvailable:
                client.forgetRoutes()
                again()
            case .replicaNotAvailable where world.store != nil: again()
            case let error:
                world.violation("\(key): fetch at \(position): \(error.name)")
                again()
            }
        }
    }

    private func again() {
        world.scheduler.after(world.draw(5...300) * 1_000_000) { [self] in poll() }
    }

    private func take(
        _ data: FetchResponse.PartitionData, _ response: SimulatedClient.Answer<FetchResponse>
    ) {
        world.history.countOperation()
        let before = position
        for record in client.records(data.records, of: response)
        where record.offset.rawValue >= position {
            take(record, highWatermark: data.highWatermark)
        }
        if position >= data.highWatermark, let onEnd {
            patience -= 1
            if position >= world.checker.committed(key) || patience < 0 {
                self.onEnd = nil
                isStopped = true
                return onEnd(self)
            }
        }
        if position == before { again() } else { poll() }
    }

    private func take(_ record: Record, highWatermark: Int64) {
        let offset = record.offset.rawValue
        if offset > position && position > start {
            world.violation("\(key): offset \(position) is followed by \(offset)")
        }
        if offset >= highWatermark {
            world.violation("\(key): offset \(offset) is read above the high watermark")
        }
        position = offset + 1
        guard let id = RecordID(record.value) else {
            return world.violation("\(key): offset \(offset) has a value that was never produced")
        }
        found[offset] = id
        if let fault = world.history.see(id, at: offset, of: key) { world.violation(fault) }
        if let last = lastOf[id.producer], id.number != last.number + 1, !mayRepeat(last.offset) {
            world.violation(
                "\(key): offset \(offset) has record \(id), out of order after "
                    + "\(id.producer)/\(last.number)")
        }
        lastOf[id.producer] = (id.number, offset)
    }

    /// Returns whether the state of a producer whose last write was at `offset` may be lost. A
    /// replica that was offline while all of the producer's records were deleted restarts after
    /// them and never learns of it (as in Kafka).
    private func mayRepeat(_ offset: Int64) -> Bool {
        world.history.mayBeDeleted(before: offset + 1, of: key)
    }

    /// Handles an out-of-range offset. Only a requested deletion explains it; anything else is data
    /// loss.
    private func findStart() {
        let request = ListOffsetsRequest(
            replicaID: SpecialReplicaID.consumer,
            topics: [
                .init(
                    name: key.topic,
                    partitions: [
                        .init(
                            partitionIndex: key.partition,
                            currentLeaderEpoch: client.leaderEpoch(of: key),
                            timestamp: SpecialTimestamp.earliest.rawValue)
                    ])
            ])
        client.call(request, version: 6, to: .leader(key)) { [self] response in
            guard let found = response?.message.topics.first?.partitions.first, found.errorCode == 0
            else {
                client.forgetRoutes()
                return again()
            }
            if found.offset <= position {
                // Retry if the records were deleted on request, because a new leader may not know
                // of the deletion yet.
                if world.history.mayBeDeleted(before: position + 1, of: key) { return again() }
                world.violation(
                    "\(key): offset \(position) existed earlier but is now out of range")
            } else if !world.history.mayBeDeleted(before: found.offset, of: key) {
                world.violation(
                    "\(key): the log starts at \(found.offset), but no client deleted records")
            }
            position = found.offset
            start = found.offset
            lastOf = [:]
            again()
        }
    }
}
