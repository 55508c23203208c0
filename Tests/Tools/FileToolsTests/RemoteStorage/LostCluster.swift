import BrokerCore
import ClusterController
import Foundation
import KafkaCoordinators
import KafkaProtocol
import KafkaRecords
import KafkaText
import KafkaWire
import LogStorage
import MetadataQuorum
import PosixFiles
import RemoteLog
import Testing
import ToolSupport
import ToolTestSupport

@testable import FileTools

/// A directory store with the objects of a cluster whose disks are gone.
final class LostCluster {
    static let token = OwnerToken(generation: 0, id: KafkaUUID(high: 3, low: 3))
    static let tiered = ["remote.storage.enable": "true", "retention.ms": "-1"]
    /// The epoch of all batches, and of the leader that uploaded them.
    static let epoch = LeaderEpoch(4)

    let directory: TemporaryDirectory
    var backup = ClusterBackup(clusterID: "lost", metadataOffset: 100)
    /// The config that names the controllers; `nil` for a single node.
    var quorum: String?
    /// Whether segments get the ids that Apache Kafka gives them.
    var isKafka = false
    /// The generation and the sequence number of the next catalogs.
    var generation: Int32 = 0
    var sequence: Int64 = 1
    private var pointCount: Int64 = 0
    private var random = SplitMix64(seed: 1)

    init(brokers: [Int32] = [1]) throws {
        directory = try TemporaryDirectory()
        backup.brokers = brokers
        let voters = (1...4).map { "\($0)@host-\($0):9093" }.joined(separator: ",")
        if brokers.count > 1 { quorum = "controller.quorum.voters=\(voters)" }
        backup.nextProducerID = 5000
        backup.records = try BootstrapRecords.records(at: .latestProduction)
        try put(
            ClusterObjects.key(of: Self.token),
            StoreOwner(token: Self.token, clusterID: "lost").bytes)
    }

    func path(of key: String) -> String { "\(directory.path)/store/\(key)" }
    func data(of node: Int32) -> String { "\(directory.path)/node-\(node)" }

    func put(_ key: String, _ bytes: [UInt8]) throws {
        let url = URL(fileURLWithPath: path(of: key))
        try FileManager.default.createDirectory(
            at: url.deletingLastPathComponent(), withIntermediateDirectories: true)
        try Data(bytes).write(to: url)
    }

    func get(_ key: String) throws -> [UInt8] {
        Array(try Data(contentsOf: URL(fileURLWithPath: path(of: key))))
    }

    /// The keys of the store's objects, sorted.
    var keys: [String] {
        get throws {
            try FileManager.default.subpathsOfDirectory(atPath: path(of: "")).sorted().filter {
                try PosixFileSystem().status(path(of: $0))?.isDirectory == false
            }
        }
    }

    /// Adds a topic to the backup, and writes the backup.
    @discardableResult
    func addTopic(
        _ name: String, _ configs: [String: String] = tiered, replicas: [[Int32]] = [[1]]
    ) throws -> KafkaUUID {
        let id = newID()
        let partitions = replicas.map { ClusterBackup.Partition(replicas: $0, leaderEpoch: 2) }
        backup.topics.append(.init(name: name, id: id, configs: configs, partitions: partitions))
        let entry = ClusterObjects.Backup(owner: Self.token, offset: 100, writtenMs: 1)
        try put(entry.key, try backup.encoded())
        return id
    }

    func newID() -> KafkaUUID { .random(using: &random) }

    // MARK: Segments

    /// Returns a batch with one record, which a producer writes in a transaction.
    static func batch(
        at offset: Int64, key: [UInt8] = [], value: [UInt8]? = [1], producer: Int64? = nil
    ) throws -> [UInt8] {
        var builder = RecordBatchBuilder(
            .init(
                baseOffset: Offset(offset), partitionLeaderEpoch: epoch,
                producerID: ProducerID(producer ?? -1), producerEpoch: producer == nil ? -1 : 0,
                baseSequence: producer == nil ? -1 : 0, isTransactional: producer != nil))
        builder.append(timestamp: 1000, key: key, value: value)
        return try builder.finish()
    }

    static func batch(
        at offset: Int64, _ record: some CoordinatorRecord, producer: Int64? = nil
    ) throws -> [UInt8] {
        try batch(
            at: offset, key: try record.encodedKey(), value: try record.encodedValue(),
            producer: producer)
    }

