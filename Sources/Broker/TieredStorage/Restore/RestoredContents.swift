import ClusterController
import KafkaCoordinators
import KafkaRecords
import KafkaText
import KafkaWire
import RemoteLog

/// Reads the selected logs as far as a plan depends on their records: schemas, the records after
/// the recovery point, and the positions of groups and connectors.
final class RestoredContents {
    private(set) var logs: [RestoredLog]
    private let topics: [ClusterBackup.Topic]
    private let store: any SynchronousStore
    /// One entry for each schema registry.
    private var schemas: [RestoredSchemas] = []
    private var groups = RestoredGroups()
    /// The connectors that have source offsets.
    private var connectors: Set<UTF8Key> = []
    /// By connector, false if its status was deleted with it.
    private var hasStatus: [UTF8Key: Bool] = [:]

    /// Reads the positions.
    init(_ logs: [RestoredLog], of topics: [ClusterBackup.Topic], _ store: any SynchronousStore)
        throws
    {
        self.logs = logs
        self.topics = topics
        self.store = store
        try store.forEach(logs.filter(\.catalog.isBackup)) { [self] log, client, done in
            let topic = log.catalog.topic
            guard let kind = InternalTopic(named: topic) else {
                guard topic.contains("offset") || topic.contains("status") else {
                    return done(.success(()))
                }
                return log.read(log.offsets, from: client, visit: addConnectors, then: done)
            }
            let positions = RestoredPositions(holdsShareState: kind == .shareGroups)
            log.read(log.offsets, from: client) { _, bytes in
                try positions.replay(bytes, from: log.offsets.lowerBound)
                return true
            } then: { [self] result in
                done(result.map { groups.add(positions) })
            }
        }
    }

    private func indices(of topic: String) -> [Int] {
        logs.indices.filter { logs[$0].catalog.topic == topic }
    }

    // MARK: Changes

    /// Reads the registries' topics, and reserves the IDs that the lost registries may have issued.
    func reserveSchemaIDs(in registries: Set<String>, generation: Int32) throws {
        for index in registries.sorted().compactMap({ indices(of: $0).first }) {
            var found = RestoredSchemas(generation: generation)
            let visit = { (header: RecordBatchHeader, bytes: [UInt8]) in
                for record in try RestoredLog.records(header, bytes) { found.replay(record) }
                return true
            }
            let log = logs[index]
            try store.run { log.read(log.offsets, from: $0, visit: visit, then: $1) }
            schemas.append(found)
            logs[index].appended = found.reservations
        }
    }

    /// Ends each log before its first batch after the recovery point that commits a transaction or
    /// lacks its schema. Without a registry, only segments with transactions are downloaded.
    func limitLaterRecords() throws {
        try store.forEach(Array(logs.indices)) { [self] index, client, done in
            guard let start = logs[index].pointEnd else { return done(.success(())) }
            let later = logs[index].offsets.clamped(to: start..<Offset(.max))
            inParallel(
                logs[index].catalog.segments(within: later), limit: 1,
                { [self] in limit(index, within: $0, later, client, then: $1) }, then: done)
        }
    }

    private func limit(
        _ index: Int, within segment: RemoteSegment, _ later: Range<Offset>, _ client: StoreClient,
        then: @escaping StoreClient.Then<Void>
    ) {
        let range = segment.used.clamped(to: later).clamped(to: logs[index].offsets)
        guard !range.isEmpty else { return then(.success(())) }
        let visit = { [self] (header: RecordBatchHeader, bytes: [UInt8]) in
            guard try breaksGuarantee(header, bytes) else { return true }
            logs[index].end(at: header.baseOffset)
            return false
        }
        client.producerSnapshot(of: segment) { [self] result in
            result.continuing(then) { snapshot in
                guard !schemas.isEmpty || snapshot?.transactionalProducers.isEmpty != true else {
                    return then(.success(()))
                }
                logs[index].read(range, from: client, visit: visit, then: then)
            }
        }
    }

    private func breaksGuarantee(_ header: RecordBatchHeader, _ bytes: [UInt8]) throws -> Bool {
        if header.isControl {
            // Bytes have no padding.
            let records = try BatchReader.records(unsafe bytes.span.bytes, limit: bytes.count)
            return try records.contains { try TransactionMarker($0)?.isCommit == true }
        }
        guard !schemas.isEmpty else { return false }
        // A record does not name its registry, so it must be safe with each of them.
        return try RestoredLog.records(header, bytes).contains { record in
            schemas.contains { $0.lacksSchema(of: record.key) || $0.lacksSchema(of: record.value) }
        }
    }

