import Foundation
import Iceberg
import IcebergOperations
import KafkaConfig
import KafkaRecords
import KafkaText
import KafkaWire
import StoreBackends
import Synchronization
import Testing
import Warehouse

@testable import TableCatalog

/// The catalog's topic in memory.
private final class MemoryLog: CatalogLog {
    let state = Mutex(CatalogState())
    /// Runs before the next write, as another process would, or makes it fail.
    let interference = Mutex<(@Sendable () throws(CatalogError) -> Void)?>(nil)

    func clusterID() -> String { "cluster" }
    func read() -> CatalogState { state.withLock { $0 } }
    func close() {}

    func write(_ change: @escaping Change) throws(CatalogError) {
        try interference.withLock { $0.take() }?()
        let (records, outcomes) = CatalogTopicWriter.decide([change], read())
        state.withLock { state in
            for record in records { state.replay(key: record.key, value: record.value) }
        }
        try outcomes[0].get()
    }
}

private struct Administrator: CatalogUser {
    func mayAlterCluster() -> Bool { true }
    func readable(of topics: [String]) -> UTF8Set { UTF8Set(topics) }
}

@Suite final class CatalogTests {
    private let root = NSTemporaryDirectory() + "/catalog-\(UUID())"
    private let log = MemoryLog()
    private let name = TableIdentifier(namespace: ["n"], name: "t")
    private let request = CreateTableRequest(
        name: "t", schema: IcebergSchema(fields: [IcebergField(id: 1, name: "n", type: .long)]),
        properties: [
            "write.metadata.delete-after-commit.enabled": "true",
            "write.metadata.previous-versions-max": "2",
        ])

    deinit { try? FileManager.default.removeItem(atPath: root) }

    private func catalog(in suffix: String = "") throws -> BuiltInCatalog {
        let settings = try WarehouseSettings(
            root + suffix, s3: S3Settings([:]), workingDirectory: "/")
        return BuiltInCatalog(log, TableStorage(settings) { _ in }) { Issue.record("\($0)") }
    }

    private func kind(_ body: () throws -> Any) -> CatalogError.Kind? {
        do { _ = try body() } catch { return (error as? CatalogError)?.kind }
        return nil
    }

    private static func setting(_ key: String, if requirements: [TableRequirement] = [])
        -> TableCommit
    {
        TableCommit(requirements: requirements, updates: [.setProperties([key: "1"])])
    }

