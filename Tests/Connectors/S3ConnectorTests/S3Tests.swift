import MartletConnect
import Testing

@testable import S3Connector

private func settings(_ more: [String: String] = [:]) throws -> S3Settings {
    let needed = [
        "s3.bucket.name": "b", "flush.size": "3",
        "format.class": "io.confluent.connect.s3.format.json.JsonFormat",
    ]
    return try S3Settings(config: needed.merging(more) { $1 })
}

private func record(
    _ value: ConnectMap = ["n": .int64(1)], offset: Int64 = 42, time: Int64 = 0
) -> SinkRecord {
    let record = ConnectRecord(
        topic: "orders", partition: 2, value: SchemaAndValue(nil, .map(value)), timestamp: time,
        offset: offset)
    return SinkRecord(record, partition: 2, offset: offset, timestampType: nil)
}

/// 2024-02-29 23:30 UTC.
private let leapNight: Int64 = 1_709_249_400_000

@Suite struct PartitionerTests {
    private func directory(
        _ more: [String: String], _ record: SinkRecord = record(), time: Int64 = leapNight
    ) throws -> String {
        var partitioner = try DirectoryPartitioner(settings(more))
        return try partitioner.directory(record, time: time)
    }

    @Test func partitionsByPartitionFieldOrTime() throws {
        let package = "io.confluent.connect.storage.partitioner."
        #expect(try directory([:]) == "partition=2")
        let fields = ["partitioner.class": "\(package)FieldPartitioner"]
        let nested = record(["a": .map(["b": "x"]), "n": .int64(7)])
        #expect(
            try directory(fields.merging(["partition.field.name": "n,a.b"]) { $1 }, nested)
                == "n=7/a.b=x")
        #expect(
            try directory(["partitioner.class": "\(package)HourlyPartitioner"])
                == "year=2024/month=02/day=29/hour=23")
        #expect(
            try directory([
                "partitioner.class": "DailyPartitioner", "timezone": "Europe/Paris",
            ]) == "year=2024/month=03/day=01")
        #expect(
            try directory([
                "partitioner.class": "TimeBasedPartitioner", "timezone": "-01:30",
                "partition.duration.ms": "900000", "path.format": "'at'=YYYY-MM-dd/HH'h'mm/",
            ]) == "at=2024-02-29/22h00")
    }

    @Test func nullFieldsHaveTheirOwnDirectory() throws {
        let address = ConnectSchema.optional(.struct(["city": .string]))
        let schema = ConnectSchema.struct(["country": .optionalString, "address": address])
        let value = SchemaAndValue(schema, .struct(ConnectStruct(schema, [.null, .null])))
        let nulls = SinkRecord(
            ConnectRecord(topic: "t", value: value), partition: 0, offset: 0, timestampType: nil)
        func directory(_ fields: String, _ record: SinkRecord) throws -> String {
            try self.directory(
                ["partitioner.class": "FieldPartitioner", "partition.field.name": fields], record)
        }
        #expect(try directory("country,address.city", nulls) == "country=null/address.city=null")
        #expect(try directory("a,a.b", record(["a": .null])) == "a=null/a.b=null")
        for missing in ["town", "address.town"] {
            #expect(throws: DataError.self) { try directory(missing, nulls) }
        }
    }

    @Test func usesTheDelimiterAndTheSchemaAffix() throws {
        let affix = "s3.schema.partition.affix.type"
        #expect(try directory([affix: "PREFIX"]) == "schema_name=null/partition=2")
        #expect(
            try directory([
                "partitioner.class": "HourlyPartitioner", "directory.delim": "_", affix: "SUFFIX",
            ]) == "year=2024_month=02_day=29_hour=23_schema_name=null")
    }

    @Test(arguments: [
        ["partitioner.class": "MyPartitioner"], ["partitioner.class": "FieldPartitioner"],
        ["partitioner.class": "TimeBasedPartitioner"], ["timezone": "Mars/Olympus"],
        [
            "partitioner.class": "TimeBasedPartitioner", "partition.duration.ms": "1",
            "path.format": "year=YYYY",
        ],
    ])
    func rejectsInvalidSettings(_ config: [String: String]) throws {
        #expect(throws: SettingError.self) { try DirectoryPartitioner(settings(config)) }
    }

    @Test func extractsRecordTimestamps() throws {
        #expect(RecordTimes.time("2024-02-29T23:30:00Z") == leapNight)
        #expect(RecordTimes.time("2024-03-01T00:30+01:00") == leapNight)
        #expect(RecordTimes.time("2024-02-29T23:30:00.25") == leapNight + 250)
        #expect(RecordTimes.time("2024-02-30") != nil && RecordTimes.time("yesterday") == nil)
        let times = RecordTimes(source: .field, field: "at")
        #expect(try times.time(record(["at": .int64(5)]).record, now: 9) == 5)
        #expect(try times.time(record(["at": "1700000000000"]).record, now: 9) == 1_700_000_000_000)
        #expect(throws: DataError.self) { try times.time(record(["at": .null]).record, now: 9) }
        #expect(throws: DataError.self) { try times.time(record().record, now: 9) }
    }

    @Test func derivesFileNameFromFirstRecord() throws {
        let key = try settings().objectKey(
            record(), directory: "orders/partition=2", fileExtension: ".json")
        #expect(key == "topics/orders/partition=2/orders+2+0000000042.json")
    }
}

@Suite struct RotationTests {
    private func rotation(_ more: [String: String]) throws -> Rotation {
        Rotation(try FilePlan(settings(more)).rules)
    }

    private func entry(
        _ offset: Int64, _ time: Int64 = 0, directory: String = "f", schema: ConnectSchema? = nil
    ) -> Rotation.Entry {
        Rotation.Entry(offset: offset, directory: directory, time: time, schema: schema)
    }

