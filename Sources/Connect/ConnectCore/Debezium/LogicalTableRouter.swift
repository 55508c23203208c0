import KafkaConfig
import KafkaText

/// Debezium's transform that routes the change events of several tables to one topic. It renames
/// their schemas after that topic, and adds the original topic to each key.
struct LogicalTableRouter: Transformation {
    /// The new topic of a matching topic, and the value that identifies its table in keys.
    private struct Route {
        let topic: String
        let table: String
    }
    private struct RoutedSchema: Hashable {
        let schema: ConnectSchema
        let topic: UTF8Key
    }

    private let pattern: JavaPattern
    private let replacement: String
    private let keyPattern: JavaPattern?
    private let keyReplacement: String
    /// The field to add to keys, or nil if they are unique without it.
    private let keyField: String?
    private let adjustment: String
    private var routes = BoundedCache<UTF8Key, Route?>(limit: 1000)
    private var keySchemas = BoundedCache<RoutedSchema, ConnectSchema>(limit: 1000)
    private var envelopes = BoundedCache<RoutedSchema, ConnectSchema>(limit: 1000)

    private static let topicRegexKey = TypedKey(
        required: "topic.regex", .string, allowed: .nonEmptyString,
        check: JavaPattern.check,
        "The regular expression that the entire name of a rerouted topic matches.")
    private static let topicReplacementKey = TypedKey(
        required: "topic.replacement", .string, allowed: .nonEmptyString,
        "The new topic name, which can refer to capture groups of topic.regex.")
    private static let keyEnforceUniquenessKey = TypedKey(
        "key.enforce.uniqueness", .boolean, default: true,
        "Whether to add a field that identifies the original table to each key.")
    private static let keyFieldRegexKey = TypedKey(
        "key.field.regex", .string, default: "", check: JavaPattern.check,
        "The regular expression that derives that field from the original topic name. By "
            + "default, the field is the entire name.")
    private static let keyFieldReplacementKey = TypedKey(
        "key.field.replacement", .string, default: "",
        "The value of that field, which can refer to capture groups of key.field.regex.")
    private static let schemaNameAdjustmentModeKey = TypedKey(
        "schema.name.adjustment.mode", .string, default: "none",
        allowed: .oneOfIgnoringCase(["NONE", "AVRO", "AVRO_UNICODE"]),
        "How characters that Avro does not allow in schema names are replaced: not at all "
            + "(none), with an underscore (avro), or with _uXXXX (avro_unicode).")

    private static func keyFieldNameKey(default field: String) -> TypedKey<String> {
        TypedKey("key.field.name", .string, default: field, "The name of that field.")
    }

    /// Returns the config keys, given the default of `key.field.name`.
    static func keys(keyField: String) -> [PluginKey] {
        [
            topicRegexKey.untyped, topicReplacementKey.untyped, keyEnforceUniquenessKey.untyped,
            keyFieldNameKey(default: keyField).untyped, keyFieldRegexKey.untyped,
            keyFieldReplacementKey.untyped, schemaNameAdjustmentModeKey.untyped,
            .irrelevant("logical.table.cache.size", "The caches have a fixed size."),
            .irrelevant("logical.destination.cache.size", "The caches have a fixed size."),
        ]
    }

    init(_ properties: [String: String], keyField defaultField: String) throws(ConfigError) {
        let config = try PluginConfig(properties, Self.keys(keyField: defaultField))
        pattern = try JavaPattern(config[Self.topicRegexKey], of: Self.topicRegexKey.name)
        replacement = config[Self.topicReplacementKey]
        let keyRegex = config[Self.keyFieldRegexKey]
        keyPattern =
            keyRegex.isEmpty ? nil : try JavaPattern(keyRegex, of: Self.keyFieldRegexKey.name)
        keyReplacement = config[Self.keyFieldReplacementKey]
        let field = config[Self.keyFieldNameKey(default: defaultField)]
        keyField = config[Self.keyEnforceUniquenessKey] ? field : nil
        adjustment = config[Self.schemaNameAdjustmentModeKey].lowercased()
        if !keyRegex.isEmpty, keyReplacement.isEmpty {
            throw .missing(name: Self.keyFieldReplacementKey.name)
        }
    }

