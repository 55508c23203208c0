import KafkaText
import KafkaWire
import SchemaLanguages

/// Decodes Protobuf messages, using the mapping that `ProtobufStructBuilder` builds for their type.
struct ProtobufDataReader: Sendable {
    let node: ProtobufStructs.Node
    let schema: ConnectSchema
    /// Whether unset messages are read as structs of default values.
    let fillsMessages: Bool

    /// - Parameter start: the index of the message's first byte.
    /// - Throws: `DataError` naming the malformed field.
    func read(_ bytes: [UInt8], from start: Int) throws(DataError) -> SchemaAndValue {
        var decoder = MessageDecoder(
            fillsMessages: fillsMessages, budget: ValueBudget(byteCount: bytes.count))
        return SchemaAndValue(
            schema, try decoder.message(bytes, [start..<bytes.count], node, schema, 0))
    }
}

/// Decodes the Protobuf messages of one Kafka record, and limits the number of values that they
/// expand to.
private struct MessageDecoder {
    let fillsMessages: Bool
    var budget: ValueBudget

    private typealias Field = ProtobufStructs.Field

    // MARK: Messages

    /// Decodes a message from the byte `ranges`. If a message field occurs more than once on the
    /// wire, its occurrences are concatenated, which merges them as Protobuf specifies.
    mutating func message(
        _ bytes: [UInt8], _ ranges: [Range<Int>], _ node: ProtobufStructs.Node,
        _ schema: ConnectSchema, _ depth: Int
    ) throws(DataError) -> ConnectValue {
        guard depth < SchemaLimits.depth else {
            throw DataError("Protobuf messages are nested deeper than \(SchemaLimits.depth) levels")
        }
        let joined = ranges.count == 1 ? bytes : ranges.flatMap { bytes[$0] }
        let reader = ProtobufReader(joined, ranges.count == 1 ? ranges[0] : joined.indices)
        switch node {
        case .message(let structs): return try structure(reader, structs, schema, depth)
        case .wrapped(let scalar): return try wrapped(reader, scalar, schema)
        case .decimal:
            let parts = try Self.parts(reader)
            return .decimal(
                ConnectDecimal(
                    unscaled: parts.data, scale: Int32(truncatingIfNeeded: parts.numbers[3] ?? 0)))
        case .date, .time, .timestamp:
            return .date(try Self.milliseconds(try Self.parts(reader).numbers, node))
        case .scalar, .enumeration, .map:
            throw DataError("the schema \(schema) does not describe a Protobuf message")
        }
    }

    private mutating func structure(
        _ reader: ProtobufReader, _ structs: ProtobufStructs, _ schema: ConnectSchema, _ depth: Int
    ) throws(DataError) -> ConnectValue {
        let found = try values(reader, structs, depth)
        var values = [ConnectValue](repeating: .null, count: schema.fields.count)
        var place = 0
        var index = 0
        while index < structs.fields.count {
            let field = structs.fields[index]
            if let union = field.union, union >= 0 {
                let end =
                    structs.fields[index...].firstIndex { $0.union != union }
                    ?? structs.fields.count
                let members = (index..<end).map { found[$0] ?? .null }
                if members.contains(where: { !$0.isNull }) {
                    values[place] = .struct(ConnectStruct(schema.fields[place].schema, members))
                }
                index = end
            } else {
                values[place] = try present(found[index], field, depth)
                index += 1
            }
            place += 1
        }
        return .struct(ConnectStruct(schema, values))
    }