    @Test func rotatesOnRecordCountAndSchemaChange() throws {
        var rotation = try rotation([:])
        rotation.add(entry(5, schema: .string), now: 0)
        #expect(rotation.first == 5 && !rotation.isFull)
        #expect(!rotation.ends(before: entry(6, schema: .string), now: 0))
        #expect(rotation.ends(before: entry(6, schema: .int64), now: 0))
        #expect(!rotation.ends(before: entry(6, directory: "g", schema: .int64), now: 0))
        rotation.add(entry(6), now: 0)
        rotation.add(entry(7), now: 0)
        #expect(rotation.isFull)
        rotation.reset()
        #expect(rotation.first == nil && !rotation.isFull)
    }

    /// Late records open their own files but cause no rotation, which would create thousands of
    /// files.
    @Test func rotatesOnRecordTime() throws {
        var rotation = try rotation([
            "rotate.interval.ms": "100", "timestamp.extractor": "Record",
            "partitioner.class": "HourlyPartitioner",
        ])
        rotation.add(entry(0, 1000, directory: "10"), now: 0)
        #expect(!rotation.ends(before: entry(1, 1099, directory: "10"), now: 9999))
        #expect(rotation.ends(before: entry(1, 1100, directory: "10"), now: 0))
        #expect(rotation.ends(before: entry(1, 1001, directory: "11"), now: 0))
        #expect(!rotation.ends(before: entry(1, 999, directory: "9"), now: 0))
        rotation.add(entry(1, 999, directory: "9"), now: 0)
        #expect(!rotation.ends(before: entry(2, 1001, directory: "10"), now: 0))
        #expect(!rotation.isDue(9999))
    }

    @Test func limitsTheNumberOfOpenDirectories() throws {
        var rotation = try rotation(["partitioner.max.open.files": "2"])
        rotation.add(entry(0, directory: "a"), now: 0)
        #expect(!rotation.ends(before: entry(1, directory: "b"), now: 0))
        rotation.add(entry(1, directory: "b"), now: 0)
        #expect(!rotation.ends(before: entry(2, directory: "a"), now: 0))
        #expect(rotation.ends(before: entry(2, directory: "c"), now: 0))
    }

    @Test func aLaterDirectoryNeedNotRotate() throws {
        var rotation = try rotation([
            "rotate.interval.ms": "100", "timestamp.extractor": "Record",
            "partitioner.class": "HourlyPartitioner", "rotate.file.on.partition.change": "false",
        ])
        rotation.add(entry(0, 1000, directory: "10"), now: 0)
        #expect(!rotation.ends(before: entry(1, 1001, directory: "11"), now: 0))
        #expect(!rotation.ends(before: entry(1, .min, directory: "10"), now: 0))
    }

    @Test func scheduledRotationAlignsToLocalMidnight() throws {
        let hours = 3_600_000
        var rotation = try rotation([
            "rotate.schedule.interval.ms": "\(5 * hours)", "timezone": "+01:00",
        ])
        // It is 21:00 in the zone. After 20:00, the next rotation is at midnight, not at 1:00.
        let now = Int64(20 * hours)
        rotation.add(entry(0), now: now)
        #expect(!rotation.isDue(now + Int64(3 * hours) - 1))
        #expect(rotation.isDue(now + Int64(3 * hours)))
    }
}

/// A file body that emits each record immediately.
private struct Lines: FileBody {
    var pendingSize: Int { 0 }
    mutating func append(_ record: RecordContent) -> [UInt8] { record.bytes ?? [] }
    mutating func releaseMemory() -> [UInt8] { [] }
    mutating func end() -> [UInt8] { [3] }
}

extension RecordContent {
    fileprivate var bytes: [UInt8]? { if case .bytes(let bytes) = self { bytes } else { nil } }
}

@Suite struct ContentTests {
    @Test func serializesEachFormat() throws {
        var json = try FileFormat(settings())
        #expect(try json.content(record().record).bytes == Array("{\"n\":1}\n".utf8))
        #expect(json.fileExtension == ".json")
        var bytes = try FileFormat(
            settings([
                "format.class": "ByteArrayFormat", "format.bytearray.separator": "\\t|",
                "s3.compression.type": "gzip",
            ]))
        let value = ConnectRecord(topic: "t", value: SchemaAndValue(.bytes, .bytes([1, 2])))
        #expect(try bytes.content(value).bytes == [1, 2, 9, 124])
        #expect(bytes.fileExtension == ".bin.gz")
        #expect(throws: DataError.self) { try bytes.content(record().record) }
        #expect(throws: SettingError.self) {
            try FileFormat(settings(["format.class": "io.confluent.connect.s3.format.OrcFormat"]))
        }
    }

    @Test func preservesContentSpilledToDisk() throws {
        let file = try OverflowFile()
        let one = PendingObject(key: "a", Lines())
        let other = PendingObject(key: "b", Lines())
        for round in 0..<3 {
            try one.append(.bytes([1, UInt8(round)]))
            try other.append(.bytes([2, UInt8(round)]))
            try one.move(to: file)
            if round == 1 { try other.move(to: file) }
        }
        #expect(one.bytesInMemory == 0 && one.size == 6)
        #expect(try one.ready(file) == [1, 0, 1, 1, 1, 2])
        #expect(try other.ready(file) == [2, 0, 2, 1, 2, 2])
        one.drop(file)
        #expect(one.size == 0)
        // A file's trailer is written only once, even if `finish` is retried.
        try one.finish()
        try one.finish()
        #expect(try one.ready(file) == [3])
        #expect(try other.ready(file) == [2, 0, 2, 1, 2, 2])
    }
}
