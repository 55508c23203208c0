import KafkaText
import KafkaWire
import SchemaLanguages

/// Encodes Connect data as Protobuf messages, using the plan that `ProtobufSchemaGenerator`
/// builds for its schema.
struct ProtobufDataWriter {
    let ignoresDefaults: Bool

    /// Encodes a non-null value as a message.
    ///
    /// - Throws: `DataError` naming the field that does not match its schema.
    func message(
        _ value: ConnectValue, _ schema: ConnectSchema, _ plan: ProtobufPlan
    ) throws(DataError) -> ProtobufWriter {
        var writer = ProtobufWriter()
        switch (plan, value) {
        case (.message(let parts), .struct(let value)):
            guard value.schema == schema else {
                throw DataError(
                    "the struct's own schema differs from the expected schema (\(schema))")
            }
            try write(value, parts, to: &writer)
        case (.wrapped(let scalar), _):
            // Encode the value of a `UInt32Value` wrapper as a signed int32, like that of
            // `Int32Value`.
            let (value, plain) = Self.signed(value, scalar)
            let part = ProtobufPlan.Part(number: 1, plan: .scalar(plain), hasPresence: false)
            try write(value, schema, part, to: &writer)
        case (.decimal, .decimal(let value)): Self.write(value, to: &writer)
        case (.date, .date(let time)):
            let days = try LogicalType.date.number(ofDate: time)
            let date = CalendarDate(milliseconds: days * LogicalType.millisecondsPerDay)
            Self.write([date.year, date.month, date.day], to: &writer)
        case (.time, .date(let given)):
            let time = Int(try LogicalType.time.number(ofDate: given)) % 86_400_000
            let seconds = time / 1000
            Self.write(
                [seconds / 3600, seconds / 60 % 60, seconds % 60, time % 1000 * 1_000_000],
                to: &writer)
        case (.timestamp, .date(let time)):
            let seconds = time / 1000
            let rest = time % 1000
            let isBefore = rest < 0
            Self.write(
                [Int(seconds) - (isBefore ? 1 : 0), Int(rest + (isBefore ? 1000 : 0)) * 1_000_000],
                to: &writer)
        default: throw Self.mismatch(value, schema)
        }
        return writer
    }

    private static func mismatch(_ value: ConnectValue, _ schema: ConnectSchema) -> DataError {
        DataError("expected a value of schema \(schema), got a value of type \(value.typeName)")
    }

    /// Writes the numbers as fields 1, 2, …, omitting zeros.
    private static func write(_ numbers: [Int], to writer: inout ProtobufWriter) {
        for (index, number) in numbers.enumerated() where number != 0 {
            writer.varint(index + 1, UInt64(bitPattern: Int64(number)))
        }
    }

    private static func write(_ value: ConnectDecimal, to writer: inout ProtobufWriter) {
        writer.data(1, value.unscaled)
        writer.varint(2, UInt64(value.digits.count))
        if value.scale != 0 { writer.varint(3, UInt64(bitPattern: Int64(value.scale))) }
    }

    private static func signed(
        _ value: ConnectValue, _ scalar: ProtobufScalar
    ) -> (ConnectValue, ProtobufScalar) {
        guard scalar == .uint32, let number = value.integer else { return (value, scalar) }
        return (.int64(Int64(Int32(truncatingIfNeeded: number))), .int32)
    }

    // MARK: Fields

    private func write(
        _ value: ConnectStruct, _ parts: ProtobufPlan.Parts, to writer: inout ProtobufWriter
    ) throws(DataError) {
        var pieces: [(number: Int, writer: ProtobufWriter)] = []
        for field in value.schema.fields {
            var part = parts.parts[field.index]
            var schema = field.schema
            var member = ignoresDefaults ? value.values[field.index] : value.value(of: field)
            if member.isNull { continue }
            do throws(DataError) {
                if case .union(let members) = part.plan {
                    (part, schema, member) = try chosen(member, members)
                }
                guard !parts.isOrdered else {
                    try write(member, schema, part, to: &writer)
                    continue
                }
                var piece = ProtobufWriter()
                try write(member, schema, part, to: &piece)
                pieces.append((part.number, piece))
            } catch { throw DataError("field \(field.name): \(error)") }
        }
        for piece in pieces.sorted(by: { $0.number < $1.number }) { writer.append(piece.writer) }
    }

