import ConnectCore
import Foundation
import TestSupport
import Testing

/// Inputs and the outputs that Connect's Java classes produced for them. Golden/README.md describes
/// how they were generated.
enum GoldenFile {
    /// Returns a file's lines split into columns, with `$` variables substituted.
    static func lines(_ name: String, inputs: Int) throws -> [[String]] {
        let text = try Repository.text("Tests/Connect/ConnectCoreTests/Golden/\(name)")
        var names: [String: String] = [:]
        return text.split(separator: "\n").compactMap { line in
            var columns = line.split(separator: "\t", omittingEmptySubsequences: false)
                .map(String.init)
            if line.hasPrefix("$") {
                names[columns[0]] = columns[1]
                return nil
            }
            for index in 0..<inputs { columns[index] = names[columns[index]] ?? columns[index] }
            return columns
        }
    }

    private static func jsonConverter(_ schemas: Bool) throws -> any Converter {
        try plugin(ConnectPlugins.converters["Json"]).make([
            "schemas.enable": "\(schemas)", "replace.null.with.default": "false",
        ])
    }

    static func plugin<Instance>(_ plugin: Plugin<Instance>?) throws -> Plugin<Instance> {
        try #require(plugin)
    }

    /// Parses an input. `-` is null, an envelope has a schema, and anything else is schemaless.
    static func read(_ text: String) throws -> SchemaAndValue {
        if text == "-" { return .null }
        var converter = try jsonConverter(text.hasPrefix("{\"schema\":"))
        return try converter.toConnect(topic: "t", Array(text.utf8))
    }

    /// Formats an output in the notation that `read` parses.
    static func write(_ data: SchemaAndValue) throws -> String {
        var converter = try jsonConverter(data.schema != nil)
        let bytes = try converter.fromConnect(topic: "t", data)
        return bytes.map { String(decoding: $0, as: UTF8.self) } ?? "-"
    }

    /// Parses a config from a flat JSON object.
    static func config(_ text: String) throws -> [String: String] {
        let data = try read(text)
        let entries = data.value.map?.entries ?? []
        return Dictionary(
            entries.map { ($0.key.string ?? "", $0.value.string ?? "") }
        ) { _, last in last }
    }
}
