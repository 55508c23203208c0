import KafkaProtocol
import KafkaRecords
import KafkaWire
import LogStorage
import RemoteLog
import Testing

@testable import BrokerCore
@testable import PartitionCells
@testable import TieredStorage

/// A single node with a store and the tiered topic `t`, in which each record fills a segment.
final class UploadingNode {
    let stores = TestStores()
    private(set) var node: TestNode
    let topicID: KafkaUUID

    init(
        _ configs: [String: String] = [:], broker: [String: String] = [:],
        directories: [String] = ["/data"]
    ) throws {
        node = try TestNode(directories: directories, stores: stores) {
            for (name, value) in broker { $0.staticConfigs[name] = value }
        }
        topicID = try node.connect().createTieredTopic("t", configs: configs)
    }

    var cell: PartitionCell {
        get throws { try #require(node.view.topic(named: "t")?[0]) }
    }

    /// The log start offset and the local start offset.
    var starts: [Int64] {
        get throws {
            try cell.locked { [$0.log.logStartOffset.rawValue, $0.log.localStartOffset.rawValue] }
        }
    }

    var catalog: Catalog {
        get throws { try #require(try stores.catalog(topicID)) }
    }

    /// The offsets that the newest catalog serves.
    var uploaded: Range<Int64> {
        get throws {
            let catalog = try stores.catalog(topicID)
            return (catalog?.logStartOffset.rawValue ?? 0)..<(catalog?.endOffset.rawValue ?? 0)
        }
    }

    var gauges: TieringMetrics.Partition? {
        node.view.tieringMetrics?.snapshot.partitions[TopicPartition(topic: "t", partition: 0)]
    }

    /// The requests that concern the topic.
    var requests: [StoreRequest] {
        stores.requests.filter { request in request.keys.contains { $0.contains("\(topicID)") } }
    }

    /// The number of `.log` objects that the node has tried to write.
    var segmentWrites: Int { requests.filter { $0.writes(".log") }.count }

    func produce(_ count: Int) throws { try node.connect().produceSegments(count, to: "t") }

    /// Runs one pass of the cleaner.
    func clean() {
        let cleaner = NodeCleaner(environment: node.controller.environment, seed: 1)
        node.carryOut(cleaner.round(node.view, now: node.clock.now.wallMs))
    }

    /// Produces one segment in a transaction, and returns the request that aborts it.
    func openTransaction(key: String? = nil) throws -> EndTxnRequest {
        let client = node.connect()
        _ = try client.call(
            FindCoordinatorRequest(keyType: 1, coordinatorKeys: ["x"]), version: 4)
        let producer = try client.call(
            InitProducerIDRequest(transactionalID: "x", transactionTimeoutMs: 60_000), version: 4)
        try #require(producer.errorCode == 0)
        let options = RecordBatchBuilder.Options(
            producerID: ProducerID(producer.producerID), producerEpoch: producer.producerEpoch,
            baseSequence: 0, isTransactional: true)
        let record: (key: String?, value: String?) = (key, String(repeating: "x", count: 600))
        let batch = try TestRecords.batch([record], options)
        var request = TestClient.produceRequest(batch, to: "t")
        request.transactionalID = "x"
        try #require(
            try client.call(request, version: 12).responses[0].partitionResponses[0].errorCode == 0)
        return EndTxnRequest(
            transactionalID: "x", producerID: producer.producerID,
            producerEpoch: producer.producerEpoch, committed: false)
    }

    func run(seconds: Int64) { node.run(ms: seconds * 1000, step: 250) }

    func kill() throws { node = try node.restartedAfterKill() }

    /// Restarts the node on a copy of `disk`.
    func roll(backTo disk: MemoryFileSystem) throws { node = try node.again(on: disk.afterKill()) }

    func hasReported(_ text: String) -> Bool { node.reports.all.contains { $0.contains(text) } }

    func alter(_ configs: [String: String]) throws {
        let changes = configs.sorted { $0.key < $1.key }
        let request = IncrementalAlterConfigsRequest(resources: [
            .init(
                resourceType: 2, resourceName: "t",
                configs: changes.map { .init(name: $0.key, configOperation: 0, value: $0.value) })
        ])
        let response = try node.connect().call(request).responses[0]
        try #require(response.errorCode == 0, "\(response.errorMessage ?? "")")
    }

    func deleteRecords(before offset: Int64) throws {
        let request = DeleteRecordsRequest(
            topics: [.init(name: "t", partitions: [.init(partitionIndex: 0, offset: offset)])],
            timeoutMs: 1000)
        try #require(try node.connect().call(request).topics[0].partitions[0].errorCode == 0)
    }
}

extension TestStores {
    /// Expects that a topic's only objects are its catalog, that catalog's objects and one claim.
    func expectNoOrphans(_ topicID: KafkaUUID, sourceLocation: SourceLocation = #_sourceLocation)
        throws
    {
        let catalog = try #require(try catalog(topicID), sourceLocation: sourceLocation)
        let expected = catalog.referencedKeys.union([
            catalog.layout.claimKey(catalog.version.writer)
        ])
        let found = Set(objects.keys.filter { $0.contains("\(topicID)/") })
        #expect(found == expected, sourceLocation: sourceLocation)
    }
}

extension StoreRequest {
    /// The keys or the prefix that the request names.
    fileprivate var keys: [String] {
        switch self {
        case .put(let key, _), .get(let key, _), .download(let key, _, _, _): [key]
        case .list(let prefix), .listFolders(let prefix): [prefix]
        case .delete(let keys): keys
        }
    }

    /// Returns whether this is a write of an object whose key contains `text`.
    func writes(_ text: String) -> Bool {
        if case .put(let key, _) = self { key.contains(text) } else { false }
    }
}