    /// Makes the group coordinator and the share coordinator agree on each share-partition.
    /// Returns false, and changes nothing, if that needs a state topic that the plan lacks.
    func reconcileShareGroups(nowMs: Int64) throws -> Bool {
        let starts = Dictionary(logs.map { ($0.catalog.layout, $0.offsets.lowerBound) }) { $1 }
        let byID = Dictionary(topics.map { ($0.id, $0) }) { $1 }
        let repairs = groups.shareRepairs(nowMs: nowMs) { id, index in
            guard let topic = byID[id], index < topic.partitions.count else { return nil }
            return (topic.name, starts[BucketLayout(topicID: id, partition: index)] ?? .zero)
        }
        let offsets = indices(of: TopicName.consumerOffsets)
        let states = indices(of: TopicName.shareGroupState)
        guard !states.isEmpty else { return repairs.isEmpty }
        for (key, record) in repairs {
            let targets = record is ShareRecord ? states : offsets
            guard !targets.isEmpty, let value = try record.encodedValue() else { continue }
            let index = CoordinatorPartition.of(key, partitions: Int32(targets.count))
            logs[targets[Int(index)]].appended.append(
                .init(key: try record.encodedKey(), value: value))
        }
        return true
    }

    // MARK: Reports

    /// Returns false at the first key that is not one of Connect's offsets or status topic.
    private func addConnectors(_ header: RecordBatchHeader, _ bytes: [UInt8]) throws -> Bool {
        let prefix = "status-connector-".utf8
        for record in try RestoredLog.records(header, bytes) {
            let key = record.key ?? []
            if key.starts(with: prefix) {
                let name = String(decoding: key.dropFirst(prefix.count), as: UTF8.self)
                hasStatus[UTF8Key(name)] = record.value != nil
            } else if let pair = JSONValue(ifValid: key)?.array, pair.count == 2,
                let name = pair[0].string
            {
                connectors.insert(UTF8Key(name))
            } else if !key.starts(with: "status-".utf8) {
                return false
            }
        }
        return true
    }

    /// Describes the connector definitions that the store lacks; `nil` if it shows none.
    var connectorNote: String? {
        let names = connectors.union(hasStatus.keys).filter { hasStatus[$0] != false }.sorted()
        let lost = topics.filter {
            !$0.isUploaded && $0.partitions.count == 1 && $0.configs["cleanup.policy"] == "compact"
                && $0.name.contains("config") && (!names.isEmpty || $0.name.contains("connect"))
        }
        guard !lost.isEmpty else { return nil }
        let list = names.isEmpty ? "" : " (\(names.map(\.string).joined(separator: ", ")))"
        return "the connector definitions\(list): topic "
            + "\(lost.map(\.name).joined(separator: " or ")) is not uploaded, because it can hold "
            + "secrets in clear text; create the connectors again under the same names"
    }

    /// Returns the positions, transactions and schemas that are in doubt without a recovery point.
    func doubts(_ registries: Set<String>) throws -> [String] {
        let filled = logs.filter { !$0.offsets.isEmpty }
        let changelogs = Set(filled.map(\.catalog.topic)).filter { $0.hasSuffix("-changelog") }
        var owners = groups.names + connectors.sorted().map { "connector \($0.string)" }
        owners += changelogs.sorted().map { "the state store in \($0)" }
        var doubts = owners.map { "the position of \($0) may be ahead of its restored output" }
        var partitions: [Int64: [String]] = [:]
        try store.forEach(filled) { log, client, done in
            guard let last = log.segments.last else { return done(.success(())) }
            client.producerSnapshot(of: last) { result in
                result.continuing(done) { snapshot in
                    for id in snapshot?.transactionalProducers ?? [] {
                        partitions[id.rawValue, default: []].append(log.name)
                    }
                    done(.success(()))
                }
            }
        }
        doubts += partitions.sorted { $0.key < $1.key }.map { id, names in
            "the last transactions of producer \(id) may be restored only in part; it wrote to "
                + names.sorted().joined(separator: ", ")
        }
        if logs.contains(where: { registries.contains($0.catalog.topic) }) {
            doubts.append("the newest records may use schemas that were not uploaded")
        }
        return doubts
    }
}

extension SynchronousStore {
    /// Returns the warnings that a restore of a store without a recovery point would print.
    package func warnings(withoutPoint survey: StoreSurvey) throws -> [String] {
        let topics = survey.backup?.topics.filter { survey.topics[$0.id]?.isLive != false } ?? []
        let registries = try RestoredSchemas.topics(among: topics, in: survey, self)
        let selection = PointSelection(
            nil, of: topics, in: survey, limit: .uploaded, registries: registries)
        let contents = try RestoredContents(selection.logs, of: topics, self)
        return try selection.warnings + contents.doubts(registries)
    }
}
