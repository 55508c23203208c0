import KafkaText
import SchemaLanguages
import Testing

@testable import Iceberg

@Suite struct ManifestTests {
    private struct Table {
        let metadata: TableMetadata
        let manifests: [ManifestFile]
        let entries: [ManifestEntry]

        init(_ engine: String) throws {
            let metadata = try Golden.metadata(engine)
            let list = try #require(metadata.currentSnapshot?.manifestList)
            manifests = try ManifestList.read(try Golden.file(engine, list))
            entries = try manifests.flatMap {
                try Manifest.read(try Golden.file(engine, $0.path), file: $0, table: metadata)
            }
            self.metadata = metadata
        }
    }

    @Test func readsSparksManifests() throws {
        let table = try Table("spark")
        let data = table.entries[0]
        let deletes = table.entries[1]
        #expect(table.entries.map(\.sequenceNumber) == [1, 2])
        #expect(table.entries.map(\.snapshotID) == table.metadata.snapshots.map(\.id))
        #expect(
            data.file.partition == [
                .integer(-1), .integer(3), .bytes(Array("éa".utf8)), .decimal(1420),
            ])
        let longest = IcebergLiteral.bytes(Array("éaaaaaaaaaaaaaaaaaaz".utf8))
        #expect(data.file.upperBounds[3] == longest.upperBound(as: .string))
        #expect(data.file.valueCounts[1] == 2 && data.file.splitOffsets == [4])
        #expect(deletes.file.content == .positionDeletes)
        #expect(deletes.file.lowerBounds[DataFile.deletePathID] == Array(data.file.path.utf8))
    }

    /// Three columns were promoted after the older manifest was written.
    @Test func readsPyicebergsPartitionsOfEveryType() throws {
        let values: [IcebergLiteral?] = [
            .integer(-7), .boolean(true), .real(1.5), .real(-2.5), .integer(-1),
            .integer(1_000_000),
            .integer(2_000_000), .bytes([0xc3, 0xa9]), .decimal(-129), .bytes([97, 98]),
        ]
        #expect(
            try Table("pyiceberg").entries.map(\.file.partition) == [
                values.map { _ in nil }, values,
            ])
    }

    @Test(arguments: ["pyiceberg", "spark"]) func rewritingLosesNothing(engine: String) throws {
        let table = try Table(engine)
        for (var entry, original) in zip(table.entries, table.manifests) {
            entry.status = .existing
            entry.file.keyMetadata = [1]
            entry.file.equalityIDs = []
            entry.file.referencedDataFile = "a"
            let (bytes, file) = try Manifest.write(
                [entry], path: "m", snapshotID: 9, table: table.metadata)
            let list = try ManifestList.read(
                try ManifestList.write(
                    [file, original], snapshotID: 9, parentID: nil, sequenceNumber: 5))
            #expect(try Manifest.read(bytes, file: list[0], table: table.metadata) == [entry])
            #expect(
                list[0].sequenceNumber == 5 && list[0].minSequenceNumber == entry.sequenceNumber)
            #expect(list[0].existingRows == original.addedRows && list[1] == original)
            #expect(engine != "spark" || list[0].partitions == original.partitions)
        }
    }

    @Test func newEntriesInheritAndInvalidOnesFail() throws {
        let table = try Table("spark")
        func write(_ entries: ManifestEntry...) throws -> (bytes: [UInt8], file: ManifestFile) {
            try Manifest.write(entries, path: "m", snapshotID: .max, table: table.metadata)
        }
        var entry = ManifestEntry(status: .added, snapshotID: nil, file: table.entries[0].file)
        let (bytes, new) = try write(entry)
        var file = try ManifestList.read(
            try ManifestList.write([new], snapshotID: .max, parentID: 1, sequenceNumber: 5))[0]
        let read = try Manifest.read(bytes, file: file, table: table.metadata, statistics: false)[0]
        #expect([read.snapshotID, read.sequenceNumber, read.fileSequenceNumber] == [.max, 5, 5])
        #expect(file.minSequenceNumber == 5 && read.file.lowerBounds == [:])
        file.addedFiles = 2
        #expect(throws: DataError.self) {
            try Manifest.read(bytes, file: file, table: table.metadata)
        }
        #expect(throws: DataError.self) {
            try ManifestList.write([new], snapshotID: 1, parentID: nil, sequenceNumber: 5)
        }
        #expect(throws: DataError.self) { try write(entry, table.entries[1]) }
        entry.status = .existing
        #expect(throws: DataError.self) { try write(entry) }
        entry.status = .added
        entry.file.partition[0] = .integer(.max)
        #expect(throws: DataError.self) { try write(entry) }
    }

    @Test func decodingHasLimits() throws {
        func count(_ schema: String, _ content: [UInt8], _ count: Int = 1) -> Int? {
            let marker = [UInt8](repeating: 7, count: 16)
            let block = (try? AvroFile.Codec.snappy.compress(content)) ?? []
            let file =
                AvroFile.header(schema: schema, codec: .snappy, marker: marker)
                + AvroFile.block(block, count: count, marker: marker)
            return try? RecordDecoder.records(in: file, byteLimit: 1 << 20) { try $0.skip($1) }
                .count
        }
        for excess in [0, 1] {
            let records = IcebergLimits.manifestEntries + excess
            let size = 1 << 20 + excess
            #expect(
                (count("boolean", Array(repeating: 0, count: records), records) == nil)
                    == (excess > 0))
            let fixed = #"{"type":"fixed","name":"f","size":\#(size)}"#
            #expect((count(fixed, Array(repeating: 0, count: size)) == nil) == (excess > 0))
        }
        #expect(
            count(#"{"type":"array","items":"null"}"#, [0xfe, 0xff, 0xff, 0xff, 0x7f, 0]) == nil)
        #expect(
            count(#"{"type":"record","name":"r","fields":[{"name":"a","type":["null","r"]}]}"#, [0])
                == nil)
    }
}
