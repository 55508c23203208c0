import KafkaConfig
import KafkaText

/// Encodes strings as bytes. Other values are written as Java prints them, except for bytes, which
/// have no meaningful Java string.
struct StringConverter: Converter, HeaderConverter {
    private enum Encoding: String, CaseIterable {
        case utf8 = "UTF-8"
        case latin1 = "ISO-8859-1"
        case ascii = "US-ASCII"
    }

    private let encoding: Encoding

    private static let converterEncodingKey = TypedKey(
        "converter.encoding", .string, default: "UTF-8",
        allowed: .oneOfIgnoringCase(Encoding.allCases.map(\.rawValue) + ["UTF8"]),
        importance: .high,
        displayName: "Encoding", "The character set used to encode and decode strings.")

    static let keys: [PluginKey] = [ConverterKeys.type.untyped, converterEncodingKey.untyped]

    init(_ properties: [String: String]) throws(ConfigError) {
        let name = try PluginConfig(properties, Self.keys)[Self.converterEncodingKey]
        encoding = Encoding(rawValue: name.uppercased()) ?? .utf8
    }

    func fromConnect(topic: String, _ data: SchemaAndValue) throws(DataError) -> [UInt8]? {
        if data.value.isNull { return nil }
        let text = try data.value.javaText
        if encoding == .utf8 { return Array(text.utf8) }
        let last: UInt32 = encoding == .ascii ? 0x7f : 0xff
        return text.unicodeScalars.map {
            $0.value <= last ? UInt8($0.value) : UInt8(ascii: "?")
        }
    }

    func toConnect(topic: String, _ bytes: [UInt8]?) -> SchemaAndValue {
        guard let bytes else { return SchemaAndValue(.optionalString, .null) }
        guard encoding != .utf8 else {
            return SchemaAndValue(.optionalString, .string(String(decoding: bytes, as: UTF8.self)))
        }
        var text = String.UnicodeScalarView()
        for byte in bytes {
            text.append(encoding == .ascii && byte > 0x7f ? "\u{fffd}" : Unicode.Scalar(byte))
        }
        return SchemaAndValue(.optionalString, .string(String(text)))
    }
}