    /// Returns the decoded value of each field, or nil for an absent field.
    private mutating func values(
        _ given: ProtobufReader, _ structs: ProtobufStructs, _ depth: Int
    ) throws(DataError) -> [ConnectValue?] {
        try budget.charge(structs.fields.count)
        var reader = given
        var values = [ConnectValue?](repeating: nil, count: structs.fields.count)
        var ranges: [Int: [Range<Int>]] = [:]
        var lists: [Int: [ConnectValue]] = [:]
        var maps: [Int: UniqueEntries] = [:]
        while let (number, value) = try reader.next() {
            guard let index = structs.indexes[number] else { continue }
            let field = structs.fields[index]
            do throws(DataError) {
                if let union = field.union {
                    try budget.charge(structs.fields.count / 16)
                    // In a oneof, the last member on the wire wins.
                    for (other, field) in structs.fields.enumerated()
                    where other != index && field.union == union {
                        values[other] = nil
                        ranges[other] = nil
                    }
                }
                if case .map(let entry) = field.node {
                    guard case .range(let range) = value else { throw Self.wireTypeMismatch }
                    let sides = try self.values(
                        ProtobufReader(reader.bytes, range), entry, depth + 1)
                    let key = entry.fields[0]
                    let side = entry.fields[1]
                    maps[index, default: UniqueEntries()].set(
                        sides[0] ?? key.defaultValue,
                        try present(sides[1], side, depth, isNeeded: true))
                } else if field.isList {
                    try append(value, reader.bytes, field, to: &lists[index, default: []], depth)
                } else if case .range(let range) = value, field.node.isMessage {
                    ranges[index, default: []].append(range)
                } else {
                    values[index] = try primitive(value, reader.bytes, field.node, field.schema)
                }
            } catch { throw DataError("field \(field.name): \(error)") }
        }
        for (index, ranges) in ranges {
            let field = structs.fields[index]
            do throws(DataError) {
                values[index] = try message(
                    reader.bytes, ranges, field.node, field.schema, depth + 1)
            } catch { throw DataError("field \(field.name): \(error)") }
        }
        for (index, list) in lists { values[index] = .array(list) }
        for (index, map) in maps { values[index] = .map(JavaHashOrder.filled(map.entries)) }
        return values
    }

    private static let wireTypeMismatch = DataError(
        "the Protobuf wire type does not match the field's type")

    private mutating func append(
        _ value: ProtobufReader.Value, _ bytes: [UInt8], _ field: Field,
        to list: inout [ConnectValue], _ depth: Int
    ) throws(DataError) {
        let schema = field.schema.valueSchema ?? field.schema
        guard case .range(let range) = value else {
            list.append(try primitive(value, bytes, field.node, schema))
            return
        }
        if field.node.isMessage {
            list.append(try message(bytes, [range], field.node, schema, depth + 1))
        } else if let kind = field.node.packedKind {
            var reader = ProtobufReader(bytes, range)
            while !reader.isAtEnd {
                list.append(
                    try self.value(ProtobufNumber(packed: kind, &reader), field.node, schema))
            }
        } else {
            list.append(try primitive(value, bytes, field.node, schema))
        }
    }

    /// Returns a field's decoded value, or its default if it is absent.
    ///
    /// - Parameter isNeeded: whether the value must not be null.
    private mutating func present(
        _ found: ConnectValue?, _ field: Field, _ depth: Int, isNeeded: Bool = false
    ) throws(DataError) -> ConnectValue {
        if let found { return found }
        try budget.charge(field.defaultValue.weight - 1)
        if field.isList { return .array([]) }
        switch field.node {
        case .map: return .map(ConnectMap())
        case .scalar, .enumeration:
            return field.isNullable && !fillsMessages ? .null : field.defaultValue
        case .wrapped: return isNeeded || fillsMessages ? field.defaultValue : .null
        case .message:
            guard isNeeded || fillsMessages else { return .null }
            return try message([], [0..<0], field.node, field.schema, depth + 1)
        case .decimal, .date, .time, .timestamp: return .null
        }
    }

    // MARK: Values

    private func wrapped(
        _ given: ProtobufReader, _ scalar: ProtobufScalar, _ schema: ConnectSchema
    ) throws(DataError) -> ConnectValue {
        var reader = given
        var found: ConnectValue?
        while let (number, value) = try reader.next() {
            guard number == 1 else { continue }
            found = try primitive(value, reader.bytes, .scalar(scalar), schema)
        }
        if let found { return found }
        switch schema.type {
        case .string: return .string("")
        case .bytes: return .bytes([])
        default: return try value(.varint(0), .scalar(scalar), schema)
        }
    }

