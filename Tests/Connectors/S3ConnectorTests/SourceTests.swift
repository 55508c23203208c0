import MartletConnect
import MartletObjectStore
import Testing

@testable import S3Connector

private func settings(_ more: [String: String] = [:]) throws -> S3SourceSettings {
    let needed = [
        "s3.bucket.name": "b", "format.class": "io.confluent.connect.s3.format.json.JsonFormat",
    ]
    return try S3SourceSettings(config: needed.merging(more) { $1 })
}

private func object(_ key: String) -> StoredObject { StoredObject(key: key, size: 1, tag: "") }

@Suite struct SourceFileTests {
    private func files(_ keys: [String], _ more: [String: String] = [:]) throws -> [SourceFile] {
        try SourceFiles(settings(more), fileExtension: ".json").files(keys.map(object))
    }

    @Test func derivesTopicAndPartitionFromFileName() throws {
        let files = try files([
            "topics/a/partition=3/a+3+0000000007.json",
            "topics/b+c/year=2024/b+c+12+0000000000.json.gz",
            "topics/a/partition=3/notes.txt", "topics/a+0+1.json",
            "topics/a/partition=3/a+3+7.keys.json", "topics/a/partition=3/a+3+7.headers.json.gz",
        ])
        #expect(files.map(\.topic) == ["a", "b+c"] && files.map(\.partition) == [3, 12])
        #expect(files[0].sourcePartition == ["folder": "topics/a/partition=3/"])
        #expect(
            files[1].sourcePartition
                == ["folder": "topics/b+c/year=2024/", "partition": .int64(12)])
    }

    @Test func genericModeMatchesFilesByPattern() throws {
        let generic = ["mode": "generic", "topic.regex.list": "x:in/.*\\.json,y:.*"]
        let found = try files(["in/1.json", "in/2.txt"], generic)
        #expect(found.map(\.topic) == ["x", "y"] && found.allSatisfy { $0.partition == nil })
        for wrong in ["", "x", "x:("] {
            #expect(throws: SettingError.self) {
                try files([], ["mode": "GENERIC", "topic.regex.list": wrong])
            }
        }
    }

    @Test func skipsFilesModifiedBeforeTheStartingTimestamp() throws {
        let files = try SourceFiles(
            settings(["file.discovery.starting.timestamp": "10"]), fileExtension: ".json")
        let objects = [Int64(9), 10].map { (time: Int64) in
            StoredObject(key: "topics/a/b/a+0+\(time).json", size: 1, tag: "", modified: time)
        }
        #expect(try files.files(objects).map(\.object.modified) == [10])
    }

    @Test func assignsEachFileToOneTask() throws {
        let keys = (0..<50).map { "topics/a/partition=\($0)/a+\($0)+0.json" }
        let shares = try S3SourceSettings.shares(3).map { try files(keys, $0).map(\.object.key) }
        #expect(shares.allSatisfy { !$0.isEmpty } && shares.joined().sorted() == keys.sorted())
    }

    @Test func tracksFilePositions() throws {
        // As Confluent's connector stores them.
        let offset: ConnectMap = ["lastFileRead": "f/b", "fileOffset": "3", "eof": "false"]
        let position = try #require(FilePosition(offset))
        #expect(position.offset == offset)
        #expect(["f/a", "f/b", "f/c"].map(position.done) == [nil, 3, 0])
        #expect(FilePosition(file: "f/b", count: 3, isComplete: true).done(of: "f/b") == nil)
        #expect(S3Source.check(offset: offset, of: ["folder": "f/"]) == nil)
        #expect(S3Source.check(offset: ["fileOffset": "3"], of: ["folder": "f/"]) != nil)
        #expect(S3Source.check(offset: nil, of: ["table": "t"]) != nil)
    }
}

