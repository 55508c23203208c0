import KafkaSecurity
import KafkaText
import SchemaLanguages

/// Schemas from clients: parsers, codecs and compatibility checks.
///
/// An input is one or more schemas separated by the byte 1, then a zero and data. The last schema
/// is compared with the others, and may import them as `0`, `1` and so on.
let schemaTargets = [
    FuzzTarget("schema-avro") { input in
        fuzzSchemas(.avro, input) { schema, data in
            guard case .avro(let schema) = schema else { return }
            let codec = AvroCodec(schema, namesBranches: true)
            guard let value = try? codec.decode(data, budget: smallBudget()),
                let bytes = try? codec.encode(value, budget: smallBudget())
            else { return }
            // The input's maps may have duplicate keys, so compare the decoded values instead of
            // the bytes.
            require((try? codec.decode(bytes)) == value, "Avro data changed in a round trip")
        }
    },
    FuzzTarget("schema-json") { input in fuzzSchemas(.json, input) { _, _ in } },
    FuzzTarget("schema-protobuf") { input in
        fuzzSchemas(.protobuf, input) { schema, data in
            guard case .protobuf(let schema) = schema, let message = schema.message(at: [0]) else {
                return
            }
            let codec = ProtobufCodec(schema)
            guard let value = try? codec.decode(data, as: message, budget: smallBudget()) else {
                return
            }
            _ = try? codec.encode(value, as: message, budget: smallBudget())
        }
    },
    FuzzTarget("schema-pattern") { input in
        let (first, data) = splitAtZero(input)
        let pattern = String(decoding: first, as: UTF8.self)
        let text = String(decoding: data, as: UTF8.self)
        guard let found = search(text, for: pattern) else { return }
        // Search again with an empty lookahead prepended, which changes no result but selects the
        // backtracking matcher, and compare.
        let backtracked = search(text, for: "(?=)" + pattern)
        require(backtracked == nil || backtracked == found, "the two pattern matchers disagree")
    },
]

/// Returns a fixed budget of steps and memory for schema operations. It is so small that work which
/// the budget fails to count stands out as a fuzzer timeout.
private func smallBudget() -> SchemaBudget { SchemaBudget(steps: 5000, memory: 1 << 20) }

private func splitAtZero(_ input: RawSpan) -> (ArraySlice<UInt8>, [UInt8]) {
    let bytes = input.toArray()
    let end = bytes.firstIndex(of: 0) ?? bytes.endIndex
    return (bytes[..<end], Array(bytes[end...].dropFirst()))
}

private func search(_ text: String, for pattern: String) -> Bool? {
    var work = 100_000
    let compiled = try? SearchPattern(pattern, maxInputLength: text.utf8.count)
    return compiled?.isFound(in: text, work: &work)
}

private func fuzzSchemas(
    _ language: SchemaLanguage, _ input: RawSpan, _ use: (ParsedSchema, [UInt8]) -> Void
) {
    let (schemas, data) = splitAtZero(input)
    var texts = schemas.split(separator: 1, maxSplits: 3, omittingEmptySubsequences: false)
        .map { String(decoding: $0, as: UTF8.self) }
    guard var text = texts.popLast() else { return }
    // For Protobuf without schema text, use the raw data as a Base64-encoded descriptor. Mutating
    // raw bytes explores more of the descriptor than mutating Base64 would.
    if language == .protobuf, text.isEmpty { text = Base64.encode(data) }
    let others = texts.enumerated().map { SchemaImport(name: "\($0)", text: $1) }
    var parsed: ParsedSchema?
    for imports in others.isEmpty ? [[]] : [[], others] where parsed == nil {
        parsed = try? ParsedSchema(language, text, imports: imports, budget: smallBudget())
        if let parsed { checkTexts(of: parsed, imports) }
    }
    // If validation rejects the schema, parse it with structural checks only, as stored schemas
    // are. Every operation must cope with such schemas too.
    parsed =
        parsed
        ?? (try? ParsedSchema(
            language, text, imports: others, checks: .structure, budget: smallBudget()))
    guard let schema = parsed else { return }
    _ = schema.normalized.canonicalText
    for format in ["resolved", "serialized"] { _ = try? schema.text(format: format) }
    if let tags = try? schema.tags() { _ = try? schema.text(adding: tags, removing: tags) }
    for other in texts {
        guard
            let old = try? ParsedSchema(language, other, checks: .structure, budget: smallBudget())
        else { continue }
        _ = try? CompatibilityLevel.full.differences(
            of: schema, after: old, isLenient: data.count % 2 == 1, budget: smallBudget())
    }
    let codec = SchemaCodec(id: 1, schema)
    if let record = try? codec.encode(data, budget: smallBudget()) {
        _ = try? codec.decode(record, budget: smallBudget())
    }
    use(schema, data)
}

/// Checks that a schema's canonical text is stable when reparsed, and that the schema is compatible
/// with itself.
private func checkTexts(of schema: ParsedSchema, _ imports: [SchemaImport]) {
    let canonical = schema.canonicalText
    let again = try? ParsedSchema(schema.language, canonical, imports: imports)
    require(
        again?.canonicalText.hasSameBytes(as: canonical) == true,
        "a schema's canonical text changed in a round trip")
    let normalized = schema.normalized.canonicalText
    let twice = try? ParsedSchema(schema.language, normalized, imports: imports).normalized
    // Exempt Protobuf schemas with options from the idempotence check. Normalization merges options
    // by only one level, which cannot change because stored schema ids depend on it.
    let hasOptions =
        schema.language == .protobuf && (canonical.contains("option ") || canonical.contains("["))
    require(
        hasOptions || twice?.canonicalText.hasSameBytes(as: normalized) == true,
        "a schema changes when it is normalized twice")
    let level = CompatibilityLevel.backward
    if let found = try? level.differences(of: schema, after: schema, budget: smallBudget()) {
        require(found.isEmpty, "a schema is incompatible with itself: \(found)")
    }
}
