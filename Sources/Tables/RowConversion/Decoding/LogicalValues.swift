import KafkaText

/// Conversions of decoded values. Each is exact, unless its comment states otherwise.
extension Values {
    /// Applies a shape's logical type. A value of an unexpected kind is returned unchanged.
    ///
    /// - Throws: `DataError` if the value is not valid for the logical type.
    mutating func interpret(_ value: Value, _ shape: Shape, in shapes: Shapes) throws(DataError)
        -> Value
    {
        switch (shape.meaning, value.kind) {
        // Debezium's numbers for PostgreSQL's infinite dates have overflowed: both are negative.
        case (.date, .integer) where value.bits == -622_191_234:
            return Value(.date, Int64(Int32.max))
        case (.date, .integer) where value.bits == -625_821_272:
            return Value(.date, -Int64(Int32.max))
        case (.date, .integer): return Value(.date, value.bits)
        case (.time, .integer): return try microseconds(.time, value, unit: shape.scale)
        // A shape without a unit declares a string.
        case (.timestamp, .integer) where shape.scale > 0,
            (.timestamptz, .integer) where shape.scale > 0:
            let kind = shape.meaning == .timestamp ? Value.Kind.timestamp : .timestamptz
            // PostgreSQL's infinities, which connectors write with or without scaling to the unit.
            let (scaled, overflows) = value.bits.multipliedReportingOverflow(by: Int64(shape.scale))
            let time = overflows ? value.bits : scaled
            if time == 9_223_372_036_825_200_000 { return Value(kind, .max) }
            if time == -9_223_372_036_832_400_000 { return Value(kind, -.max) }
            return try microseconds(kind, value, unit: shape.scale)
        case (.date, .record), (.time, .record), (.timestamptz, .record):
            return try time(message: value, shape, shapes)
        case (.decimal, .bytes), (.decimal, .string):
            return try decimal(value, scale: Int64(shape.scale))
        case (.decimal, .record), (.variableDecimal, .record), (.variableDecimal, .object):
            let scale = member("scale", of: value, shape, in: shapes)
            guard scale.kind == .integer else { throw DataError("a decimal has no scale") }
            return try decimal(member("value", of: value, shape, in: shapes), scale: scale.bits)
        case (.symbol, .integer):
            let symbol = store(.string, shapes.symbol(value.bits, of: shape).utf8)
            try checkSize()
            return symbol
        case (.wrapper, .record): return self[value.start]
        case (.presence, .record): return Value(.boolean, 1)
        case (.base64, .string): return try base64(value)
        case (.real, .string):
            let special = ["NaN": Double.nan, "Infinity": .infinity, "-Infinity": -.infinity]
            return text(value).flatMap { special[$0] }.map { Value(.float, real: $0) } ?? value
        case (.real, .number) where shape.kind == .float,
            (.real, .integer) where shape.kind == .float:
            // The text is the shortest form of a float, which need not be the float's exact value.
            guard let float = Float(describe(value)), float.isFinite else { return value }
            return Value(.float, real: Double(float))
        case (.pairs, .list):
            var map = Value(.object)
            for pair in children(of: value).map({ self[$0] }) {
                guard pair.kind == .list, pair.count == 2 else { return value }
                for index in children(of: pair) { link(index, to: &map) }
            }
            return map
        default: return value
        }
    }

    private func microseconds(_ kind: Value.Kind, _ value: Value, unit: Int) throws(DataError)
        -> Value
    {
        let (product, overflows) = value.bits.multipliedReportingOverflow(by: Int64(unit))
        if overflows { throw DataError("\(quote(value)) exceeds 64 bits in microseconds") }
        return Value(kind, product)
    }

