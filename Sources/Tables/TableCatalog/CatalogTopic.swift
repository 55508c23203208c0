import BlockingAdmin
import Foundation
import Iceberg
import IcebergOperations
import KafkaProtocol
import KafkaRecords
import KafkaText
import KafkaWire
import Logging
import MartletClient
import Synchronization

/// Reads the catalog's topic on demand, and creates it for the first write. All calls block.
///
/// It reads past open transactions and applies each at its marker, so a frozen writer delays no
/// reader.
final class CatalogTopic: Sendable {
    static let name = CatalogRecord.topic
    private static let partition = TopicPartition(topic: name, partition: 0)
    /// The time without a read after which the topic is replayed from its start, because compaction
    /// may have removed tombstones since. It must be well below `delete.retention.ms`.
    private static let maxPause = Duration.seconds(600)
    /// Small segments and short-lived transaction markers keep the replay short.
    private static let configs = [
        "cleanup.policy": "compact", "segment.bytes": "4194304", "delete.retention.ms": "3600000",
    ]

    /// The part of the topic that has been read.
    struct Replay: Sendable {
        var state = CatalogState()
        /// The offset after the last batch.
        var position: Int64 = 0
        /// The partition's leader; nil if the topic does not exist.
        var leader: BrokerID?
        /// Whether each of the latest transaction markers is a commit, by offset.
        var markers: [(offset: Int64, isCommit: Bool)] = []
        fileprivate var topicID = KafkaUUID.zero
        fileprivate var epoch = LeaderEpoch.none
        fileprivate var open: [ProducerID: [Record]] = [:]
        /// When the last complete read started.
        fileprivate var time = ContinuousClock.now
    }

    private let admin: Admin
    private let log: Logger
    /// Held for a whole read, so that only one thread fetches.
    private let reading = NSLock()
    private let replay = Mutex<Replay?>(nil)
    private let knownClusterID = Mutex<String?>(nil)
    private let checkedTopicID = Mutex<KafkaUUID?>(nil)

    init(_ network: NetworkSettings, _ log: Logger) throws(ClientError) {
        var settings = AdminSettings(network: network)
        settings.network.requestTimeout = min(network.requestTimeout, .seconds(10))
        settings.network.createsTopics = false
        settings.apiTimeout = .seconds(10)
        settings.endsUnreachable = true
        admin = try Admin(settings, logger: log)
        self.log = log
    }

    func close() async { await admin.close() }

    private func call<Value: Sendable>(
        _ body: @escaping @Sendable (Admin) async throws(ClientError) -> Value
    ) throws(ClientError) -> Value {
        try blocking { [admin] () async throws(ClientError) in try await body(admin) }
    }

    /// Sends a request. The caller must check the error codes in the response.
    func send<Request: KafkaRequest & Sendable>(
        _ request: Request, to target: AdminTarget, versions: ClosedRange<Int16>
    ) throws(ClientError) -> AdminResponse<Request.Response> {
        try call { admin throws(ClientError) in
            try await admin.send(request, to: target, versions: versions)
        }
    }

    func clusterID() throws(ClientError) -> String {
        if let known = knownClusterID.withLock({ $0 }) { return known }
        let id = try call { admin throws(ClientError) in try await admin.describeCluster() }
            .clusterID
        knownClusterID.withLock { $0 = id }
        return id
    }

    // MARK: Reading

    /// Returns a replay that includes every transaction whose marker was readable before the call.
    func read() throws(ClientError) -> Replay {
        let arrival = ContinuousClock.now
        return try updating { replay throws(ClientError) in
            // Another thread may have read the topic while this one was waiting.
            if let replay, replay.time > arrival { return }
            let start = ContinuousClock.now
            guard let topic = try describe() else {
                replay = Replay(time: start)
                return
            }
            let leader = topic.partitions.first { $0.partitionIndex == 0 }?.leaderID ?? -1
            guard leader >= 0 else { throw .broker(.leaderNotAvailable, message: nil) }
            var current = replay ?? Replay()
            if current.leader == nil || current.topicID != topic.topicID {
                current = Replay(position: try offset(.earliest), topicID: topic.topicID)
            }
            current.leader = BrokerID(leader)
            // Unlike a fetch, this fails while a new leader's high watermark is still behind.
            try fetch(upTo: try offset(.latest), into: &current, discarding: &replay)
            current.time = start
            replay = current
        }
    }

    /// Reads on from the known leader, and waits briefly if the topic ends before `end`.
    func follow(until end: Int64 = 0) throws(ClientError) -> Replay {
        try updating { replay throws(ClientError) in
            guard var current = replay else { throw .broker(.leaderNotAvailable, message: nil) }
            try fetch(upTo: 0, awaiting: end, into: &current, discarding: &replay)
            replay = current
        }
    }

    private func updating(_ body: (inout Replay?) throws(ClientError) -> Void) throws(ClientError)
        -> Replay
    {
        guard reading.lock(before: Date(timeIntervalSinceNow: 10)) else {
            throw .timedOut("waiting for another read of the topic")
        }
        defer { reading.unlock() }
        var current = replay.withLock { $0 }
        if let time = current?.time, time + Self.maxPause < .now { current = nil }
        defer { replay.withLock { $0 = current } }
        try body(&current)
        return current ?? Replay()
    }

