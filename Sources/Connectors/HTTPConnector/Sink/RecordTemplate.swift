import MartletConnect

/// A string template whose variables refer to a record: `${topic}`, `${key}`, and value fields by
/// name, such as `${address.city}` for a nested field.
struct RecordTemplate {
    private enum Part {
        case text(String)
        case topic
        case key
        case field(String)
    }

    private var parts: [Part] = []

    init(_ text: String) {
        var rest = text[...]
        while let start = rest.firstRange(of: "${"),
            let end = rest[start.upperBound...].firstIndex(of: "}")
        {
            parts.append(.text(String(rest[..<start.lowerBound])))
            switch rest[start.upperBound..<end] {
            case "topic": parts.append(.topic)
            case "key": parts.append(.key)
            case let name: parts.append(.field(String(name)))
            }
            rest = rest[rest.index(after: end)...]
        }
        parts.append(.text(String(rest)))
    }

    var hasKey: Bool {
        parts.contains { if case .key = $0 { true } else { false } }
    }

    /// Whether the template refers to the record's key or to a field of its value.
    var identifiesRecord: Bool {
        hasKey || parts.contains { if case .field = $0 { true } else { false } }
    }

    /// Returns the template with its variables replaced by the record's topic, key and fields.
    ///
    /// - Parameter encode: applied to each value substituted from the record.
    /// - Throws: `DataError` if the record lacks the key or field.
    func text(
        _ record: ConnectRecord, _ texts: inout RecordTexts, encode: (String) -> String = { $0 }
    ) throws(DataError) -> String {
        var result = ""
        for part in parts {
            switch part {
            case .text(let text): result += text
            case .topic: result += encode(record.topic)
            case .key: result += encode(try texts.text(record.key))
            case .field(let path): result += encode(try texts.text(.init(nil, record.field(path))))
            }
        }
        return result
    }
}

/// Formats keys and fields as strings, as `StringConverter` does.
struct RecordTexts {
    private var converter: any Converter

    init() throws {
        let name = "org.apache.kafka.connect.storage.StringConverter"
        guard let converter = try ConnectPlugins.converters[name]?.make(["converter.type": "value"])
        else { throw RunFailure("the built-in converter \(name) is not registered") }
        self.converter = converter
    }

    /// Returns the value as a string, which is empty for null.
    mutating func text(_ data: SchemaAndValue) throws(DataError) -> String {
        String(decoding: try bytes(data), as: UTF8.self)
    }

    /// Returns the value's string form as bytes. A bytes value is returned unchanged.
    mutating func bytes(_ data: SchemaAndValue) throws(DataError) -> [UInt8] {
        if let bytes = data.value.bytes { return bytes }
        return try converter.fromConnect(topic: "", data) ?? []
    }
}

extension ConnectRecord {
    fileprivate func field(_ path: String) throws(DataError) -> ConnectValue {
        var value = value.value
        for name in path.split(separator: ".") {
            let next =
                switch value {
                case .struct(let value): value[String(name)]
                case .map(let map): map[String(name)]
                default: nil as ConnectValue?
                }
            guard let next, !next.isNull else {
                throw DataError(
                    "the record value has no field \(path), which http.api.url refers to")
            }
            value = next
        }
        return value
    }
}