    @Test func aCommitThatLosesARaceIsJudgedAgain() throws {
        let catalog = try self.catalog()
        let other = try self.catalog()
        #expect(
            kind { try catalog.load(name) } == .notFound
                && !FileManager.default.fileExists(atPath: root))
        let table = try catalog.create(request, in: ["n"])
        func race(_ commit: TableCommit) {
            log.interference.withLock {
                $0 = { [name] () throws(CatalogError) in _ = try other.commit(commit, to: name) }
            }
        }
        func fileCount() throws -> Int {
            try table.files.list(prefix: table.metadata.location + "/").count
        }
        race(Self.setting("a"))
        let merged = try catalog.commit(Self.setting("b"), to: name).metadata.properties
        #expect(try merged["a"] == "1" && merged["b"] == "1" && fileCount() == 3)
        let wider = IcebergSchema(
            fields: request.schema.fields + [IcebergField(id: 2, name: "m", type: .int)])
        race(TableCommit(requirements: [], updates: [.addSchema(wider), .setCurrentSchema(-1)]))
        #expect(
            kind { try catalog.commit(Self.setting("c", if: [.currentSchemaID(0)]), to: name) }
                == .conflict)
        #expect(try catalog.load(name).metadata.properties["c"] == nil && fileCount() == 3)
        // The pointer may still arrive, so its file stays.
        log.interference.withLock {
            $0 = { () throws(CatalogError) in throw CatalogError(.unknownOutcome, "") }
        }
        #expect(
            try kind { try catalog.commit(Self.setting("d"), to: name) } == .unknownOutcome
                && fileCount() == 4)
    }

    @Test func tablesNeverShareALocation() throws {
        let catalog = try catalog()
        let first = try catalog.create(request, in: ["n"])
        #expect(kind { try catalog.create(request, in: ["n"]) } == .alreadyExists)
        #expect(kind { try self.catalog(in: "/moved").load(name) } == .unavailable)
        func create(at location: String) -> CatalogError.Kind? {
            var request = request
            request.name = "u"
            request.location = location
            return kind { try catalog.create(request, in: ["n"]) }
        }
        let own = first.metadata.location
        for location in [
            own, own + "/data", root, root + "/n", root + "/../x", root + "/a*", "s3://b/t",
        ] {
            #expect(create(at: location) == .rejected, "\(location)")
        }
        for update in [
            TableUpdate.setLocation(root + "/x"), .setProperties(["write.data.path": root + "/x"]),
        ] {
            #expect(
                kind {
                    try catalog.commit(TableCommit(requirements: [], updates: [update]), to: name)
                } == .rejected)
        }
        let drop = try CatalogRoute("DELETE", "/v1/namespaces/n/tables/t")
        #expect(
            try CatalogCall(drop, query: [:], body: [], user: Administrator(), catalog).respond()
                .status == 204)
        #expect(create(at: own) == .rejected && create(at: root + "/own") == nil)
        #expect(try catalog.create(request, in: ["n"]).metadata.location != own)
        let restored = try catalog.register(
            first.metadataLocation, as: TableIdentifier(namespace: ["n"], name: "v"))
        #expect(restored.metadata == first.metadata)
    }

    @Test func anExistingPairOfNamesStillGetsItsErrorTables() throws {
        let catalog = try catalog()
        func create(_ namespace: String, _ name: String, topic: String) throws -> LoadedTable {
            var request = request
            request.name = name
            request.properties["martlet.offsets." + topic] = "{}"
            return try catalog.create(request, in: [namespace])
        }
        _ = try create("n", "T", topic: "T")
        #expect(kind { try create("n", "t", topic: "t") } == .rejected)
        let second = try create("n", "other", topic: "t")
        let other = TableIdentifier(namespace: ["n"], name: "other")
        try log.write { [name, metadata = second.metadata, file = second.metadataLocation] _ in
            [
                CatalogRecord(CatalogState.Table(name, metadata, at: file)),
                CatalogRecord(key: CatalogRecord.key(of: other), value: nil),
            ]
        }
        _ = try catalog.commit(Self.setting("a"), to: name)
        for name in ["T", "t"] { _ = try create("n_errors", name, topic: name) }
        #expect(kind { try create("N", "u", topic: "u") } == .rejected)
    }

    @Test(arguments: [1, 2])
    func aWriterDoesNotContinueAnOlderState(lostCommits: Int) throws {
        var request = request
        request.properties["martlet.offsets.t"] = "{}"
        var newest = try catalog().create(request, in: ["n"])
        let backup = log.read()
        for index in 0..<lostCommits {
            newest = try catalog().commit(Self.setting("k\(index)"), to: name)
        }
        log.state.withLock { $0 = backup }
        let restarted = try catalog()
        // One later file may be from a commit that has failed.
        #expect(kind { try restarted.load(name) } == (lostCommits == 1 ? nil : .unavailable))
        _ = try restarted.register(newest.metadataLocation, as: name, overwrites: true)
        #expect(try restarted.load(name).metadata == newest.metadata)
    }

    @Test func aLostTopicIsNotAnEmptyCatalog() throws {
        let catalog = try catalog()
        // A claim that was never stored has lost nothing.
        log.interference.withLock {
            $0 = { () throws(CatalogError) in throw CatalogError(.unavailable, "") }
        }
        #expect(kind { try catalog.create(request, in: ["n"]) } == .unavailable)
        let table = try catalog.create(request, in: ["n"])
        for _ in 0..<2 {
            log.state.withLock { $0 = CatalogState() }
            let note = root + "/.martlet/catalog/cluster"
            let error = #expect(throws: CatalogError.self) {
                try catalog.create(request, in: ["n"])
            }
            #expect(error?.description.contains("/.martlet/catalog/cluster") == true)
            try FileManager.default.removeItem(atPath: note)
            #expect(
                try catalog.register(table.metadataLocation, as: name).metadata == table.metadata)
        }
    }

    @Test func limitsNamesAndRecords() throws {
        let long = String(repeating: "n", count: BuiltInCatalog.maxNameBytes - 2)
        #expect(kind { try catalog().create(request, in: [long]) } == nil)
        #expect(kind { try catalog().create(request, in: [long + "n"]) } == .rejected)
        for (extra, expected) in [(0, nil), (1, CatalogError.Kind.rejected)] {
            let record = CatalogRecord(
                key: [UInt8](repeating: 0, count: CatalogRecord.maxBytes + extra), value: nil)
            #expect(kind { try log.write { _ in [record] } } == expected)
        }
    }

    @Test func readsAndWritesTheStoredFormat() throws {
        let file = URL(filePath: #filePath).deletingLastPathComponent().appending(
            path: "Golden/records-1.txt")
        let records = try String(contentsOf: file, encoding: .utf8).split(separator: "\n").map {
            line in
            let parts = line.split(separator: "\t").map { Array($0.utf8) }
            return CatalogRecord(key: parts[0], value: parts[1])
        }
        var state = CatalogState()
        for record in records { state.replay(key: record.key, value: record.value) }
        try state.check()
        let claim = try #require(state.claim)
        let table = try #require(state.tables.values.first)
        let written =
            [CatalogRecord(warehouse: claim.location, marker: claim.marker), CatalogRecord(table)]
            + state.namespaces.values.map { CatalogRecord($0) }
        #expect(written.count == records.count && written.allSatisfy(records.contains))
        #expect(table.identifier.description == "kafka.orders" && table.topics == ["orders"])
        for (key, value) in [
            (records[2].key, #"{"version":2}"#),
            (Array(#"{"type":"view"}"#.utf8), #"{"version":1}"#),
        ] {
            state.replay(key: key, value: Array(value.utf8))
            #expect(kind { try state.check() } == .unavailable)
            state.replay(key: key, value: nil)
            try state.check()
        }
    }

    @Test func appliesOnlyCommittedTransactions() throws {
        var replay = CatalogTopic.Replay()
        for (name, commits) in [("aborted", false), ("committed", true), ("open", nil)] {
            let record = CatalogRecord(CatalogState.Namespace(levels: [name]))
            var builder = RecordBatchBuilder(
                .init(
                    baseOffset: Offset(replay.position), producerID: ProducerID(7),
                    producerEpoch: 0, baseSequence: 0, isTransactional: true))
            builder.append(timestamp: 0, key: record.key, value: record.value)
            try replay.apply(try builder.finish())
            guard let commits else { continue }
            try replay.apply(
                try TransactionMarker(isCommit: commits, coordinatorEpoch: 0).batch(
                    producerID: ProducerID(7), producerEpoch: 0, timestamp: 0,
                    baseOffset: Offset(replay.position)))
        }
        #expect(replay.state.namespaces.values.map(\.levels) == [["committed"]])
        #expect(
            replay.markers.map(\.offset) == [1, 3]
                && replay.markers.map(\.isCommit) == [false, true])
    }

    @Test func rejectsSettingsByName() throws {
        func settings(_ line: String, warehouse: String = "tables") throws -> CatalogSettings {
            let entries = line.split(separator: " ").map {
                $0.split(separator: "=").map(String.init)
            }
            .map { PropertiesFile.Entry(key: TableConfigs.catalogPrefix + $0[0], value: $0[1]) }
            let store = [
                "martlet.remote.storage": "s3://b/tiers",
                "remote.log.storage.system.enable": "true",
            ]
            let config = try BrokerConfig(
                file: nil, overrides: entries + store.map { .init(key: $0, value: $1) })
            return try CatalogSettings(
                NodeWarehouse(config, warehouse: warehouse, workingDirectory: "/srv"))
        }
        for line in [
            "type=hive", "catalog-impl=a.GlueCatalog", "s3.sse.type=custom", "s3.sse.key=k",
            "s3.sse.md5=hush",
            "s3.acl=private", "s3.access-key-id=a", "s3.endpoint=ftp://a",
            "client.assume-role.arn=a", "token=hush",
            "uri=http://me:hush@a", "header.Host=hush uri=http://a",
            "rest.auth.type=google uri=http://a",
        ] {
            let error = #expect(throws: ConfigError.self) { try settings(line) }?.description ?? ""
            #expect(
                error.contains(TableConfigs.catalogPrefix + line.prefix { $0 != "=" }),
                "\(line): \(error)")
            #expect(!error.contains("hush"))
        }
        for warehouse in [
            "data", "data/tables", "x/../data/t", "/srv", "/", "a#b", "gs://b", "s3://b",
            "s3://b/tiers/t",
        ] {
            let error = #expect(throws: ConfigError.self) { try settings("", warehouse: warehouse) }
            #expect(error?.description.contains("martlet.table.warehouse") == true, "\(warehouse)")
        }
        let valid = try settings(
            "s3.sse.type=kms s3.sse.key=k cache-enabled=false typo=1", warehouse: "s3://b/tiers2/")
        #expect(valid.location == "s3://b/tiers2" && valid.warnings.count == 1)
        #expect(try settings("", warehouse: "data-tables").location == "file:///srv/data-tables")
    }
}
