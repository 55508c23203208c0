import KafkaText

/// Writes data as the JSON that `JSONSchemaGenerator` describes.
struct JSONSchemaDataWriter {
    private var writer: JSONWriter
    private let settings: JSONSchemaSettings

    private var ignoresDefaults: Bool { settings.ignoresDefaults }
    var bytes: [UInt8] { writer.bytes }

    init(_ settings: JSONSchemaSettings) {
        writer = JSONWriter(decimalFormat: settings.decimalFormat, fillsDefaults: false)
        self.settings = settings
    }

    /// Appends a value.
    ///
    /// - Returns: false, with nothing appended, for a null that the schema does not allow.
    /// - Throws: `DataError` naming the field that does not match its schema.
    mutating func append(_ given: ConnectValue, _ schema: ConnectSchema) throws(DataError) -> Bool {
        let value = given.isNull && !ignoresDefaults ? schema.defaultValue : given
        switch value {
        case .null:
            guard schema.isOptional else { return false }
            writer.append("null")
        case .array(let elements) where schema.type == .array:
            if schema.valueSchema.map(settings.requires) == true, elements.contains(where: \.isNull)
            {
                throw DataError("null is not allowed")
            }
            writer.append("[")
            for (index, element) in elements.enumerated() {
                if index > 0 { writer.append(",") }
                try appendOrNull(element, schema.valueSchema)
            }
            writer.append("]")
        case .map(let map) where schema.type == .map: try append(map, schema)
        case .struct(let value) where schema.type == .struct:
            guard value.schema == schema else {
                throw DataError(
                    "the struct's own schema differs from the expected schema (\(schema))")
            }
            if JSONSchemaNames.isUnion(schema) { return try appendBranch(of: value) }
            try append(value)
        default: try writer.append(value, schema)
        }
        return true
    }

    private mutating func appendOrNull(
        _ value: ConnectValue, _ schema: ConnectSchema?
    ) throws(DataError) {
        if try !append(value, schema ?? .optionalString) { writer.append("null") }
    }

    private func member(_ value: ConnectStruct, _ field: ConnectField) -> ConnectValue {
        ignoresDefaults ? value.values[field.index] : value.value(of: field)
    }

    private mutating func appendBranch(of value: ConnectStruct) throws(DataError) -> Bool {
        for field in value.schema.fields {
            let member = member(value, field)
            if !member.isNull { return try append(member, field.schema) }
        }
        return try append(.null, value.schema)
    }

    private mutating func append(_ value: ConnectStruct) throws(DataError) {
        writer.append("{")
        var isFirst = true
        for field in value.schema.fields {
            let member = member(value, field)
            // Omit a required field whose value is null, instead of writing `null`.
            if member.isNull, !field.schema.isOptional { continue }
            if !isFirst { writer.append(",") }
            isFirst = false
            writer.append(raw: field.quotedName + [.colon])
            do throws(DataError) { try appendOrNull(member, field.schema) } catch {
                throw DataError("field \(field.name): \(error)")
            }
        }
        writer.append("}")
    }

    private mutating func append(_ map: ConnectMap, _ schema: ConnectSchema) throws(DataError) {
        let isObject = schema.keySchema?.type == .string && schema.keySchema?.isOptional == false
        writer.append(isObject ? "{" : "[")
        for (index, entry) in map.entries.enumerated() {
            if index > 0 { writer.append(",") }
            writer.append(isObject ? "" : "{\"key\":")
            try appendOrNull(entry.key, schema.keySchema)
            writer.append(isObject ? ":" : ",\"value\":")
            try appendOrNull(entry.value, schema.valueSchema)
            if !isObject { writer.append("}") }
        }
        writer.append(isObject ? "}" : "]")
    }
}
