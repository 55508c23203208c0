import KafkaText
import SchemaLanguages
import Testing

/// Compatibility checks take work in proportion to the size of the schemas.
@Suite struct ComparisonWorkTests {
    /// A schema with a list of numbered parts. `#` in a part stands for its number.
    struct Shape: CustomTestStringConvertible, Sendable {
        let language: SchemaLanguage
        let frame: String
        let part: String
        /// A member for each part of the new schema, so that no two parts are identical.
        var change = ""

        var testDescription: String { frame + part }

        func schema(_ numbers: some Sequence<Int>, isNew: Bool) throws -> ParsedSchema {
            let pieces = (isNew && !change.isEmpty ? "{\(change),\(part.dropFirst())" : part)
                .split(separator: "#", omittingEmptySubsequences: false)
            let parts = numbers.map { pieces.joined(separator: "\($0)") }
            let list = parts.joined(separator: language == .protobuf ? " " : ",")
            return try ParsedSchema(language, frame.replacing("*", with: list))
        }
    }

    private static let shapes = [
        Shape(language: .avro, frame: #"{"type":"enum","name":"E","symbols":[*]}"#, part: "\"S#\""),
        Shape(language: .avro, frame: "[*]", part: ##"{"type":"record","name":"R#","fields":[]}"##),
        Shape(language: .avro, frame: "[*]", part: #"{"type":"fixed","name":"v#.F","size":#}"#),
        Shape(
            language: .avro, frame: #"{"type":"record","name":"R","fields":[*]}"#,
            part: #"{"name":"f#","type":"int"}"#),
        Shape(language: .json, frame: #"{"enum":[*]}"#, part: "#"),
        Shape(language: .json, frame: #"{"oneOf":[*]}"#, part: #"{"const":#}"#),
        Shape(
            language: .json, frame: #"{"anyOf":[*]}"#, part: #"{"const":#}"#,
            change: #""title":"t""#),
        Shape(
            language: .json, frame: #"{"oneOf":[*]}"#,
            part: #"{"properties":{"kind":{"enum":[#]}}}"#, change: #""description":"d""#),
        Shape(language: .json, frame: #"{"properties":{*}}"#, part: ##""p#":{"type":"null"}"##),
        Shape(
            language: .protobuf, frame: "message M { * }",
            part: "optional int32 f# = #; reserved 9#000;"),
        Shape(language: .protobuf, frame: "message M { oneof o { * } }", part: "int32 f# = #;"),
        Shape(language: .protobuf, frame: "*", part: "message M# { optional M# m = 1; }"),
    ]

    /// The new schema has the parts in reverse order: all of them, all but one, or other ones.
    @Test(arguments: shapes) func workIsLinear(_ shape: Shape) throws {
        func steps(_ count: Int) throws -> [Int] {
            let old = try shape.schema(1...count, isNew: false)
            return try [0, 1, count].map { shift in
                let new = try shape.schema((1 + shift...count + shift).reversed(), isNew: true)
                let budget = SchemaBudget()
                let found = try new.differences(reading: old, .backward, budget: budget)
                if shift == 0 { #expect(found.isEmpty) }
                return budget.spentSteps
            }
        }
        for (small, large) in try zip(steps(150), steps(600)) {
            #expect(large <= 5 * small)
        }
    }

    @Test func comparesAnEnumWith50000Symbols() throws {
        let old = try Self.shapes[0].schema(1...50_000, isNew: false)
        let budget = SchemaBudget()
        #expect(try old.differences(reading: old, .backward, budget: budget).isEmpty)
        #expect(budget.spentSteps < 60_000)
    }

    @Test func comparesALongChainOfMessages() throws {
        func chain(_ last: String) throws -> ProtobufSchema {
            let links = (0..<600).map { "message M\($0) { optional M\($0 + 1) next = 1; }" }
            let other = links.joined() + "message M600 { optional \(last) end = 1; }"
            return try ProtobufSchema(
                #"import "chain"; message Start { optional M0 first = 1; }"#,
                imports: [SchemaImport(name: "chain", text: other)])
        }
        #expect(try chain("int64").differences(reading: chain("int32")).isEmpty)
        let found = try chain("string").differences(reading: chain("int32"))
        #expect(found.first?.rule == "FIELD_SCALAR_KIND_CHANGED")
    }
}
