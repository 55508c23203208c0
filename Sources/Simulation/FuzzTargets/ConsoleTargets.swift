import ConsoleCore
import KafkaText
import SchemaLanguages

/// Fuzz targets for the text that users type into the console.
let consoleTargets = [
    FuzzTarget("console-filter", fuzzFilter), FuzzTarget("console-value", fuzzValue),
]

/// Splits the input at its first line feed.
private func lines(_ input: RawSpan) -> (first: String, rest: [UInt8]) {
    let bytes = input.toArray()
    let first = bytes.prefix { $0 != UInt8(ascii: "\n") }
    return (String(decoding: first, as: UTF8.self), Array(bytes.dropFirst(first.count + 1)))
}

/// Parses a filter and a list of fields, and applies them to the rest of the input.
private func fuzzFilter(_ input: RawSpan) {
    let (text, value) = lines(input)
    if let preview = (try? RecordPreview(fields: text))?.of(value) {
        require(!preview.isEmpty, "a preview is empty")
    }
    do throws(FilterError) {
        let filter = try RecordFilter(text)
        require(filter.matches(value) || !filter.isEmpty, "an empty filter rejected a value")
    } catch {
        require(!error.message.isEmpty && !error.remedy.isEmpty, "a filter error has no text")
    }
}

/// Parses a schema in each language, and encodes its example and the rest of the input.
private func fuzzValue(_ input: RawSpan) {
    let (text, json) = lines(input)
    for language in SchemaLanguage.allCases {
        guard let schema = try? ParsedSchema(language, text) else { continue }
        let codec = ReadableCodec(id: 1, schema)
        for value in [json, codec.example(now: 0).bytes] {
            guard let bytes = try? codec.encode(value), let shown = try? codec.decode(bytes) else {
                continue
            }
            require((try? JSONValue(parsing: shown)) != nil, "a decoded value is not JSON")
        }
    }
}