    /// Converts Protobuf's Date, TimeOfDay and Timestamp. Nanoseconds are rounded down.
    private func time(message: Value, _ shape: Shape, _ shapes: Shapes) throws(DataError) -> Value {
        func part(_ name: String, _ range: ClosedRange<Int>) throws(DataError) -> Int {
            let part = member(name, of: message, shape, in: shapes)
            if part.kind == .integer, range.contains(Int(part.bits)) { return Int(part.bits) }
            throw DataError("its \(name) is \(quote(part)), which is outside \(range)")
        }
        if shape.meaning == .date {
            let year = try part("year", 1...9999)
            let month = try part("month", 1...12)
            let day = try part("day", 1...CalendarDate.length(ofMonth: month, in: year))
            return Value(.date, Int64(CalendarDate.days(year, month, day)))
        }
        let fraction = try part("nanos", 0...999_999_999) / 1000
        if shape.meaning == .time {
            let minutes = try part("hours", 0...23) * 60 + part("minutes", 0...59)
            let seconds = try minutes * 60 + part("seconds", 0...59)
            return Value(.time, Int64(seconds * 1_000_000 + fraction))
        }
        let seconds = try part("seconds", -9_000_000_000_000...9_000_000_000_000)
        return Value(.timestamptz, Int64(seconds * 1_000_000 + fraction))
    }

    private mutating func base64(_ value: Value) throws(DataError) -> Value {
        guard let decoded = text(value).flatMap({ Base64.decodeAnyVariant($0) }) else {
            throw DataError("\(quote(value)) is not valid Base64")
        }
        return store(.bytes, decoded)
    }

    private mutating func decimal(_ unscaled: Value, scale: Int64) throws(DataError) -> Value {
        let unscaled = unscaled.kind == .bytes ? unscaled : try base64(unscaled)
        guard scale.magnitude <= RowLimits.decimalDigits else {
            throw DataError("the scale \(scale) exceeds the limit of \(RowLimits.decimalDigits)")
        }
        return Value(.decimal, unscaled.range, bits: scale)
    }

    // MARK: Numbers

    /// Returns a number multiplied by 10 to the power of `scale`; nil unless that is an integer.
    func unscaled(_ value: Value, scale: Int) -> Int128? {
        switch value.kind {
        case .integer: return Int128(value.bits).scaled(by: scale)
        case .unsigned: return Int128(UInt64(bitPattern: value.bits)).scaled(by: scale)
        case .float, .double: return Int128(exactly: value.real)?.scaled(by: scale)
        case .number, .bigInteger: return Self.unscaled(bytes[value.range], scale: scale)
        case .decimal where value.count > 16:
            return decimalText(value).flatMap { Self.unscaled(Array($0.utf8)[...], scale: scale) }
        case .decimal:
            var number: Int128 = value.count > 0 && bytes[value.start] >= 0x80 ? -1 : 0
            for index in value.range { number = number &<< 8 | Int128(bytes[index]) }
            return number.scaled(by: scale - Int(value.bits))
        default: return nil
        }
    }

    private static func unscaled(_ text: ArraySlice<UInt8>, scale: Int) -> Int128? {
        let digits = text.prefix { $0 | 0x20 != UInt8(ascii: "e") }
        // Zeros are applied late, so that trailing ones cannot overflow.
        var number = Int128(0)
        var zeros = 0
        var power = scale
        var isFraction = false
        for byte in digits where byte != UInt8(ascii: "-") {
            if byte == UInt8(ascii: ".") {
                isFraction = true
                continue
            }
            zeros += 1
            if isFraction { power -= 1 }
            guard byte != UInt8(ascii: "0") else { continue }
            guard let shifted = number.scaled(by: zeros), shifted < .max - 9 else { return nil }
            number = shifted + Int128(byte & 0xf)
            zeros = 0
        }
        if digits.count < text.count, number != 0 {
            let exponent = String(decoding: text.dropFirst(digits.count + 1), as: UTF8.self)
            guard let exponent = Int32(exponent) else { return nil }
            power += Int(exponent)
        }
        return (text.first == UInt8(ascii: "-") ? -number : number).scaled(by: power + zeros)
    }

    /// Returns a number as a double: the nearest one for a JSON fraction, otherwise an equal one.
    @inline(__always) func double(_ value: Value) -> Double? {
        switch value.kind {
        case .float, .double: value.real
        case .number: value.real.isFinite ? value.real : nil
        case .integer: Double(exactly: value.bits)
        default: unscaled(value, scale: 0).flatMap { Double(exactly: $0) }
        }
    }

    /// Returns whether a JSON number has digits that its nearest double loses. Up to 17 digits
    /// count as the text of that double, unless they are those of a large integer.
    @inline(__always) func exceedsDouble(_ value: Value) -> Bool {
        guard value.kind == .number else { return false }
        let size = value.real.magnitude
        return (value.count > 18 || size == 0 || size >= 0x1p53) && losesDigits(value)
    }

