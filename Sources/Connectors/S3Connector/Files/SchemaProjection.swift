import KafkaText
import MartletConnect

/// Converts values to the schema of an open file, so that records of another version of that schema
/// do not start a new file (`schema.compatibility`).
struct SchemaProjection {
    private enum Direction { case none, toNewer, toOlder }

    private let direction: Direction
    /// The most recent pair of schemas and whether it is compatible, as a cache.
    private var last: (source: ConnectSchema, target: ConnectSchema, fits: Bool)?

    init(compatibility: String) {
        switch compatibility.uppercased() {
        case "BACKWARD", "FULL": direction = .toNewer
        case "FORWARD": direction = .toOlder
        default: direction = .none
        }
    }

    /// Returns the value in the target schema. Returns nil if it already has that schema, if a
    /// schema has no version, or if the schemas are not compatible.
    mutating func project(_ data: SchemaAndValue, to target: ConnectSchema?) -> SchemaAndValue? {
        guard direction != .none, let source = data.schema, let target, source != target,
            let from = source.version, let to = target.version,
            direction == .toNewer ? from <= to : from >= to
        else { return nil }
        if last?.source != source || last?.target != target {
            last = (source, target, Self.fits(source, target))
        }
        guard last?.fits == true else { return nil }
        return SchemaAndValue(target, Self.value(data.value, in: target))
    }

    // MARK: Schemas

    /// The numeric types. Each can be converted to those after it.
    private static let numbers: [SchemaType] = [.int8, .int16, .int32, .int64, .float32, .float64]

    private static func fits(_ source: ConnectSchema, _ target: ConnectSchema) -> Bool {
        let widens = numbers.drop { $0 != source.type }.contains(target.type)
        guard source.type == target.type || widens, source.name.hasSameBytes(as: target.name),
            parametersFit(source, target), !source.isOptional || mayBeAbsent(target)
        else { return false }
        if let from = source.keySchema, let to = target.keySchema, !fits(from, to) { return false }
        if let from = source.valueSchema, let to = target.valueSchema { return fits(from, to) }
        return target.fields.allSatisfy { field in
            source.field(field.name).map { fits($0.schema, field.schema) }
                ?? mayBeAbsent(field.schema)
        }
    }

    private static func mayBeAbsent(_ schema: ConnectSchema) -> Bool {
        schema.isOptional || !schema.defaultValue.isNull
    }

    /// Returns whether the parameters are equal, apart from documentation and aliases. An enum,
    /// whose symbols are parameters, may gain symbols.
    private static func parametersFit(_ source: ConnectSchema, _ target: ConnectSchema) -> Bool {
        let from = significantParameters(source)
        let to = significantParameters(target)
        return from.contains { $0.name.hasSuffix(".Enum") } ? from.isSubset(of: to) : from == to
    }

    private static func significantParameters(
        _ schema: ConnectSchema
    ) -> Set<ConnectSchema.Parameter> {
        let prefixes = ["connect.record.", "io.confluent.connect.avro.field.doc."]
        return Set(
            schema.parameters.filter { parameter in
                !prefixes.contains { parameter.name.hasBytePrefix($0) }
            })
    }

    // MARK: Values

    private static func value(_ value: ConnectValue, in schema: ConnectSchema?) -> ConnectValue {
        guard let schema else { return value }
        switch value {
        case .null: return schema.isOptional ? .null : schema.defaultValue
        case .struct(let source):
            let values = schema.fields.map { Self.value(source[$0.name] ?? .null, in: $0.schema) }
            return .struct(ConnectStruct(schema, values))
        case .array(let elements):
            return .array(elements.map { Self.value($0, in: schema.valueSchema) })
        case .map(let map):
            var entries = UniqueEntries()
            for entry in map.entries {
                entries.set(
                    Self.value(entry.key, in: schema.keySchema),
                    Self.value(entry.value, in: schema.valueSchema))
            }
            return .map(ConnectMap(uniqueEntries: entries.entries))
        case .float32(let number) where schema.type == .float64: return .float64(Double(number))
        default: return value.integer.map { widened($0, to: schema.type) } ?? value
        }
    }

    private static func widened(_ number: Int64, to type: SchemaType) -> ConnectValue {
        switch type {
        case .int8: .int8(Int8(truncatingIfNeeded: number))
        case .int16: .int16(Int16(truncatingIfNeeded: number))
        case .int32: .int32(Int32(truncatingIfNeeded: number))
        case .float32: .float32(Float(number))
        case .float64: .float64(Double(number))
        default: .int64(number)
        }
    }
}
