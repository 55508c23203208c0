import ClusterController
import KafkaConfig
import KafkaCoordinators
import KafkaRecords
import KafkaWire
import LogStorage
import RemoteLog

/// Builds one replica from the catalog that the plan names. Its batches depend only on the plan, so
/// all nodes build the same log.
///
/// A tiered log starts empty after its last segment, like a new follower; any other is copied
/// whole. Abort markers for the open transactions follow, and then the plan's records and the
/// corrections of groups' positions.
final class ReplicaRestore {
    /// The parts of a restore that all replicas share.
    struct Context {
        let client: StoreClient
        let fileSystem: any FileSystem
        /// The restored metadata, for the topics' configs.
        let controller: Controller
        let topics: [RestoredPositions.Topic]
        /// The time of the plan in ms since 1970, which the appended records carry.
        let nowMs: Int64
    }

    /// A restored replica.
    struct Outcome {
        let offsets: Range<Offset>
        let abortedTransactions: Int
        let correctedPositions: Int
    }

    private static let recordsPerBatch = 100

    private let context: Context
    private let catalog: Catalog
    private let appended: [ClusterBackup.AppendedRecord]
    private let epoch: LeaderEpoch
    private let log: PartitionLog
    /// `nil` unless the partition belongs to the group or share coordinator.
    private let positions: RestoredPositions?

    private init(
        _ name: TopicPartition, _ catalog: Catalog, _ appended: [ClusterBackup.AppendedRecord],
        epoch: LeaderEpoch, in path: String,
        _ context: Context
    ) throws(StoreError) {
        self.context = context
        self.catalog = catalog
        self.epoch = epoch
        self.appended = appended
        let kind = InternalTopic(named: name.topic)
        positions = kind.map { RestoredPositions(holdsShareState: $0 == .shareGroups) }
        let config = Self.config(of: name.topic, context.controller)
        log = try Self.local {
            try PartitionLog.open(
                directory: path, topicPartition: name, topicID: catalog.topicID, config: config,
                fileSystem: context.fileSystem, recoveryPoint: .zero, logStartOffset: .zero,
                cleanShutdown: true, now: context.nowMs)
        }
    }

    /// Creates the replica's directory at `path`. Its files are durable when `then` is called.
    static func run(
        _ name: TopicPartition, from catalog: Catalog,
        appending appended: [ClusterBackup.AppendedRecord], epoch: LeaderEpoch, in path: String,
        _ context: Context, then: @escaping StoreClient.Then<Outcome>
    ) {
        do throws(StoreError) {
            try ReplicaRestore(name, catalog, appended, epoch: epoch, in: path, context).start(
                then: then)
        } catch {
            then(.failure(error))
        }
    }

    private static func config(of topic: String, _ controller: Controller) -> LogConfig {
        let configs = controller.topicConfigs(of: topic)
        var config = LogConfig()
        config.compact = configs.list(.cleanupPolicy).contains("compact")
        config.segmentBytes = Int(
            configs.numberIfSet(.internalSegmentBytes) ?? configs.number(.segmentBytes))
        config.segmentMs = .max
        config.indexIntervalBytes = Int(configs.number(.indexIntervalBytes))
        config.tiering = TieringConfig()
        if config.compact || TopicName.backedUp.contains(topic) { config.tiering?.mode = .backup }
        return config
    }

    private func start(then: @escaping StoreClient.Then<Outcome>) {
        let segments = catalog.segments
        // A segment's snapshot is of no use if an unclean election has cut the segment.
        let isWhole = catalog.isBackup || log.config.tiering?.mode == .backup
        let last =
            isWhole ? nil : segments.lastIndex { $0.used.upperBound == $0.offsets.upperBound }
        let copied = Array(segments.dropFirst(last.map { $0 + 1 } ?? 0))
        loadSnapshot(of: last.map { segments[$0] }) { [self] result in
            let restarted = result.tryMap { snapshot throws(StoreError) in
                let state = LogRestart(
                    offset: copied.first?.used.lowerBound ?? catalog.endOffset,
                    logStartOffset: catalog.logStartOffset, epochs: catalog.epochs,
                    producerSnapshot: snapshot)
                try Self.local { try log.restart(state, now: context.nowMs) }
            }
            restarted.continuing(then) {
                inParallel(copied, limit: 1, copy) { [self] result in
                    then(result.tryMap { _ throws(StoreError) in try Self.local(finish) })
                }
            }
        }
    }

    private func loadSnapshot(
        of segment: RemoteSegment?, then: @escaping StoreClient.Then<[UInt8]?>
    ) {
        guard let segment else { return then(.success(nil)) }
        context.client.producerSnapshot(of: segment) { result in then(result.map { $0?.bytes }) }
    }

    private func copy(_ segment: RemoteSegment, then: @escaping StoreClient.Then<Void>) {
        let visit = { [self] (chunk: SegmentBatches.Chunk) throws(StoreError) -> Void in
            let used = chunk.batches.filter {
                $0.header.baseOffset >= segment.used.lowerBound
                    && $0.header.nextOffset <= segment.used.upperBound
            }
            guard let first = used.first, let last = used.last else { return }
            try Self.local {
                try append(Array(chunk.bytes[first.range.lowerBound..<last.range.upperBound]))
            }
        }
        SegmentBatches(segment, from: context.client).read(visit: visit, then: then)
    }

    private func append(_ bytes: [UInt8]) throws {
        // Bytes have no padding.
        _ = try unsafe log.appendReplicated(bytes.span.bytes)
        try positions?.replay(bytes, from: catalog.logStartOffset)
    }

    private func append(records: [(key: [UInt8], value: [UInt8]?)]) throws {
        for start in stride(from: 0, to: records.count, by: Self.recordsPerBatch) {
            var builder = RecordBatchBuilder(
                .init(baseOffset: log.logEndOffset, partitionLeaderEpoch: epoch))
            for (key, value) in records[start...].prefix(Self.recordsPerBatch) {
                builder.append(timestamp: context.nowMs, key: key, value: value)
            }
            try append(builder.finish())
        }
    }

    private func finish() throws -> Outcome {
        try log.endCopy(at: catalog.endOffset, epochs: catalog.epochs)
        try log.deleteRecords(before: catalog.logStartOffset)
        // A link continues its copy, and needs a log with only the source's batches.
        let isCopy = context.controller.logConfig(of: log.topicPartition.topic).access.isCopy
        let open = isCopy ? [] : log.producersInTransaction()
        for producer in open {
            let marker = TransactionMarker(
                isCommit: false, coordinatorEpoch: max(0, producer.coordinatorEpoch))
            try append(
                marker.batch(
                    producerID: producer.producerID, producerEpoch: producer.producerEpoch,
                    timestamp: context.nowMs, baseOffset: log.logEndOffset,
                    partitionLeaderEpoch: epoch))
        }
        if !isCopy { try append(records: appended.map { ($0.key, $0.value) }) }
        let corrections = positions?.corrections(for: context.topics) ?? []
        try append(records: corrections.map { (try $0.encodedKey(), try $0.encodedValue()) })
        let offsets = log.logStartOffset..<log.logEndOffset
        try log.close()
        return Outcome(
            offsets: offsets, abortedTransactions: open.count,
            correctedPositions: corrections.count)
    }

    private static func local<Value>(_ body: () throws -> Value) throws(StoreError) -> Value {
        do { return try body() } catch { throw StoreError(.localFile, "\(error)") }
    }
}
