import MartletConnect

/// Converts record values to documents.
///
/// With `schema.ignore`, documents are the output of Connect's JSON converter. Otherwise they match
/// the mapping derived from the schema: decimals are numbers, dates are milliseconds.
struct DocumentWriter {
    private let settings: ElasticsearchSettings
    private let topicsWithoutSchema: Set<String>
    private var json: any Converter

    init(_ settings: ElasticsearchSettings) throws {
        self.settings = settings
        topicsWithoutSchema = Set(settings.topicsWithoutSchema ?? [])
        let name = "org.apache.kafka.connect.json.JsonConverter"
        let plain = ["schemas.enable": "false", "converter.type": "value"]
        guard let json = try ConnectPlugins.converters[name]?.make(plain) else {
            throw RunFailure("the built-in converter \(name) is not registered")
        }
        self.json = json
    }

    /// Returns whether the topic's schemas are ignored when creating an index mapping.
    func ignoresSchema(_ topic: String) -> Bool {
        settings.ignoresSchema || topicsWithoutSchema.contains(topic)
    }

    /// Returns the document as single-line JSON.
    ///
    /// - Throws: `DataError` if the value is not an object or cannot be represented in JSON.
    mutating func document(
        _ record: ConnectRecord, isDataStream: Bool
    ) throws(DataError) -> [UInt8] {
        var data = record.value
        if !ignoresSchema(record.topic) || isDataStream {
            data = SchemaAndValue(nil, try plain(data.value, data.schema))
        }
        switch data.value {
        case .struct: break
        case .map(var map):
            guard map.entries.allSatisfy({ $0.key.string != nil }) else {
                throw DataError(
                    "cannot convert the record value to a document: its map keys are not strings")
            }
            if isDataStream {
                map["@timestamp"] = timestamp(map, record)
                data.value = .map(map)
            }
        case .string, .bytes:
            throw DataError(
                "the record value is a string, but a document must be an object; for JSON, set "
                    + "value.converter=org.apache.kafka.connect.json.JsonConverter and "
                    + "value.converter.schemas.enable=false"
            )
        default:
            throw DataError(
                "the record value must be a struct or a map to be indexed as a document")
        }
        return try json.fromConnect(topic: record.topic, data) ?? []
    }

    private func timestamp(_ document: ConnectMap, _ record: ConnectRecord) -> ConnectValue? {
        let fields = (settings.streamTimestamps ?? []).filter { !$0.isEmpty }
        if fields.isEmpty { return record.timestamp.map { .int64($0) } }
        for field in fields {
            if let value = document[field] { return value }
        }
        return document["@timestamp"]
    }

    /// Returns the schemaless form of the value that the mapping expects.
    private func plain(
        _ value: ConnectValue, _ schema: ConnectSchema?
    ) throws(DataError) -> ConnectValue {
        switch value {
        case .null: return schema.map(\.defaultValue) ?? .null
        case .date(let milliseconds): return .int64(milliseconds)
        case .array(let elements):
            var plainElements: [ConnectValue] = []
            for element in elements {
                plainElements.append(try plain(element, schema?.valueSchema))
            }
            return .array(plainElements)
        case .map(let map): return try plain(map, schema)
        case .struct(let value):
            var entries: [ConnectMap.Entry] = []
            for field in value.schema.fields {
                let member = try plain(value.value(of: field), field.schema)
                entries.append(ConnectMap.Entry(.string(field.name), member))
            }
            return .map(ConnectMap(uniqueEntries: entries))
        default: return value
        }
    }

    private func plain(
        _ map: ConnectMap, _ schema: ConnectSchema?
    ) throws(DataError) -> ConnectValue {
        var entries: [ConnectMap.Entry] = []
        for entry in map.entries {
            let value = try plain(entry.value, schema?.valueSchema)
            entries.append(ConnectMap.Entry(entry.key, value))
        }
        // Write a map as a JSON object if it has no schema, or has string keys and
        // `compact.map.entries` is set. Otherwise write an array of key-value pairs.
        guard let keySchema = schema?.keySchema,
            keySchema.type != .string || !settings.compactsMaps
        else { return .map(ConnectMap(uniqueEntries: entries)) }
        return .array(entries.map { .map(["key": $0.key, "value": $0.value]) })
    }
}