    mutating func apply(_ record: inout ConnectRecord) throws(DataError) -> TransformOutcome {
        guard let route = try route(of: record.topic) else { return .keep }
        record.topic = route.topic
        if record.key.value.isNull {
            record.key = .null
        } else {
            let key = try record.key.requireStruct("ByLogicalTableRouter")
            let schema = try keySchema(key.schema, route.topic)
            let values = keyField == nil ? key.values : key.values + [.string(route.table)]
            record.key = SchemaAndValue(schema, .struct(ConnectStruct(schema, values)))
        }
        guard let old = ChangeEvent(record.value)?.envelope else { return .keep }
        let schema = try envelopeSchema(old.schema, route.topic)
        var envelope = ConnectStruct(schema, old.values(fillsDefaults: true))
        for field in schema.fields where Self.isRow(field) {
            guard let row = envelope.values[field.index].struct else { continue }
            guard row.values.count == field.schema.fields.count else {
                throw DataError("ByLogicalTableRouter: \(field.name) does not match its schema")
            }
            envelope.set(field.index, .struct(ConnectStruct(field.schema, row.values)))
        }
        record.value = SchemaAndValue(schema, .struct(envelope))
        return .keep
    }

    /// Returns nil for a topic that is not rerouted.
    private mutating func route(of topic: String) throws(DataError) -> Route? {
        if let known = routes[UTF8Key(topic)] { return known }
        var route: Route?
        let new = try pattern.replacingFirstMatch(in: topic, with: replacement)
        if pattern.matches(topic), !new.isEmpty {
            let table = try keyPattern?.replacingFirstMatch(in: topic, with: keyReplacement)
            route = Route(topic: new, table: table ?? topic)
        }
        routes[UTF8Key(topic)] = .some(route)
        return route
    }

    // MARK: Schemas

    private static func isRow(_ field: ConnectField) -> Bool {
        (field.name == "before" || field.name == "after") && field.schema.type == .struct
    }

    private mutating func keySchema(
        _ old: ConnectSchema, _ topic: String
    ) throws(DataError) -> ConnectSchema {
        let id = RoutedSchema(schema: old, topic: UTF8Key(topic))
        if let known = keySchemas[id] { return known }
        var builder = renamed(old, "\(topic).Key")
        if let keyField { builder.field(keyField, .string) }
        let schema = try builder.build()
        keySchemas[id] = schema
        return schema
    }

    private mutating func envelopeSchema(
        _ old: ConnectSchema, _ topic: String
    ) throws(DataError) -> ConnectSchema {
        let id = RoutedSchema(schema: old, topic: UTF8Key(topic))
        if let known = envelopes[id] { return known }
        var builder = renamed(old, "\(topic).Envelope")
        for field in old.fields where Self.isRow(field) {
            builder.fields[field.index].schema = try renamed(field.schema, "\(topic).Value").build()
        }
        let schema = try builder.build()
        envelopes[id] = schema
        return schema
    }

    private func renamed(_ schema: ConnectSchema, _ name: String) -> SchemaBuilder {
        var builder = SchemaBuilder(schema)
        builder.defaultValue = .null
        builder.name = adjustment == "none" ? name : adjusted(name)
        return builder
    }

    /// Replaces the characters that are not valid in an Avro name.
    private func adjusted(_ name: String) -> String {
        let escapes = adjustment == "avro_unicode"
        var text = ""
        for (index, unit) in name.utf16.enumerated() {
            let isLetter = (65...90).contains(unit) || (97...122).contains(unit)
            let isDigitOrDot = (48...57).contains(unit) || unit == 46
            if isLetter || (unit == 95 && !escapes) || (index > 0 && isDigitOrDot) {
                text.unicodeScalars.append(Unicode.Scalar(UInt8(unit)))
            } else if escapes {
                text += (unit < 0x100 ? "_u00" : "_u") + String(unit, radix: 16)
            } else {
                // A leading digit is kept after the underscore.
                text += (48...57).contains(unit) ? "_\(unit - 48)" : "_"
            }
        }
        return text
    }
}
