import KafkaText

/// Writes decoded values as JSON.
extension Values {
    /// Returns a value as a string of JSON.
    ///
    /// - Parameter isReadable: whether decimals become numbers, and dates and times ISO 8601.
    ///   Otherwise logical types keep their encoded form.
    mutating func jsonText(
        _ value: Value, _ shape: Shape, in shapes: Shapes, isReadable: Bool = false
    ) throws(DataError) -> Value {
        var text: [UInt8] = []
        try write(value, shape, shapes, isReadable, to: &text)
        let stored = store(.string, text)
        try checkSize()
        return stored
    }

    private mutating func write(
        _ value: Value, _ shape: Shape, _ shapes: Shapes, _ isReadable: Bool, to out: inout [UInt8]
    ) throws(DataError) {
        try checkSize(adding: out.count)
        if isReadable, writeLogical(value, shape, shapes, to: &out) { return }
        switch value.kind {
        case .string:
            guard let text = text(value) else { throw DataError("a string is not valid UTF-8") }
            out.append(quoted: text)
        case .bytes: out.append(quoted: Base64.encode(Array(bytes[value.range])))
        case .integer where shape.kind == .enumeration && shape.meaning == .json:
            out += "null".utf8
        case .integer where shape.kind == .enumeration:
            out.append(quoted: shapes.symbol(value.bits, of: shape))
        case .float where !value.real.isFinite, .double where !value.real.isFinite:
            out.append(quoted: describe(value))
        case .list:
            out.append(.bracket)
            let element = shapes[shapes.element(of: shape)]
            for (position, index) in children(of: value).enumerated() {
                if position > 0 { out.append(.comma) }
                try write(self[index], element, shapes, isReadable, to: &out)
            }
            out.append(.closingBracket)
        case .record, .object: try writeMembers(value, shape, shapes, isReadable, to: &out)
        case .number, .bigInteger: out += bytes[value.range]
        default: out += describe(value).utf8
        }
    }

    /// Writes a decimal, a date or a time. Returns false for other values, and for invalid ones.
    private mutating func writeLogical(
        _ value: Value, _ shape: Shape, _ shapes: Shapes, to out: inout [UInt8]
    ) -> Bool {
        if shape.unit == .timestampNanos, value.kind == .integer {
            let fraction = (value.bits % 1_000_000_000 + 1_000_000_000) % 1_000_000_000
            let seconds = Int64((Int128(value.bits) - Int128(fraction)) / 1_000_000_000)
            out.append(quoted: ISOInstant(seconds: seconds, nanoseconds: Int32(fraction)).text())
            return true
        }
        let isDecimal = shape.meaning == .decimal || shape.meaning == .variableDecimal
        guard isDecimal || shape.unit != nil, let meant = try? interpret(value, shape, in: shapes)
        else { return false }
        if meant.kind == .decimal, let text = decimalText(meant) {
            out += text.utf8
            return true
        }
        guard let text = TimeText.text(of: meant) else { return false }
        out.append(quoted: text)
        return true
    }

    private mutating func writeMembers(
        _ value: Value, _ shape: Shape, _ shapes: Shapes, _ isReadable: Bool, to out: inout [UInt8]
    ) throws(DataError) {
        var members = try members(of: value, shape, in: shapes)
        let isUnwrapped = value.kind == .record && [.json, .wrapper].contains(shape.meaning)
        if isUnwrapped || shape.kind == .union { members.removeAll { $0.value.kind == .null } }
        if isUnwrapped {
            let inner = shapes[members.first?.shape ?? Shapes.any]
            return try write(members.first?.value ?? Value(), inner, shapes, isReadable, to: &out)
        }
        out.append(.brace)
        for (position, member) in members.enumerated() {
            if position > 0 { out.append(.comma) }
            out.append(quoted: member.name)
            out.append(.colon)
            let isDeclared = value.kind == .object && shape.kind == .record
            let inner = isDeclared ? shapes.member(named: member.name, of: shape) : member.shape
            try write(member.value, shapes[inner], shapes, isReadable, to: &out)
        }
        out.append(.closingBrace)
    }
}
