import ClusterController
import KafkaProtocol
import KafkaRecords
import KafkaWire

/// Reads a tiered partition across both tiers, from its leader or a follower. Checks that there are
/// no gaps, that each batch belongs to the leader's epochs, and that lookups by time find it.
final class TierReader {
    private let world: SimulatedWorld
    private let client: SimulatedClient
    private let partition: StoredPartition
    private var position: Int64
    /// The number of requests after which the reader stops.
    private var requestsLeft: Int
    private let usesFollowers: Bool
    /// The offset that the reader must reach, even if the high watermark is lower.
    private let minEnd: Int64
    private var done: ((TierReader) -> Void)?
    /// The offset at which the reader started or was last reset, and the records since.
    private(set) var start: Int64
    private(set) var found: [Int64: RecordID] = [:]

    private static let retriable: Set<KafkaError> = [
        .unknownTopicOrPartition, .unknownTopicID, .inconsistentTopicID, .notLeaderOrFollower,
        .kafkaStorageError, .leaderNotAvailable, .replicaNotAvailable, .fencedLeaderEpoch,
        .unknownLeaderEpoch, .offsetNotAvailable, .requestTimedOut,
    ]

    /// Creates a reader. The final one reads the leader's whole log, and any other only a part.
    init(
        _ partition: StoredPartition, _ client: SimulatedClient, isFinal: Bool,
        done: @escaping (TierReader) -> Void
    ) {
        let world = client.world
        self.world = world
        self.partition = partition
        self.client = client
        self.done = done
        requestsLeft = isFinal ? .max : 12
        usesFollowers = !isFinal && world.chance(30)
        let end = world.history.end(of: partition.key)
        minEnd = isFinal ? world.history.end(of: world.history.source(of: partition.key)) : 0
        start = isFinal || world.chance(50) ? 0 : world.draw(0...end)
        position = start
    }

    private var key: PartitionKey { partition.key }

    /// Sends the next fetch.
    func poll() {
        requestsLeft -= 1
        guard requestsLeft >= 0, !partition.isDeleted else { return finish() }
        let image = partition.image
        let id = usesFollowers ? world.pick(image.replicas) ?? -1 : image.leader
        guard let node = world.node(id) else { return again() }
        let data = FetchRequest.FetchPartition(
            partition: key.partition, currentLeaderEpoch: image.leaderEpoch, fetchOffset: position,
            partitionMaxBytes: Int32(world.draw(1...4000)))
        let request = FetchRequest(
            maxWaitMs: 100, minBytes: 1, maxBytes: 1 << 20,
            topics: [.init(topicID: partition.topicID, partitions: [data])])
        let generation = node.generation
        client.call(request, version: 13, to: .node(id)) { [self] response in
            guard let response, let data = response.message.responses.first?.partitions.first else {
                return again()
            }
            switch KafkaError(rawValue: data.errorCode) ?? .unknownServerError {
            case .none:
                // The leader's log is a reference only if it cannot have been truncated since.
                var replica = node.generation == generation ? partition.replica(on: node) : nil
                if replica?.leaderEpoch != image.leaderEpoch { replica = nil }
                take(data, of: response, leader: replica)
            case .offsetOutOfRange where id == image.leader: reset(to: image)
            case .offsetOutOfRange: again()
            case let error:
                if !Self.retriable.contains(error) {
                    world.violation("\(key): fetch at \(position) on \(node.name): \(error.name)")
                }
                again()
            }
        }
    }

    private func again() {
        world.scheduler.after(world.draw(20...300) * 1_000_000) { [self] in poll() }
    }

    private func finish() {
        let done = done
        self.done = nil
        done?(self)
    }

    private func take(
        _ data: FetchResponse.PartitionData, of response: SimulatedClient.Answer<FetchResponse>,
        leader: ReplicaState?
    ) {
        world.history.countOperation()
        var batches: [DecodedBatch] = []
        if case .inFrame(let range) = data.records {
            do throws(BatchError) {
                batches = try DecodedBatch.all(in: Array(response.body[range]))
            } catch {
                world.violation("\(key): node \(response.node) returned damaged records: \(error)")
            }
        }
        let local = world.node(response.node).flatMap(partition.replica)?.localStart ?? 0
        if !batches.isEmpty, position < local { world.tierCounts.count(.remoteRead) }
        let source = "the response of node \(response.node)"
        for batch in batches where batch.header.nextOffset.rawValue > position {
            if batch.header.baseOffset.rawValue > position {
                world.violation("\(key): \(source) skips offset \(position)")
            }
            position = batch.header.nextOffset.rawValue
            partition.check(batch, in: source, against: leader.map { [$0] } ?? [])
            for record in batch.records { found[record.offset.rawValue] = RecordID(record.value) }
        }
        if position > data.highWatermark, !batches.isEmpty {
            world.violation("\(key): \(source) has records above the high watermark")
        }
        if let record = batches.first?.records.last, leader != nil, world.chance(15) {
            lookUp(record)
        }
        let isAtEnd = position >= max(data.highWatermark, minEnd)
        if isAtEnd { finish() } else if batches.isEmpty { again() } else { poll() }
    }

    // MARK: Lookups

    /// Handles an offset that the leader reports as out of range.
    private func reset(to image: PartitionImage) {
        // A read-only partition's new leader may end below its predecessor's start until it polls.
        let needed = partition.topic == .mirror ? position : position + 1
        guard partition.topic == .unclean || world.history.mayBeDeleted(before: needed, of: key)
        else {
            world.violation("\(key): offset \(position) is out of range on node \(image.leader)")
            return finish()
        }
        listOffset(at: -2) { [self] result in
            guard let offset = result?.offset else { return again() }
            if !world.history.mayBeDeleted(before: offset, of: key) {
                world.violation("\(key): the earliest offset is \(offset), which loses records")
            }
            start = offset
            position = offset
            found = [:]
            again()
        }
    }

    /// Checks that a lookup of a record's timestamp returns that record or an earlier one.
    private func lookUp(_ record: Record) {
        guard partition.topic?.keepsAcknowledgedRecords == true else { return }
        let offset = record.offset.rawValue
        listOffset(at: record.timestamp) { [self] result in
            guard let result, !world.history.mayBeDeleted(before: offset + 1, of: key) else {
                return
            }
            // A read-only partition's new leader may not have polled up to the record yet.
            if result.offset < 0, partition.topic == .mirror { return }
            guard result.offset < 0 || result.offset > offset || result.timestamp < record.timestamp
            else { return }
            world.violation(
                "\(key): the lookup of the timestamp of offset \(offset), \(record.timestamp), "
                    + "returned offset \(result.offset) with timestamp \(result.timestamp)")
        }
    }

    private func listOffset(
        at timestamp: Int64,
        _ then: @escaping (ListOffsetsResponse.ListOffsetsPartitionResponse?) -> Void
    ) {
        let image = partition.image
        guard world.node(image.leader) != nil else { return then(nil) }
        let query = ListOffsetsRequest.ListOffsetsPartition(
            partitionIndex: key.partition, currentLeaderEpoch: image.leaderEpoch,
            timestamp: timestamp)
        let request = ListOffsetsRequest(
            replicaID: -1, topics: [.init(name: key.topic, partitions: [query])])
        client.call(request, version: 6, to: .node(image.leader)) { response in
            let result = response?.message.topics.first?.partitions.first
            then(result?.errorCode == 0 ? result : nil)
        }
    }
}
