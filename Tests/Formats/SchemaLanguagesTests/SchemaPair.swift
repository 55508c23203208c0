import KafkaText
import SchemaLanguages
import Testing

/// Two versions of a schema and the expected result of the compatibility check.
struct SchemaPair: CustomTestStringConvertible, Sendable {
    let name: String
    let old: String
    let new: String
    /// The rules that the new schema violates as a reader of old data. Empty if it is compatible.
    let broken: [String]
    /// A substring that one of the messages must contain, such as the field's name.
    let mentions: String

    init(_ name: String, _ old: String, _ new: String, _ broken: String..., mentions: String = "") {
        self.name = name
        self.old = old
        self.new = new
        self.broken = broken
        self.mentions = mentions
    }

    var testDescription: String { name }

    func check(_ language: SchemaLanguage) throws {
        let old = try ParsedSchema(language, old)
        let new = try ParsedSchema(language, new)
        let found = try CompatibilityLevel.backward.differences(of: new, after: old)
        #expect(found.map(\.rule) == broken)
        let messages = found.map(\.description).joined()
        #expect(mentions.isEmpty || messages.contains(mentions), "\(messages)")
        // Forward compatibility with the schemas swapped gives the same result.
        let forward = try CompatibilityLevel.forward.differences(of: old, after: new)
        #expect(forward.map(\.rule) == broken)
        #expect(try CompatibilityLevel.full.differences(of: old, after: old).isEmpty)
    }
}

/// An invalid schema and a substring of the expected error message.
struct BadSchema: CustomTestStringConvertible, Sendable {
    let text: String
    let reason: String

    init(_ text: String, _ reason: String) {
        self.text = text
        self.reason = reason
    }

    var testDescription: String { reason }

    func check(_ language: SchemaLanguage) {
        do throws(DataError) {
            _ = try ParsedSchema(language, text)
            Issue.record("the invalid schema was accepted")
        } catch { #expect(error.description.contains(reason), "\(error)") }
    }
}