    /// Returns the member of a union that is set.
    private func chosen(
        _ value: ConnectValue, _ members: [ProtobufPlan.Part]
    ) throws(DataError) -> (ProtobufPlan.Part, ConnectSchema, ConnectValue) {
        guard let union = value.struct else {
            throw DataError("the value of a Protobuf oneof must be a struct")
        }
        for field in union.schema.fields {
            let member = ignoresDefaults ? union.values[field.index] : union.value(of: field)
            if !member.isNull { return (members[field.index], field.schema, member) }
        }
        throw DataError("all branches of a union are null, but one must have a value")
    }

    private func write(
        _ value: ConnectValue, _ schema: ConnectSchema, _ part: ProtobufPlan.Part,
        to writer: inout ProtobufWriter
    ) throws(DataError) {
        switch (part.plan, value) {
        case (.list(let plan), .array(let elements)):
            try write(elements, schema.valueSchema ?? .string, plan, part.number, to: &writer)
        case (.map(let parts), .map(let map)):
            for entry in map.entries {
                var message = ProtobufWriter()
                let sides = [(entry.key, schema.keySchema), (entry.value, schema.valueSchema)]
                for (part, side) in zip(parts.parts, sides) where !side.0.isNull {
                    try write(side.0, side.1 ?? .string, part, to: &message)
                }
                writer.message(part.number, message)
            }
        case (.scalar, _), (.enumeration, _):
            guard value.type == schema.type else { throw Self.mismatch(value, schema) }
            if part.hasPresence || !Self.isDefault(value, part.plan) {
                try write(value, part.plan, part.number, to: &writer)
            }
        case (.list, _), (.map, _): throw Self.mismatch(value, schema)
        default: writer.message(part.number, try message(value, schema, part.plan))
        }
    }

    private func write(
        _ elements: [ConnectValue], _ schema: ConnectSchema, _ plan: ProtobufPlan, _ number: Int,
        to writer: inout ProtobufWriter
    ) throws(DataError) {
        var packed = ProtobufWriter()
        for element in elements {
            guard !element.isNull else {
                throw DataError("a repeated Protobuf field cannot contain null")
            }
            switch plan {
            case .scalar, .enumeration:
                guard element.type == schema.type else { throw Self.mismatch(element, schema) }
                if plan.isPacked {
                    try Self.number(element, plan).append(to: &packed)
                } else {
                    try write(element, plan, number, to: &writer)
                }
            default: writer.message(number, try message(element, schema, plan))
            }
        }
        if !packed.bytes.isEmpty { writer.message(number, packed) }
    }

    // MARK: Primitives

    private func write(
        _ value: ConnectValue, _ plan: ProtobufPlan, _ number: Int,
        to writer: inout ProtobufWriter
    ) throws(DataError) {
        switch (plan, value) {
        case (.scalar, .string(let text)): writer.string(number, text)
        case (.scalar, .bytes(let data)): writer.data(number, data)
        default: try Self.number(value, plan).write(number, to: &writer)
        }
    }

    private static func isDefault(_ value: ConnectValue, _ plan: ProtobufPlan) -> Bool {
        switch value {
        case .boolean(let value): return !value
        case .string(let text):
            guard case .enumeration(let numbers) = plan else { return text.isEmpty }
            return numbers[text] == 0
        case .bytes(let data): return data.isEmpty
        case .float32(let value): return value.bitPattern == 0
        case .float64(let value): return value.bitPattern == 0
        default: return value.integer == 0
        }
    }

    private static func number(
        _ value: ConnectValue, _ plan: ProtobufPlan
    ) throws(DataError) -> ProtobufNumber {
        switch (plan, value) {
        case (.enumeration(let numbers), .string(let name)):
            guard let number = numbers[name] else {
                throw DataError(
                    "\(name) is not a symbol of the enum; expected one of "
                        + "\(numbers.keys.sorted().joined(separator: ", "))"
                )
            }
            return .varint(UInt64(bitPattern: Int64(number)))
        case (_, .boolean(let value)): return .varint(value ? 1 : 0)
        case (_, .float32(let value)): return .fixed32(value.bitPattern)
        case (_, .float64(let value)): return .fixed64(value.bitPattern)
        default: break
        }
        guard let number = value.integer else {
            throw DataError("expected a number, got a value of type \(value.typeName)")
        }
        if case .scalar(let scalar) = plan { return ProtobufNumber(number, scalar) }
        return .varint(UInt64(bitPattern: number))
    }
}