@Suite struct FileParserTests {
    /// Parses a file in chunks of `partSize` bytes and returns its records.
    private func read(
        _ bytes: [UInt8], _ parser: any FileParser, partSize: Int
    ) throws -> [SchemaAndValue] {
        var parser = parser
        var records: [SchemaAndValue] = []
        for start in stride(from: 0, to: bytes.count, by: partSize) {
            let end = min(start + partSize, bytes.count)
            records += try parser.records(in: Array(bytes[start..<end]), isLast: end == bytes.count)
        }
        return records
    }

    @Test(arguments: [1, 3, 1000]) func parsesLines(_ partSize: Int) throws {
        let parser = try SourceFormat(settings()).parser(for: "a.json")
        let records = try read(Array("{\"n\":1}\n\n[2]\r\n3".utf8), parser, partSize: partSize)
        #expect(records.map(\.value) == [.map(["n": .int64(1)]), .array([.int64(2)]), .int64(3)])
        #expect(throws: DataError.self) { try read(Array("1\n{".utf8), parser, partSize: partSize) }
        let bytes = LineParser(separator: Array("||".utf8), json: nil)
        let found = try read(Array("a|b||c||||".utf8), bytes, partSize: partSize)
        #expect(found.map { $0.value.bytes } == [Array("a|b".utf8), Array("c".utf8), []])
    }

    private static let schema = ConnectSchema.struct(
        name: "shop.Order",
        [
            "id": .int64, "day": .date, "tags": .optional(.array(.string)),
            "price": .decimal(scale: 2),
        ])

    /// The sink's output is read back with its schema.
    @Test(arguments: ["null", "deflate"]) func readsAvroWrittenBySink(_ codec: String) throws {
        let sink = try S3Settings(config: [
            "s3.bucket.name": "b", "flush.size": "3", "format.class": "AvroFormat",
            "avro.codec": codec,
        ])
        var format = try FileFormat(sink)
        var file: [UInt8] = []
        var body: (any FileBody)?
        var values: [ConnectValue] = []
        for number in 0..<3 {
            let value = ConnectStruct(
                Self.schema,
                [
                    .int64(Int64(number) - 1), .date(days: 5),
                    number == 0 ? .null : .array(["a", "b"]),
                    .decimal(ConnectDecimal(150, scale: 2)),
                ])
            values.append(.struct(value))
            let record = ConnectRecord(topic: "t", value: .init(Self.schema, .struct(value)))
            if body == nil {
                let start = try format.start(record, key: "k")
                body = start.body
                file = start.header
            }
            file += try body?.append(try format.content(record)) ?? []
        }
        file += try body?.end() ?? []
        for partSize in [1, 50, 10_000] {
            let records = try read(file, AvroParser(), partSize: partSize)
            #expect(records.map { $0.value.struct?.values } == values.map { $0.struct?.values })
            #expect(records.first?.schema?.name == "shop.Order")
            #expect(records.first?.schema?.field("price")?.schema.logicalType == .decimal)
        }
        #expect(throws: (any Error).self) { try read(file.dropLast(3), AvroParser(), partSize: 50) }
    }

    @Test func rejectsCorruptAvro() {
        for text in ["", "{}", "Obj"] {
            var parser = AvroParser()
            #expect(throws: DataError.self) {
                try parser.records(in: Array(text.utf8), isLast: true)
            }
        }
    }

    @Test func parsesObjectListing() {
        let response = XMLContent(
            Array(
                """
                <ListBucketResult><Contents><Key>a &amp; b</Key><ETag>&quot;x&quot;</ETag>\
                <Size>7</Size></Contents><Contents><Key>folder/</Key><ETag>y</ETag><Size>0</Size>\
                </Contents><NextContinuationToken>n</NextContinuationToken></ListBucketResult>
                """.utf8))
        let objects = response.elements("Contents").compactMap { StoredObject($0) }
        #expect(objects.count == 1 && objects.first?.key == "a & b")
        #expect(objects.first?.size == 7 && objects.first?.tag == "\"x\"")
    }
}