    private func primitive(
        _ value: ProtobufReader.Value, _ bytes: [UInt8], _ node: ProtobufStructs.Node,
        _ schema: ConnectSchema
    ) throws(DataError) -> ConnectValue {
        if case .range(let range) = value {
            switch node {
            case .scalar(.bytes): return .bytes(Array(bytes[range]))
            case .scalar(.string):
                guard let text = String(validating: bytes[range], as: UTF8.self) else {
                    throw DataError("a Protobuf string is not valid UTF-8")
                }
                return .string(text)
            default: throw Self.wireTypeMismatch
            }
        }
        guard let number = ProtobufNumber(value), let kind = node.packedKind, number.fits(kind)
        else { throw Self.wireTypeMismatch }
        return try self.value(number, node, schema)
    }

    private func value(
        _ number: ProtobufNumber, _ node: ProtobufStructs.Node, _ schema: ConnectSchema
    ) throws(DataError) -> ConnectValue {
        switch node {
        case .scalar(.bool): return .boolean(number.bits != 0)
        case .scalar(.float):
            return .float32(Float(bitPattern: UInt32(truncatingIfNeeded: number.bits)))
        case .scalar(.double): return .float64(Double(bitPattern: number.bits))
        case .scalar(let scalar): return .integer(number.integer(scalar), schema.type)
        case .enumeration(let type, let names):
            let number = Int32(truncatingIfNeeded: number.bits)
            guard let names else { return .int32(number) }
            return .string(names[Int(number)] ?? "UNKNOWN_ENUM_VALUE_\(type)_\(number)")
        default: throw Self.wireTypeMismatch
        }
    }

    // MARK: Well-known types

    /// Returns a message's varint fields by field number, and the bytes of field 1.
    private static func parts(
        _ given: ProtobufReader
    ) throws(DataError) -> (numbers: [Int: Int64], data: [UInt8]) {
        var reader = given
        var numbers: [Int: Int64] = [:]
        var data: [UInt8] = []
        while let (number, value) = try reader.next() {
            switch value {
            case .range(let range) where number == 1: data = Array(reader.bytes[range])
            case .varint(let bits): numbers[number] = Int64(bitPattern: bits)
            default: throw wireTypeMismatch
            }
        }
        return (numbers, data)
    }

    private static func milliseconds(
        _ numbers: [Int: Int64], _ node: ProtobufStructs.Node
    ) throws(DataError) -> Int64 {
        let parts = (1...4).map { numbers[$0] ?? 0 }
        switch node {
        case .date:
            guard (1...9999).contains(parts[0]), (1...12).contains(parts[1]),
                (1...31).contains(parts[2]),
                case let days = CalendarDate.days(Int(parts[0]), Int(parts[1]), Int(parts[2])),
                case let time = Int64(days) * LogicalType.millisecondsPerDay,
                CalendarDate(milliseconds: time).day == parts[2]
            else { throw DataError("\(parts[0])-\(parts[1])-\(parts[2]) is not a valid date") }
            return time
        case .time:
            guard (0..<24).contains(parts[0]), (0..<60).contains(parts[1]),
                (0..<60).contains(parts[2]), (0..<1_000_000_000).contains(parts[3])
            else {
                throw DataError("\(parts[0]):\(parts[1]):\(parts[2]) is not a valid time of day")
            }
            return ((parts[0] * 60 + parts[1]) * 60 + parts[2]) * 1000 + parts[3] / 1_000_000
        default:
            // The valid range is the years 1 to 9999.
            guard (-62_135_596_800...253_402_300_799).contains(parts[0]),
                (0..<1_000_000_000).contains(parts[1])
            else {
                throw DataError(
                    "\(parts[0]) seconds and \(parts[1]) nanoseconds are not a valid timestamp")
            }
            return parts[0] * 1000 + parts[1] / 1_000_000
        }
    }
}

extension ProtobufStructs.Node {
    fileprivate var isMessage: Bool {
        switch self {
        case .scalar, .enumeration, .map: false
        default: true
        }
    }
}
