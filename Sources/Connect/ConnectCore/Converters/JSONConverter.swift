import KafkaConfig
import KafkaText

/// Connect's JSON converter. Either every message embeds its schema, or none does.
///
/// It differs from Java's where that silently loses data. An out-of-range number, a string where a
/// number is expected, and trailing text after the JSON are errors. A schemaless integer that
/// overflows int64 becomes a decimal.
struct JSONConverter: Converter, HeaderConverter {
    /// Whether each message is an object with `schema` and `payload`.
    private let hasEnvelope: Bool
    private let decimalFormat: DecimalFormat
    private let fillsDefaults: Bool
    /// The schema from `schema.content`. If it is set, consumed messages contain only the payload,
    /// without the `schema` and `payload` envelope.
    private let fixedSchema: ConnectSchema?
    private var written: BoundedCache<ConnectSchema, [UInt8]>
    private var read: BoundedCache<[UInt8], ConnectSchema>
    /// The size of the last message, used to reserve capacity for the next.
    private var lastCount = 0

    private static let schemasEnableKey = TypedKey(
        "schemas.enable", .boolean, default: true, importance: .high, group: "Schemas",
        displayName: "Enable Schemas",
        "Whether each serialized record includes its schema along with the payload.")
    private static let schemasCacheSizeKey = TypedKey(
        "schemas.cache.size", .int, default: 1000, allowed: .atLeast(0), importance: .high,
        group: "Schemas",
        displayName: "Schema Cache Size",
        "The maximum number of schemas that the converter caches.")
    private static let schemaContentKey = TypedKey(
        optional: "schema.content", .string, importance: .high, group: "Schemas",
        displayName: "Schema Content",
        "The schema, as JSON, of all records that a sink reads; records then contain only the "
            + "payload. Requires schemas.enable=true."
    )
    private static let decimalFormatKey = TypedKey(
        "decimal.format", .string, default: "BASE64",
        allowed: .oneOfIgnoringCase(["BASE64", "NUMERIC"]), importance: .low,
        group: "Serialization",
        displayName: "Decimal Format",
        "Whether decimals are serialized as Base64 bytes or as JSON numbers. Both formats are "
            + "accepted on input."
    )
    private static let replaceNullWithDefaultKey = TypedKey(
        "replace.null.with.default", .boolean, default: true, importance: .low,
        group: "Serialization", displayName: "Replace null with default",
        "Whether to replace a null field with the default value of its schema, if it has one.")

    static let keys: [PluginKey] = [
        ConverterKeys.type.untyped, schemasEnableKey.untyped, schemasCacheSizeKey.untyped,
        schemaContentKey.untyped, decimalFormatKey.untyped, replaceNullWithDefaultKey.untyped,
    ]

    init(_ properties: [String: String]) throws(ConfigError) {
        let config = try PluginConfig(properties, Self.keys)
        hasEnvelope = config[Self.schemasEnableKey]
        decimalFormat =
            config[Self.decimalFormatKey].uppercased() == "NUMERIC" ? .numeric : .base64
        fillsDefaults = config[Self.replaceNullWithDefaultKey]
        let cacheSize = Int(config[Self.schemasCacheSizeKey])
        written = BoundedCache(limit: cacheSize)
        read = BoundedCache(limit: cacheSize)
        guard let text = config.nonEmpty(Self.schemaContentKey) else {
            fixedSchema = nil
            return
        }
        let content = Array(text.utf8)
        var reader = JSONReader(content.span)
        do throws(DataError) {
            fixedSchema = try reader.schema(fillsDefaults: fillsDefaults)
            try reader.end()
        } catch {
            throw .invalidValue(
                name: Self.schemaContentKey.name, value: text, reason: error.description)
        }
    }

    mutating func fromConnect(
        topic: String, _ data: SchemaAndValue
    ) throws(DataError) -> [UInt8]? {
        if data.schema == nil, data.value.isNull { return nil }
        var writer = JSONWriter(decimalFormat: decimalFormat, fillsDefaults: fillsDefaults)
        writer.reserve(lastCount)
        if hasEnvelope {
            writer.append(raw: try opening(data.schema))
            try writer.append(data.value, data.schema)
            writer.append("}")
        } else {
            try writer.append(data.value, data.schema)
        }
        lastCount = writer.bytes.count
        return writer.bytes
    }

    /// Returns the start of a message, `{"schema":…,"payload":`, which is cached per schema.
    private mutating func opening(_ schema: ConnectSchema?) throws(DataError) -> [UInt8] {
        guard let schema else { return Array("{\"schema\":null,\"payload\":".utf8) }
        if let text = written[schema] { return text }
        var writer = JSONWriter(decimalFormat: decimalFormat, fillsDefaults: fillsDefaults)
        writer.append("{\"schema\":")
        try writer.append(schema: schema)
        writer.append(",\"payload\":")
        written[schema] = writer.bytes
        return writer.bytes
    }

    mutating func toConnect(topic: String, _ bytes: [UInt8]?) throws(DataError) -> SchemaAndValue {
        guard let bytes else { return .null }
        var reader = JSONReader(bytes.span)
        if hasEnvelope, fixedSchema == nil { return try readEnvelope(&reader) }
        if reader.peek() == 0, reader.position == bytes.count { return .null }
        let schema = hasEnvelope ? fixedSchema : nil
        let value = try reader.value(schema, fillsDefaults: fillsDefaults)
        try reader.end()
        return SchemaAndValue(schema, value)
    }

    private mutating func readEnvelope(
        _ reader: inout JSONReader
    ) throws(DataError) -> SchemaAndValue {
        var schema: ConnectSchema??
        var value: ConnectValue?
        var payload: Int?
        if reader.peek() != .brace { throw noEnvelope }
        try reader.open(.brace)
        var isFirst = true
        while try reader.next(until: .closingBrace, isFirst: &isFirst) {
            switch try reader.name() {
            case "schema": schema = .some(try readSchema(&reader))
            case "payload":
                _ = reader.peek()
                payload = reader.position
                if let schema {
                    value = try reader.value(schema, fillsDefaults: fillsDefaults)
                } else {
                    try reader.skip()
                }
            default: throw noEnvelope
            }
        }
        try reader.end()
        guard let schema, let payload else { throw noEnvelope }
        if let value { return SchemaAndValue(schema, value) }
        reader.position = payload
        return SchemaAndValue(schema, try reader.value(schema, fillsDefaults: fillsDefaults))
    }

    private var noEnvelope: DataError {
        DataError(
            "with schemas.enable=true, JsonConverter requires a JSON object with only the fields "
                + "\"schema\" and \"payload\"; for plain JSON, set schemas.enable=false in the "
                + "converter's config"
        )
    }

    /// Reads a message's schema, with a fast path for the same text as in the previous message.
    private mutating func readSchema(
        _ reader: inout JSONReader
    ) throws(DataError) -> ConnectSchema? {
        _ = reader.peek()
        if let (text, schema) = read.last, reader.starts(with: text) {
            // Reuse the previous message's schema. Matching its text as a prefix of the input is
            // sufficient, because a JSON object ends at its closing brace.
            reader.position += text.count
            return schema
        }
        if reader.null() { return nil }
        let start = reader.position
        try reader.skip()
        let text = reader.bytes.extracting(start..<reader.position).copied
        if let schema = read[text] { return schema }
        var schemaReader = JSONReader(text.span)
        let schema = try schemaReader.schema(fillsDefaults: fillsDefaults)
        if let schema { read[text] = schema }
        return schema
    }
}
