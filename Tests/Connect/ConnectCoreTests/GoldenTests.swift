import ConnectCore
import KafkaText
import Testing

/// Tests that the output matches that of Connect's Java classes byte for byte.
@Suite struct GoldenTests {
    /// The outputs of a case, or `!` for an error.
    private func outputs(_ body: () throws -> [String]) -> [String] {
        do { return try body() } catch { return ["!"] }
    }

    @Test func `JSON is read and written as in Java`() throws {
        let lines = try GoldenFile.lines("json.tsv", inputs: 2)
        #expect(lines.count > 100)
        for line in lines {
            let outputs = outputs {
                let config = try GoldenFile.config(line[0])
                var converter = try GoldenFile.plugin(ConnectPlugins.converters["JsonConverter"])
                    .make(config)
                let data = try converter.toConnect(topic: "t", Array(line[1].utf8))
                let bytes = try converter.fromConnect(topic: "t", data)
                return [bytes.map { String(decoding: $0, as: UTF8.self) } ?? "-"]
            }
            #expect(outputs == Array(line[2...]), "\(line[0]) \(line[1])")
        }
    }

    private func bytes(_ hex: String) -> [UInt8] { Hex.decode(hex.utf8) ?? [] }

    /// Runs `body`, resolving a schema lookup like a registry that assigns id 1 to every schema.
    private func convert<Value>(
        _ converter: inout any Converter, _ text: inout String, versions: [String: Int32] = [:],
        _ body: (inout any Converter) throws -> Value
    ) throws -> Value {
        do { return try body(&converter) } catch {
            guard let lookup = converter.takeLookup() else { throw error }
            if case .id(let new) = lookup.query { text = new.text }
            try converter.applyLookup(
                lookup, SchemaLookupResult(id: 1, text: text, versions: versions))
            return try body(&converter)
        }
    }

    @Test func `Avro has the schemas and data of Confluent's converter`() throws {
        let plugin = try GoldenFile.plugin(ConnectPlugins.converters["AvroConverter"])
        let config = ["schema.registry.url": "http://localhost:8081", "converter.type": "value"]
        for line in try GoldenFile.lines("avro.tsv", inputs: 1) {
            let outputs = outputs {
                var converter = try plugin.make(config)
                var text = ""
                let data = try GoldenFile.read(line[0])
                let written = try convert(&converter, &text) {
                    try $0.fromConnect(topic: "t", data)
                }
                let again = try convert(&converter, &text) {
                    try $0.toConnect(topic: "t", written)
                }
                #expect(try GoldenFile.write(again) == line[0])
                return [text, Hex.encode(written?.dropFirst(5) ?? [])]
            }
            #expect(outputs == Array(line[1...]), "\(line[0])")
        }
        for line in try GoldenFile.lines("avro-data.tsv", inputs: 2) {
            let outputs = outputs {
                var converter = try plugin.make(config)
                var text = line[0]
                let data = [0, 0, 0, 0, 1] + bytes(line[1])
                let value = try convert(&converter, &text) { try $0.toConnect(topic: "t", data) }
                var json = try GoldenFile.plugin(ConnectPlugins.converters["Json"]).make([
                    "schemas.enable": "false"
                ])
                let bytes = try json.fromConnect(topic: "t", value)
                return [String(decoding: bytes ?? [], as: UTF8.self)]
            }
            #expect(outputs == [line[2]], "\(line[0])")
        }
    }

    @Test func `Avro matches Confluent's converter for random schemas and options`() throws {
        let plugin = try GoldenFile.plugin(ConnectPlugins.converters["AvroConverter"])
        let lines = try GoldenFile.lines("random-avro.tsv", inputs: 2)
        #expect(lines.count > 50)
        for line in lines {
            let outputs = outputs {
                var config = try GoldenFile.config(line[0])
                config["schema.registry.url"] = "http://localhost:8081"
                var converter = try plugin.make(config)
                var text = ""
                let data = try GoldenFile.read(line[1])
                let written = try convert(&converter, &text) {
                    try $0.fromConnect(topic: "t", data)
                }
                let again = try convert(&converter, &text, versions: ["t-value": 1]) {
                    try $0.toConnect(topic: "t", written)
                }
                return [text, Hex.encode(written?.dropFirst(5) ?? []), try GoldenFile.write(again)]
            }
            #expect(outputs == Array(line[2...]), "\(line[0]) \(line[1])")
        }
    }

