import Foundation
import KafkaRecords
import KafkaText
import Testing

@testable import Iceberg

/// Tables that pyiceberg 0.12 and Spark 3.5 with Iceberg 1.10 wrote.
///
/// pyiceberg's `commits.json` has the requests that led to its metadata. Spark's has later commits,
/// and `result.json` is the metadata that Iceberg's Java library computed from them.
enum Golden {
    static func file(_ engine: String, _ location: String) throws -> [UInt8] {
        let name = URL(filePath: location).lastPathComponent
        let directory = URL(filePath: #filePath).deletingLastPathComponent()
        return [UInt8](try Data(contentsOf: directory.appending(path: "Golden/\(engine)/\(name)")))
    }

    static func metadata(_ engine: String, _ name: String = "metadata.json") throws -> TableMetadata
    {
        try TableMetadata(parsing: try file(engine, name))
    }
}

@Suite struct MetadataTests {
    private let base: TableMetadata

    init() throws { base = try Golden.metadata("spark") }

    private func apply(
        _ updates: [TableUpdate], if requirements: [TableRequirement] = [], now: Int64 = 0
    )
        throws(CatalogError) -> TableMetadata
    {
        let commit = TableCommit(requirements: requirements, updates: updates)
        return try TableMetadata.applying(commit, to: base, at: "base", now: now)
    }