    private func losesDigits(_ value: Value) -> Bool {
        let digits = bytes[value.range].prefix { $0 | 0x20 != UInt8(ascii: "e") }
        let isSignificant = { (byte: UInt8) in byte > UInt8(ascii: "0") }
        guard let first = digits.firstIndex(where: isSignificant),
            let last = digits.lastIndex(where: isSignificant)
        else { return false }
        let count = digits[first...last].count { $0 != UInt8(ascii: ".") }
        if count > 17 || value.real == 0 { return true }
        guard count > 15, digits.count == value.count, value.real.magnitude >= 0x1p53 else {
            return false
        }
        return unscaled(value, scale: 0) != Int128(exactly: value.real)
    }

    /// Returns a string that is a plain decimal, such as `-12.50`, as a number.
    func number(in value: Value) -> Value? {
        guard value.kind == .string, value.count <= RowLimits.decimalDigits else { return nil }
        var text = bytes[value.range]
        if text.first == UInt8(ascii: "-") { text.removeFirst() }
        let parts = text.split(separator: UInt8(ascii: "."), omittingEmptySubsequences: false)
        let digits = UInt8(ascii: "0")...UInt8(ascii: "9")
        guard parts.count <= 2, parts.allSatisfy({ !$0.isEmpty && $0.allSatisfy(digits.contains) })
        else { return nil }
        return Value(.number, value.range)
    }

    /// Returns a decimal without an exponent; nil if it has too many digits.
    func decimalText(_ value: Value) -> String? {
        guard value.count <= RowLimits.decimalDigits else { return nil }
        let isNegative = value.count > 0 && bytes[value.start] >= 0x80
        // The digits of the magnitude, least significant first.
        var digits: [UInt8] = []
        func multiply(by factor: Int, adding addend: UInt8) {
            var carry = Int(addend)
            for index in digits.indices {
                let (quotient, digit) = (Int(digits[index]) * factor + carry)
                    .quotientAndRemainder(dividingBy: 10)
                carry = quotient
                digits[index] = UInt8(digit)
            }
            while carry > 0 {
                digits.append(UInt8(carry % 10))
                carry /= 10
            }
        }
        for byte in bytes[value.range] { multiply(by: 256, adding: isNegative ? ~byte : byte) }
        if isNegative { multiply(by: 1, adding: 1) }
        guard digits.count <= RowLimits.decimalDigits else { return nil }
        let scale = Int(value.bits)
        if scale < 0, !digits.isEmpty { digits = repeatElement(0, count: -scale) + digits }
        while digits.count <= max(scale, 0) { digits.append(0) }
        var text = digits.map { $0 + UInt8(ascii: "0") }
        if scale > 0 { text.insert(UInt8(ascii: "."), at: scale) }
        return (isNegative ? "-" : "") + String(decoding: text.reversed(), as: UTF8.self)
    }

    // MARK: Strings

    /// Parses the hyphenated form of a UUID.
    func uuid(_ value: Value) -> [UInt8]? {
        guard value.kind == .string, value.count == 36,
            [8, 13, 18, 23].allSatisfy({ bytes[value.start + $0] == UInt8(ascii: "-") }),
            let decoded = Hex.decode(bytes[value.range].lazy.filter { $0 != UInt8(ascii: "-") })
        else { return nil }
        return decoded.count == 16 ? decoded : nil
    }
}

extension Int128 {
    private static let tens = (0...38).map { (0..<$0).reduce(Int128(1)) { power, _ in power * 10 } }

    /// Returns the number multiplied by a power of ten; nil if that overflows or has a fraction.
    @inline(__always) func scaled(by power: Int) -> Int128? {
        if power == 0 || self == 0 { return self }
        guard abs(power) <= 38 else { return nil }
        let factor = Self.tens[abs(power)]
        if power < 0 { return isMultiple(of: factor) ? self / factor : nil }
        let (product, overflows) = multipliedReportingOverflow(by: factor)
        return overflows ? nil : product
    }

    /// Returns whether the number has at most this many digits.
    func fits(digits: Int) -> Bool { magnitude < Self.tens[Swift.min(digits, 38)].magnitude }
}
