import ConnectCore
import KafkaText
import Testing

/// Compares the schema registry converters with Confluent's converters on the same input.
@Suite struct RegistryConverterTests {
    /// A converter with a registry that assigns id 1 and version 1 to every schema.
    private struct Registered {
        var converter: any Converter
        /// The source of the most recently registered schema.
        var text = ""

        init(_ kind: String, _ config: String) throws {
            var properties = [
                "schema.registry.url": "http://localhost:8081", "converter.type": "value",
            ]
            for pair in config.split(separator: " ") {
                let parts = pair.split(separator: "=").map(String.init)
                properties[parts[0]] = parts[1]
            }
            converter = try GoldenFile.plugin(ConnectPlugins.converters[kind]).make(properties)
        }

        mutating func convert<Value>(
            _ body: (inout any Converter) throws -> Value
        ) throws -> Value {
            while true {
                do { return try body(&converter) } catch {
                    guard let lookup = converter.takeLookup() else { throw error }
                    if case .id(let new) = lookup.query { text = new.text }
                    try converter.applyLookup(
                        lookup, SchemaLookupResult(id: 1, text: text, versions: ["t-value": 1]))
                }
            }
        }
    }

    private func outputs(_ body: () throws -> [String]) -> [String] {
        do { return try body() } catch { return ["!"] }
    }

    private func bytes(_ hex: String) -> [UInt8] { Hex.decode(hex.utf8) ?? [] }

    private static let kinds = [("protobuf", "Protobuf"), ("json-schema", "JsonSchema")]

    @Test(arguments: kinds)
    func `schemas and data are those of Confluent's converter`(file: String, kind: String) throws {
        for line in try GoldenFile.lines("\(file).tsv", inputs: 2) {
            let outputs = outputs {
                var registered = try Registered(kind, line[0])
                let data = try GoldenFile.read(line[1])
                let written = try registered.convert { try $0.fromConnect(topic: "t", data) }
                guard let written else { return ["-"] }
                let body = written.dropFirst(5)
                let again = self.outputs {
                    let data = try registered.convert { try $0.toConnect(topic: "t", written) }
                    return [try GoldenFile.write(data)]
                }
                return [
                    registered.text.split(separator: "\n", omittingEmptySubsequences: false)
                        .joined(separator: "\\n"),
                    kind == "Protobuf" ? Hex.encode(body) : String(decoding: body, as: UTF8.self),
                    again == [line[1]] ? "=" : again[0],
                ]
            }
            #expect(outputs == Array(line[2...]), "\(line[0]) \(line[1])")
        }
    }

    @Test(arguments: kinds)
    func `reads data from other serializers as Confluent's converter does`(
        file: String, kind: String
    ) throws {
        for line in try GoldenFile.lines("\(file)-data.tsv", inputs: 3) {
            let outputs = outputs {
                var registered = try Registered(kind, line[0])
                registered.text = line[1]
                let body = kind == "Protobuf" ? bytes(line[2]) : Array(line[2].utf8)
                let data = try registered.convert {
                    try $0.toConnect(topic: "t", [0, 0, 0, 0, 1] + body)
                }
                return [try GoldenFile.write(data)]
            }
            #expect(outputs == [line[3]], "\(line[0]) \(line[1]) \(line[2])")
        }
    }
}
