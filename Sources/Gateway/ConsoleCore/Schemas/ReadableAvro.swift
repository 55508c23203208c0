import KafkaText
import SchemaLanguages

/// Converts between Avro's JSON encoding and the JSON that people read and write, in which unions
/// do not name their branch, and logical types are decimals, dates and UUIDs.
struct ReadableAvro {
    let schema: AvroSchema

    /// Returns the logical type of a primitive type, a fixed type or a record.
    func logicalType(_ type: AvroType) -> AvroLogicalType? {
        if case .primitive(let primitive, let attributes) = type {
            return AvroLogicalType(attributes, on: primitive.rawValue)
        }
        guard case .named(let name) = type, let definition = schema.definitions[name] else {
            return nil
        }
        if name == "io.debezium.data.VariableScaleDecimal",
            case .record(let fields, _) = definition.kind, fields.count == 2,
            fields.map({ "\($0.type.name) \($0.name)" }) == ["int scale", "bytes value"]
        {
            return .variableScaleDecimal
        }
        guard case .fixed(let size) = definition.kind else { return nil }
        return AvroLogicalType(definition.properties, on: "fixed", size: size)
    }

    /// Returns the readable form of a value that was decoded with named branches.
    func readable(_ value: JSONValue, _ type: AvroType) -> JSONValue {
        if let logical = logicalType(type) { return logical.readable(value) ?? value }
        switch (type, value) {
        case (.array(let items, _), .array(let elements)):
            return .array(elements.map { readable($0, items) })
        case (.map(let values, _), .object(let object)):
            return .object(JSONObject(object.members.map { ($0.name, readable($0.value, values)) }))
        case (.union(let branches), _):
            guard let (branch, inner) = Self.namedBranch(value, branches) else { return value }
            return readable(inner, branch)
        case (.named(let name), .object(let object)):
            guard case .record(let fields, _)? = schema.definitions[name]?.kind else {
                return value
            }
            let members = fields.map { ($0.name, readable(object[$0.name] ?? .null, $0.type)) }
            return .object(JSONObject(members))
        default: return value
        }
    }

    private static func namedBranch(
        _ value: JSONValue, _ branches: [AvroType]
    ) -> (AvroType, JSONValue)? {
        guard let members = value.object?.members, members.count == 1,
            let branch = branches.first(where: { $0.name.hasSameBytes(as: members[0].name) })
        else { return nil }
        return (branch, members[0].value)
    }

    /// Returns a readable value in Avro's JSON encoding. A union takes the branch that the value
    /// names, or else the first that fits.
    ///
    /// - Throws: `DataError` that names the mismatched field or the exceeded limit.
    func underlying(
        _ value: JSONValue, _ type: AvroType, _ budget: SchemaBudget, depth: Int = 0
    ) throws(DataError) -> JSONValue {
        try budget.spend()
        guard depth <= 2 * SchemaLimits.depth else {
            throw DataError("the value is nested deeper than \(2 * SchemaLimits.depth) types")
        }
        // A variable-scale decimal that is out of range is shown, and accepted, as its record.
        if let logical = logicalType(type), logical != .variableScaleDecimal || value.object == nil
        {
            try budget.spend(16)
            let converted = try logical.underlying(value)
            return logical == .variableScaleDecimal
                ? converted : try checked(converted, type, budget)
        }
        switch (type, value) {
        case (.array(let items, _), .array(let elements)):
            var converted: [JSONValue] = []
            for element in elements {
                converted.append(try underlying(element, items, budget, depth: depth + 1))
            }
            return .array(converted)
        case (.map(let values, _), .object(let object)):
            var converted = JSONObject()
            for member in object.members {
                converted[member.name] = try underlying(
                    member.value, values, budget, depth: depth + 1)
            }
            return .object(converted)
        case (.union(let branches), _): return try union(value, branches, budget, depth + 1)
        case (.named(let name), .object(let object)):
            guard case .record(let fields, _)? = schema.definitions[name]?.kind else { break }
            return try record(object, name, fields, budget, depth + 1)
        default: break
        }
        return try checked(value, type, budget)
    }

    private func record(
        _ object: JSONObject, _ name: String, _ fields: [AvroField], _ budget: SchemaBudget,
        _ depth: Int
    ) throws(DataError) -> JSONValue {
        try budget.spend(fields.count / 4)
        var converted = JSONObject()
        for field in fields {
            guard let value = object[field.name] else {
                if field.defaultValue != nil { continue }
                throw DataError("field \(field.name) of \(name) is missing and has no default")
            }
            do throws(DataError) {
                converted[field.name] = try underlying(value, field.type, budget, depth: depth)
            } catch { throw DataError("field \(field.name.prefix(100)): \(error)") }
        }
        if let extra = object.members.first(where: { converted[$0.name] == nil }) {
            throw DataError("record \(name) has no field \(extra.name)")
        }
        return .object(converted)
    }

    private func union(
        _ value: JSONValue, _ branches: [AvroType], _ budget: SchemaBudget, _ depth: Int
    ) throws(DataError) -> JSONValue {
        try budget.spend(branches.count / 4)
        let isNull = { (type: AvroType) in
            if case .primitive(.null, _) = type { true } else { false }
        }
        if value == .null, branches.contains(where: isNull) { return value }
        let named = Self.namedBranch(value, branches).map { [$0] } ?? []
        let candidates = named + branches.filter { !isNull($0) }.map { ($0, value) }
        var reasons: [String] = []
        for (branch, inner) in candidates {
            do throws(DataError) {
                let converted = try underlying(inner, branch, budget, depth: depth)
                return .object(JSONObject([(branch.name, converted)]))
            } catch { if reasons.count < 3 { reasons.append("\(error.description.prefix(300))") } }
            // Pays for the message, and throws if the failure was that the budget is spent.
            try budget.spend(64)
        }
        if candidates.count == 1 { throw DataError(reasons[0]) }
        throw DataError(
            "the value matches no branch of the union (\(reasons.joined(separator: "; ")))")
    }

    /// Returns `value` if it is valid for a type without parts.
    private func checked(
        _ value: JSONValue, _ type: AvroType, _ budget: SchemaBudget
    ) throws(DataError) -> JSONValue {
        if try fits(value, type, budget) { return value }
        let shown = value.object == nil && value.array == nil ? value.description : value.kind
        try budget.spend(on: shown)
        throw DataError("\(shown.prefix(100)) is not a valid \(type.name)")
    }

    private func fits(
        _ value: JSONValue, _ type: AvroType, _ budget: SchemaBudget
    ) throws(DataError) -> Bool {
        try budget.spend(on: value.string ?? "")
        switch type {
        case .primitive(.null, _): return value == .null
        case .primitive(.boolean, _): return value.boolean != nil
        case .primitive(.int, _): return value.int64.flatMap(Int32.init(exactly:)) != nil
        case .primitive(.long, _): return value.int64 != nil
        case .primitive(.float, _), .primitive(.double, _):
            return value.double != nil || ["NaN", "Infinity", "-Infinity"].contains(value.string)
        case .primitive(.string, _): return value.string != nil
        case .primitive(.bytes, _): return value.avroBytes != nil
        case .named(let name):
            switch schema.definitions[name]?.kind {
            case .enumeration(let symbols, _)?:
                try budget.spend(symbols.count / 64)
                return value.string.map(symbols.containsBytes) ?? false
            case .fixed(let size)?: return value.avroBytes?.count == size
            default: return false
            }
        default: return false
        }
    }
}