    /// Uploads a segment for each list of batches, with a claim at `claimOffset` and a catalog.
    @discardableResult
    func upload(
        _ topic: String, _ id: KafkaUUID, partition: Int32 = 0, _ batches: [[[UInt8]]],
        start: Int64 = 0, isBackup: Bool = false, claimOffset: Int64 = 50,
        edit: (inout [RemoteSegment]) -> Void = { _ in }
    ) throws -> Catalog {
        let layout = BucketLayout(topicID: id, partition: partition)
        let log = try PartitionLog.open(
            directory: "/t", topicPartition: TopicPartition(topic: topic, partition: partition),
            topicID: id, config: LogConfig(), fileSystem: MemoryFileSystem(), recoveryPoint: .zero,
            logStartOffset: .zero, cleanShutdown: true, now: 1000)
        var segments: [RemoteSegment] = []
        for list in batches {
            let base = log.logEndOffset
            let bytes = list.flatMap { $0 }
            _ = try log.appendReplicated(bytes.span.bytes)
            try log.rollActiveSegment(olderThanMs: 0, now: 1000)
            segments.append(
                try upload(try #require(try log.exportSegment(at: base)), topic, layout))
        }
        edit(&segments)
        let writer = WriterID(generation: generation, epoch: Self.epoch, brokerEpoch: 9)
        let catalog = Catalog(
            topic: topic, topicID: id, partition: partition,
            version: CatalogVersion(writer: writer, sequence: sequence), writtenMs: 1000,
            logStartOffset: Offset(start),
            epochs: [EpochStart(epoch: Self.epoch, startOffset: Offset(start))], segments: segments,
            isBackup: isBackup)
        try put(layout.catalogKey(catalog.version), CatalogEncoding(catalog).bytes)
        try put(
            layout.claimKey(writer),
            Claim(topic: topic, topicID: id, metadataOffset: Offset(claimOffset)).bytes)
        return catalog
    }

    private func upload(
        _ export: SegmentExport, _ topic: String, _ layout: BucketLayout
    ) throws -> RemoteSegment {
        var indexes: [UInt8] = []
        func add(_ bytes: [UInt8]) -> Range<Int> {
            indexes += bytes
            return indexes.count - bytes.count..<indexes.count
        }
        let id = isKafka ? newID() : SegmentManifest.newID(using: &random)
        let offsets = export.segment.offsets
        let segment = RemoteSegment(
            key: layout.segmentKey(topic: topic, baseOffset: offsets.lowerBound, id: id),
            offsets: offsets, used: offsets, size: export.log.count, maxTimestamp: 1000,
            indexes: .init(
                offset: add(try export.offsetIndex.bytes()),
                timestamp: add(try export.timeIndex.bytes()),
                producerSnapshot: add(try export.producers.read()),
                leaderEpoch: add(export.epochCheckpoint),
                transaction: add(try export.transactionIndex?.bytes() ?? [])))
        let manifest = SegmentManifest(
            segment, id: id, topic: topic, topicID: layout.topicID, partition: layout.partition,
            broker: BrokerID(1), writtenMs: 1000, epochs: export.epochs)
        try put(segment.logKey, try export.log.bytes())
        try put(segment.indexesKey, indexes)
        try put(segment.manifestKey, manifest.bytes)
        return segment
    }

    /// Adds a tiered topic with a segment for each list of batches.
    @discardableResult
    func tier(_ topic: String, _ segments: [[[UInt8]]]) throws -> Catalog {
        try upload(topic, addTopic(topic), segments)
    }

    /// Adds a compacted topic with one segment.
    @discardableResult
    func backUp(_ topic: String, _ batches: [[UInt8]]) throws -> Catalog {
        let configs = Self.tiered.merging(["cleanup.policy": "compact"]) { $1 }
        return try upload(topic, addTopic(topic, configs), [batches], isBackup: true)
    }

    /// Writes a recovery point with an end for each topic, and returns its key.
    @discardableResult
    func takePoint(_ ends: [(Catalog, Int64)]) throws -> String {
        var point = RecoveryPoint(metadata: backup, topics: [:])
        for (catalog, end) in ends {
            let pinned = catalog.isBackup ? catalog.version : nil
            point.topics[catalog.topicID] = [
                .init(offsets: .zero..<Offset(end), lastEpoch: Self.epoch, pinned: pinned)
            ]
        }
        pointCount += 1
        let entry = ClusterObjects.Point(
            owner: Self.token, offset: backup.metadataOffset, sequence: pointCount, takenMs: 1000)
        try put(entry.key, point.encoded())
        return entry.key
    }

    // MARK: The tool

    private func arguments(_ node: Int32) -> [String] {
        var configs = [
            "martlet.remote.storage=\(path(of: ""))", "log.dirs=\(data(of: node))",
            "node.id=\(node)",
        ]
        if let quorum {
            configs += [
                quorum, "process.roles=broker,controller", "controller.listener.names=CONTROLLER",
                "listeners=PLAINTEXT://host-\(node):9092,CONTROLLER://host-\(node):9093",
            ]
        }
        return configs.flatMap { ["--override", $0] }
    }

    /// Runs a verb other than `restore`.
    func run(_ words: String...) -> (code: Int32, text: String) {
        let console = Console(captures: true)
        let code = RemoteStorageTool.main(words + arguments(1), console)
        return (code, console.output + console.capturedErrors)
    }

    /// Restores a node and returns the output, as if other nodes were running or not.
    @discardableResult
    func restore(_ node: Int32 = 1, _ more: String..., isRunning: Bool = false) throws -> String {
        let specs = RemoteStorageTool.verbs.filter { $0.name == "restore" }.flatMap(\.options)
        let options = try ParsedOptions(arguments(node) + more, specs: specs)
        let console = Console(captures: true)
        let store = try NodeStore(options, isReadOnly: options.has("--dry-run"), console)
        var command = try RestoreCommand(store, options, console)
        command.isListening = { _ in isRunning }
        try command.run()
        return console.output
    }

    /// Reads the store as the tool does.
    func survey() throws -> StoreSurvey {
        let specs = RemoteStorageTool.verbs.filter { $0.name == "verify" }.flatMap(\.options)
        let options = try ParsedOptions(arguments(1), specs: specs)
        return try NodeStore(options, isReadOnly: true, Console(captures: true)).survey()
    }

    /// Deletes a node's directory.
    func wipe(_ node: Int32 = 1) throws {
        try FileManager.default.removeItem(atPath: data(of: node))
    }

    /// Undoes restores as `claim` does on a node of the lost cluster.
    func undoRestores() throws -> Bool {
        let specs = RemoteStorageTool.verbs.filter { $0.name == "claim" }.flatMap(\.options)
        let options = try ParsedOptions(arguments(1), specs: specs)
        let store = try NodeStore(options, isReadOnly: false, Console(captures: true))
        let objects = try store.run { $0.listCluster(then: $1) }
        return try StoreClaim.undoRestores(after: Self.token, objects, store)
    }

    /// Returns the metadata with which a restored node's cluster starts.
    func image(of node: Int32 = 1) throws -> MetadataImage {
        let records = try #require(
            try QuorumFormat.readBootstrap(in: data(of: node), PosixFileSystem()))
        var image = MetadataImage.empty
        try image.replay(BootstrapRecords.activation(of: records))
        return image
    }

    /// Returns the log end offset of a restored replica.
    func end(_ topic: String) throws -> Int64 { try log(topic).logEndOffset.rawValue }

    /// Opens a restored replica as its node does at startup.
    func log(_ topic: String, on node: Int32 = 1) throws -> PartitionLog {
        let plan = try LogDirectoryScan.plan(data(of: node), in: PosixFileSystem())
        let load = try #require(plan.current.first { $0.name.topicPartition.topic == topic })
        let log = try PartitionLog.open(
            directory: load.path, topicPartition: load.name.topicPartition, topicID: nil,
            config: LogConfig(), fileSystem: PosixFileSystem(), recoveryPoint: load.recoveryPoint,
            logStartOffset: load.logStartOffset, cleanShutdown: load.cleanShutdown, now: 2000)
        #expect(load.highWatermark == log.logEndOffset)
        return log
    }
}

/// Returns a batch with one record for each offset.
func batches(_ offsets: Int64...) throws -> [[UInt8]] {
    try offsets.map { try LostCluster.batch(at: $0) }
}

/// Expects that `body` fails with a message that contains `text`.
func expectFailure(_ text: String, _ body: () throws -> Void) {
    let message = #expect(throws: (any Error).self, performing: body)?.cause ?? ""
    #expect(message.contains(text), "\(message)")
}

extension PartitionLog {
    /// The records on local disk, including transaction markers.
    func localRecords() throws -> [Record] {
        var records: [Record] = []
        var next = max(localStartOffset, logStartOffset)
        while next < logEndOffset {
            let read = try read(from: next, maxBytes: 1, upTo: logEndOffset, atLeastOneBatch: true)
            guard let bytes = try read.slice?.bytes() else { break }
            records += try BatchReader.records(bytes.span.bytes, limit: 1 << 20)
            next = read.nextOffset
        }
        return records
    }
}