    @Test func everyMemberIsPreserved() throws {
        let original = String(decoding: try Golden.file("spark", "result.json"), as: UTF8.self)
        let json = try JSONValue(
            parsing: original.replacing(#""last-column-id""#, with: #""x":[1.50],"last-column-id""#)
                .replacing(#""manifest-list""#, with: #""y":{},"manifest-list""#)
                .replacing(#""doc""#, with: #""z":1,"doc""#))
        let gzip = try Compression.compress(json.bytes.span.bytes, as: .gzip)
        let table = try TableMetadata(parsing: gzip)
        #expect(try JSONValue(parsing: table.bytes) == json)
        #expect(table.ancestors(of: .max).map(\.sequenceNumber) == [4, 3, 2])
        let response = LoadTableResponse(
            metadata: table, metadataLocation: "a",
            credentials: [.init(prefix: "s3", config: ["k": "v"])])
        #expect(try LoadTableResponse(parsing: response.bytes) == response)
        #expect(throws: TableMetadata.unsupported(version: 3)) {
            try TableMetadata(json: JSONValue.members(["format-version": .integer(3)]))
        }
    }

    @Test(arguments: ["pyiceberg", "spark"]) func commitsHaveTheResultOfOtherEngines(engine: String)
        throws
    {
        let expected = try Golden.metadata(
            engine, engine == "spark" ? "result.json" : "metadata.json")
        let commits = try #require(
            try JSONValue(parsing: try Golden.file(engine, "commits.json")).array)
        var table = engine == "spark" ? base : nil
        for (index, json) in commits.enumerated() {
            let commit = try TableCommit(json: json)
            #expect(try TableCommit(parsing: commit.bytes) == commit)
            let file = "/tmp/warehouse/\(engine == "spark" ? "" : "pyiceberg/")\(index).json"
            table = try TableMetadata.applying(commit, to: table, at: file, now: 0)
        }
        var result = try #require(table)
        #expect(result.metadataLog.map(\.file) == expected.metadataLog.map(\.file))
        result.metadataLog = expected.metadataLog
        result.lastUpdated = expected.lastUpdated
        if engine == "pyiceberg" {
            // Unlike Java, pyiceberg forgets an expired parent, and always has the unsorted order.
            result.snapshots[0].parentID = nil
            result.sortOrders =
                expected.sortOrders.filter { $0["fields"] == [] } + result.sortOrders
        }
        #expect(
            try JSONValue(parsing: result.bytes).sorted == JSONValue(parsing: expected.bytes).sorted
        )
    }

    @Test func creationAssignsFreshIDs() throws {
        let shifted = base.schema.fields.map {
            IcebergField(id: $0.id + 50, name: $0.name, type: $0.type)
        }
        let schema = IcebergSchema(id: 7, fields: shifted)
        var spec = base.spec
        for index in spec.fields.indices { spec.fields[index].sourceID += 50 }
        var request = CreateTableRequest(
            name: "t", schema: schema, spec: spec,
            properties: ["format-version": "2"],
            sortOrder: try JSONValue(
                parsing: base.sortOrders[1].description.replacing(
                    #"source-id":1"#, with: #"source-id":51"#)))
        #expect(try CreateTableRequest(parsing: request.bytes) == request)
        let table = try TableMetadata(creating: request, location: "/t/", uuid: base.uuid, now: 5)
        #expect(table.schema == base.schema && table.spec == base.spec && table.location == "/t")
        #expect(table.sortOrders == [base.sortOrders[1]] && table.defaultSortOrderID == 1)
        #expect(try TableMetadata(parsing: table.bytes) == table && table.properties == [:])
        request.properties["format-version"] = "1"
        #expect(throws: CatalogError.self) {
            try TableMetadata(creating: request, location: "/t", uuid: base.uuid, now: 5)
        }
    }

    @Test func staleCommitsConflictAndInvalidOnesAreRejected() throws {
        let first = base.snapshots[0].id
        let head = base.snapshots[1]
        let holding: [TableRequirement] = [
            .uuid(base.uuid.uppercased()), .ref("main", snapshotID: head.id),
            .ref("x", snapshotID: nil),
            .lastColumnID(10), .currentSchemaID(0), .lastPartitionID(1003), .defaultSpecID(0),
            .defaultSortOrderID(1),
        ]
        #expect(try apply([.addSchema(base.schema), .setCurrentSchema(-1)], if: holding) == base)
        #expect(try [TableRequirement](json: holding.json) == holding)
        let failing: [TableRequirement] = [
            .create, .uuid("a"), .ref("main", snapshotID: nil), .ref("main", snapshotID: first),
            .lastColumnID(9), .currentSchemaID(1), .lastPartitionID(0), .defaultSpecID(1),
            .defaultSortOrderID(0),
        ]
        var stale = head
        stale.id = 7
        let conflicts: [[TableUpdate]] = [[.addSnapshot(stale)], [.removeSnapshots([first])]]
        let invalid: [[TableUpdate]] = [
            [.addSnapshot(head)], [.upgradeFormatVersion(3)], [.setCurrentSchema(-1)],
            [.setDefaultSpec(4)],
            [.removeSchemas([0])], [.removeSpecs([0])], [.setRef("b", SnapshotRef(snapshotID: 7))],
            [.setRef("main", SnapshotRef(snapshotID: first, isTag: true))], [.setStatistics([:])],
            [.assignUUID(String(repeating: "0", count: 32))], [.setLocation("")],
            [.addSchema(IcebergSchema(fields: [base.schema.fields[0]])), .setCurrentSchema(-1)],
            [.setProperties(["write.metadata.previous-versions-max": "many"])],
        ]
        func kind(_ updates: [TableUpdate], _ requirements: [TableRequirement] = []) -> CatalogError
            .Kind?
        {
            #expect(throws: CatalogError.self) { try apply(updates, if: requirements) }?.kind
        }
        for requirement in failing { #expect(kind([], [requirement]) == .conflict) }
        for updates in conflicts { #expect(kind(updates) == .conflict) }
        for updates in invalid { #expect(kind(updates) == .rejected) }
    }

    @Test func logsHaveNoGapsAndNeverGoBackInTime() throws {
        let first = base.snapshots[0]
        let head = base.snapshots[1]
        let updates: [TableUpdate] = [
            .setRef("main", SnapshotRef(snapshotID: first.id)), .removeSnapshots([head.id]),
        ]
        let table = try apply(updates, now: 0)
        #expect(
            table.snapshotLog == [SnapshotLogEntry(snapshotID: first.id, timestamp: head.timestamp)]
        )
        #expect(table.lastUpdated == base.lastUpdated && table.metadataLog.last?.file == "base")
    }

    @Test(arguments: [0, 1]) func documentsHaveLimits(excess: Int) {
        func padded(_ bytes: [UInt8], to size: Int) -> [UInt8] {
            bytes + [UInt8](repeating: 0x20, count: size + excess - bytes.count)
        }
        let commit = padded(
            TableCommit(requirements: [], updates: []).bytes, to: IcebergLimits.requestBytes)
        #expect(((try? TableCommit(parsing: commit)) == nil) == (excess > 0))
        let metadata = padded(base.bytes, to: IcebergLimits.metadataBytes)
        #expect(((try? TableMetadata(parsing: metadata)) == nil) == (excess > 0))
    }
}