    /// Returns the topic's metadata, or nil if no reachable broker knows it.
    private func describe() throws(ClientError) -> MetadataResponse.MetadataResponseTopic? {
        let request = MetadataRequest(
            topics: [.init(name: Self.name)], allowAutoTopicCreation: false)
        let response = try send(request, to: .any, versions: 10...12).response
        let unknown = KafkaError.unknownTopicOrPartition.rawValue
        var topic = response.topics.first { $0.errorCode != unknown }
        // The broker that responded may not have received the topic's creation yet.
        for broker in response.brokers where topic == nil && response.brokers.count > 1 {
            let other = try? send(request, to: .broker(BrokerID(broker.nodeID)), versions: 10...12)
            topic = other?.response.topics.first { $0.errorCode != unknown }
        }
        if let topic { try check(topic.errorCode) }
        return topic
    }

    private func offset(_ spec: OffsetSpec) throws(ClientError) -> Int64 {
        let found = try call { admin throws(ClientError) in
            try await admin.listOffsets([Self.partition: spec])
        }
        return try found[Self.partition]?.get().offset?.rawValue ?? 0
    }

    /// Reads at least up to `end`, and up to the high watermark of the last response. Stopping
    /// earlier could miss a key whose record compaction has replaced by a later one.
    private func fetch(
        upTo end: Int64, awaiting awaited: Int64 = 0, into replay: inout Replay,
        discarding stored: inout Replay?
    ) throws(ClientError) {
        guard let leader = replay.leader else { throw .broker(.leaderNotAvailable, message: nil) }
        var end = end
        var emptyResponses = 0
        repeat {
            let start = replay.position
            let partition = FetchRequest.FetchPartition(
                fetchOffset: start, lastFetchedEpoch: replay.epoch.rawValue,
                partitionMaxBytes: 1 << 20)
            let request = FetchRequest(
                maxWaitMs: start < max(end, awaited) ? 100 : 0, minBytes: 1,
                topics: [.init(topic: Self.name, partitions: [partition])])
            let reply = try send(request, to: .broker(leader), versions: 12...12)
            guard let data = reply.response.responses.first?.partitions.first else {
                throw .timedOut("the leader returned no partition")
            }
            if data.errorCode == KafkaError.offsetOutOfRange.rawValue
                || data.divergingEpoch.endOffset >= 0
            {
                stored = nil
                throw .timedOut("the topic was truncated, and is being read again")
            }
            try check(data.errorCode)
            if case .inFrame(let range) = data.records {
                do { try replay.apply(Array(reply.frame[range])) } catch {
                    throw .corruptRecords("\(error)")
                }
            }
            end = max(end, data.highWatermark)
            if replay.position == start { emptyResponses += 1 }
            guard emptyResponses < 100 else { throw .timedOut("reading offset \(start)") }
        } while replay.position < end
    }

    // MARK: Creating

    /// Creates the topic unless it exists, and returns its contents.
    ///
    /// - Throws: also if retention could delete its records.
    func prepare() throws(ClientError) -> Replay {
        let current = try read()
        guard current.leader != nil else {
            try create()
            return try read()
        }
        guard checkedTopicID.withLock({ $0 }) != current.topicID else { return current }
        let resource = ConfigResource(.topic, Self.name)
        let found = try call { admin throws(ClientError) in
            try await admin.describeConfigs([resource], names: ["cleanup.policy"])
        }[resource]
        if case .failure(let error) = found, error.kafkaError != .topicAuthorizationFailed {
            throw error
        }
        if case .success(let configs) = found, let policy = configs.first?.value,
            policy != "compact"
        {
            throw .invalidState(
                "it has cleanup.policy=\(policy), which deletes tables; set it to compact")
        }
        checkedTopicID.withLock { $0 = current.topicID }
        return current
    }

    private func create() throws(ClientError) {
        do throws(ClientError) {
            _ = try call { admin throws(ClientError) in
                let brokers = try await admin.describeCluster().nodes.count
                return try await admin.createTopic(
                    Self.name, partitions: 1, replicationFactor: Int16(max(1, min(brokers, 3))),
                    configs: Self.configs)
            }
            log.info("Created the table catalog's topic \(Self.name)")
        } catch {
            // Another process may have created it first.
            guard error.kafkaError == .topicAlreadyExists else { throw error }
        }
    }
}

extension CatalogTopic.Replay {
    /// The number of markers that are kept, for a writer that is looking for its own.
    private static let maxMarkers = 1000

    /// Applies the complete batches of a fetch response.
    mutating func apply(_ bytes: [UInt8]) throws(BatchError) {
        let span = bytes.span.bytes
        var batches = BatchIterator(span)
        while let batch = try batches.next() {
            let header = batch.header
            let content = span.extracting(batch.range)
            guard header.nextOffset.rawValue > position else { continue }
            try RecordBatchHeader.verifyCRC(content, header: header)
            let records = try BatchReader.records(content, limit: 16 << 20)
            if header.isControl {
                if let record = records.first, let marker = try TransactionMarker(record) {
                    let pending = open.removeValue(forKey: header.producerID) ?? []
                    if marker.isCommit { replay(pending) }
                    markers.append((header.baseOffset.rawValue, marker.isCommit))
                }
            } else if header.isTransactional {
                open[header.producerID, default: []] += records
            } else {
                replay(records)
            }
            position = header.nextOffset.rawValue
            epoch = header.partitionLeaderEpoch
        }
        markers.removeFirst(max(0, markers.count - Self.maxMarkers))
    }

    private mutating func replay(_ records: [Record]) {
        for record in records { state.replay(key: record.key ?? [], value: record.value) }
    }
}

/// Throws unless the error code of a response is 0. A missing code is an error too.
func check(_ code: Int16?) throws(ClientError) {
    guard let code else { throw .malformedResponse("it omits the catalog's partition") }
    if code != 0 { throw .broker(KafkaError(code: code), message: nil) }
}