    @Test func `records of random schemas keep their bytes`() throws {
        let lines = try GoldenFile.lines("records.txt", inputs: 0)
        #expect(lines.count == 150)
        for line in lines {
            #expect(try GoldenFile.write(GoldenFile.read(line[0])) == line[0])
        }
    }

    @Test func `numbers are printed as in Java`() throws {
        let lines = try GoldenFile.lines("numbers.tsv", inputs: 0)
        #expect(lines.count > 700)
        for line in lines {
            let bits = try #require(UInt64(line[1], radix: 16))
            let value: ConnectValue =
                line[0] == "float32"
                ? .float32(Float(bitPattern: UInt32(truncatingIfNeeded: bits)))
                : .float64(Double(bitPattern: bits))
            var converter = try GoldenFile.plugin(ConnectPlugins.converters["String"]).make([:])
            let bytes = try #require(
                try converter.fromConnect(topic: "t", SchemaAndValue(nil, value)))
            #expect(String(decoding: bytes, as: UTF8.self) == line[2])
        }
    }

    @Test func `primitives have the bytes of Kafka's serializers`() throws {
        for line in try GoldenFile.lines("converters.tsv", inputs: 2) {
            let outputs = outputs {
                var converter = try GoldenFile.plugin(ConnectPlugins.converters[line[0]]).make([:])
                let bytes = try converter.fromConnect(topic: "t", GoldenFile.read(line[1]))
                let hex = bytes.map { bytes in
                    Hex.encode(bytes)
                }
                let again = try converter.toConnect(topic: "t", bytes)
                return [hex ?? "-", try GoldenFile.write(again)]
            }
            #expect(outputs == Array(line[2...]), "\(line[0]) \(line[1])")
        }
    }

    @Test func `types of headers are inferred as in Java`() throws {
        for line in try GoldenFile.lines("headers.tsv", inputs: 1) {
            let outputs = outputs {
                var converter = try GoldenFile.plugin(ConnectPlugins.headerConverters["Simple"])
                    .make([:])
                let data = try converter.toConnect(topic: "t", header: "h", Array(line[0].utf8))
                let bytes = try converter.fromConnect(topic: "t", header: "h", data)
                let text = bytes.map { String(decoding: $0, as: UTF8.self) }
                return [try GoldenFile.write(data), text ?? "-"]
            }
            #expect(outputs == Array(line[1...]), "\(line[0])")
        }
    }

    @Test(arguments: ["transforms.tsv", "debezium.tsv", "random-transforms.tsv"])
    func `transforms produce the same records as in Java`(file: String) throws {
        let lines = try GoldenFile.lines(file, inputs: 5)
        #expect(lines.count > 50)
        for line in lines {
            let outputs = outputs { try transform(line) }
            #expect(outputs == Array(line[5...]), "\(line[0]) \(line[1]) \(line[3]) \(line[4])")
        }
    }

    private func transform(_ line: [String]) throws -> [String] {
        var transform = try GoldenFile.plugin(ConnectPlugins.transformations[line[0]])
            .make(GoldenFile.config(line[1]))
        let headers: KeyValuePairs<String, ConnectValue> = [
            "a": .int32(1), "b": "x", "a": .int32(2),
        ]
        var record = ConnectRecord(
            topic: line[2], partition: 3, key: try GoldenFile.read(line[3]),
            value: try GoldenFile.read(line[4]), timestamp: 1_566_570_894_346,
            headers: headers.map { ConnectHeader($0.key, SchemaAndValue(nil, $0.value)) },
            offset: 42)
        guard try transform.apply(&record) == .keep else { return ["dropped"] }
        let key = try GoldenFile.write(record.key)
        let value = try GoldenFile.write(record.value)
        let written = try record.headers.map { "\($0.key)=\(try GoldenFile.write($0.content))" }
        let isMoved = record.partition != 3 || record.timestamp != 1_566_570_894_346
        let place = [
            record.partition.map { "\($0)" } ?? "null", record.timestamp.map { "\($0)" } ?? "null",
        ]
        return [
            ([record.topic] + (isMoved ? place : [])).joined(separator: " "),
            key == line[3] ? "=" : key, value == line[4] ? "=" : value,
            written.joined(separator: " "),
        ]
    }
}
