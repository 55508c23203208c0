import Foundation
import KafkaText
import SchemaLanguages
import StreamsCore

/// A value that Avro represents as a scalar.
protocol AvroLeaf {
    /// The union branches that can hold the value, in order of preference.
    var kinds: [AvroPrimitive] { get }
    /// - Parameter types: the schema's type at this node, or the branches of its union.
    func json(as types: [AvroScalar]) throws -> JSONValue
    /// - Throws: `FormatError` if the value has a different type.
    static func read(_ json: JSONValue, as types: [AvroScalar]) throws -> Self
}

private func typeMismatch(_ json: JSONValue, _ wanted: String) -> FormatError {
    FormatError("expected \(wanted), got \(json)")
}

extension AvroLeaf where Self: FixedWidthInteger {
    var kinds: [AvroPrimitive] { [.long, .int, .double, .float] }
    func json(as _: [AvroScalar]) -> JSONValue { .integer(self) }
    static func read(_ json: JSONValue, as _: [AvroScalar]) throws -> Self {
        guard case .number(let text) = json, let value = Self(text) else {
            throw typeMismatch(json, "\(Self.self)")
        }
        return value
    }
}
extension Int: AvroLeaf {}
extension Int8: AvroLeaf {}
extension Int16: AvroLeaf {}
extension Int32: AvroLeaf {}
extension Int64: AvroLeaf {}
extension UInt: AvroLeaf {}
extension UInt8: AvroLeaf {}
extension UInt16: AvroLeaf {}
extension UInt32: AvroLeaf {}
extension UInt64: AvroLeaf {}

extension AvroLeaf where Self: BinaryFloatingPoint & LosslessStringConvertible {
    var kinds: [AvroPrimitive] { [.double, .float] }
    func json(as _: [AvroScalar]) -> JSONValue {
        // Write NaN and infinities as strings, which the Avro codec accepts: JSON numbers cannot
        // represent them.
        if isNaN { return .string("NaN") }
        if isInfinite { return .string(self > 0 ? "Infinity" : "-Infinity") }
        return .number("\(self)")
    }
    static func read(_ json: JSONValue, as _: [AvroScalar]) throws -> Self {
        let text =
            switch json {
            case .number(let text), .string(let text): text
            default: ""
            }
        guard let value = Self(text) else { throw typeMismatch(json, "\(Self.self)") }
        return value
    }
}
extension Double: AvroLeaf {}
extension Float: AvroLeaf {}

extension Bool: AvroLeaf {
    var kinds: [AvroPrimitive] { [.boolean] }
    func json(as _: [AvroScalar]) -> JSONValue { .boolean(self) }
    static func read(_ json: JSONValue, as _: [AvroScalar]) throws -> Bool {
        guard let value = json.boolean else { throw typeMismatch(json, "Bool") }
        return value
    }
}

extension String: AvroLeaf {
    var kinds: [AvroPrimitive] { [.string] }
    func json(as _: [AvroScalar]) -> JSONValue { .string(self) }
    static func read(_ json: JSONValue, as _: [AvroScalar]) throws -> String {
        guard let value = json.string else { throw typeMismatch(json, "String") }
        return value
    }
}

extension URL: AvroLeaf {
    var kinds: [AvroPrimitive] { [.string] }
    func json(as _: [AvroScalar]) -> JSONValue { .string(absoluteString) }
    static func read(_ json: JSONValue, as _: [AvroScalar]) throws -> URL {
        guard let value = json.string.flatMap({ URL(string: $0) }) else {
            throw typeMismatch(json, "URL")
        }
        return value
    }
}

// MARK: Bytes

extension JSONValue {
    /// Converts bytes to Avro's JSON encoding: a string with one character per byte.
    fileprivate static func bytes(_ bytes: some Sequence<UInt8>) -> JSONValue {
        var text = ""
        for byte in bytes { text.unicodeScalars.append(Unicode.Scalar(byte)) }
        return .string(text)
    }

    fileprivate func bytes(_ wanted: String) throws -> [UInt8] {
        guard let scalars = string?.unicodeScalars, scalars.allSatisfy({ $0.value < 0x100 }) else {
            throw typeMismatch(self, wanted)
        }
        return scalars.map { UInt8($0.value) }
    }
}

extension Data: AvroLeaf {
    var kinds: [AvroPrimitive] { [.bytes] }
    func json(as _: [AvroScalar]) -> JSONValue { .bytes(self) }
    static func read(_ json: JSONValue, as _: [AvroScalar]) throws -> Data {
        Data(try json.bytes("Data"))
    }
}

extension [UInt8]: AvroLeaf {
    var kinds: [AvroPrimitive] { [.bytes] }
    func json(as types: [AvroScalar]) -> JSONValue {
        types.contains(where: \.isBytes) ? .bytes(self) : .array(map { .integer($0) })
    }
    static func read(_ json: JSONValue, as types: [AvroScalar]) throws -> [UInt8] {
        guard let elements = json.array else { return try json.bytes("[UInt8]") }
        return try elements.map { try UInt8.read($0, as: types) }
    }
}

// MARK: Logical types

extension Date: AvroLeaf {
    var kinds: [AvroPrimitive] { [.long, .int, .double] }

    /// The schema's unit of time.
    private enum Unit {
        case days
        /// The number of units per second, and whether values must be integers.
        case fractions(Double, isInteger: Bool)
    }

    private static func unit(_ types: [AvroScalar]) throws -> Unit {
        for type in types {
            switch (type.kind, type.logicalType ?? "") {
            case (.primitive(.int), "date"): return .days
            case (.primitive(.long), let name) where name.hasSuffix("-micros"):
                return .fractions(1_000_000, isInteger: true)
            case (.primitive(.long), let name) where name.hasSuffix("-nanos"):
                return .fractions(1_000_000_000, isInteger: true)
            case (.primitive(.long), _): return .fractions(1000, isInteger: true)
            case (.primitive(.double), _): return .fractions(1, isInteger: false)
            default: continue
            }
        }
        throw FormatError(
            "a Date requires the Avro type long with the logicalType timestamp-millis, or int "
                + "with date")
    }

    func json(as types: [AvroScalar]) throws -> JSONValue {
        let value: Double
        switch try Self.unit(types) {
        case .days: value = (timeIntervalSince1970 / 86_400).rounded(.down)
        case .fractions(let count, isInteger: true):
            value = (timeIntervalSince1970 * count).rounded()
        case .fractions(_, isInteger: false): return .number("\(timeIntervalSince1970)")
        }
        guard let number = Int64(exactly: value) else {
            throw FormatError("the date \(self) is out of range for the schema's type")
        }
        return .integer(number)
    }

    static func read(_ json: JSONValue, as types: [AvroScalar]) throws -> Date {
        guard let value = json.double else { throw typeMismatch(json, "Date") }
        switch try unit(types) {
        case .days: return Date(timeIntervalSince1970: value * 86_400)
        case .fractions(let count, _): return Date(timeIntervalSince1970: value / count)
        }
    }
}

extension Decimal: AvroLeaf {
    var kinds: [AvroPrimitive] { [.bytes] }

    private static func scale(_ types: [AvroScalar]) throws -> (places: Int, size: Int?) {
        guard let type = types.first(where: { $0.isBytes && $0.logicalType == "decimal" }) else {
            throw FormatError("a Decimal requires the Avro type bytes with the logicalType decimal")
        }
        let places = type.properties["scale"]?.integer ?? 0
        if case .fixed(let size) = type.kind { return (places, size) }
        return (places, nil)
    }

    func json(as types: [AvroScalar]) throws -> JSONValue {
        let (places, size) = try Self.scale(types)
        let scaled = self * Decimal(sign: .plus, exponent: places, significand: 1)
        guard let number = Int128("\(scaled)") else {
            throw FormatError(
                "\(self) has more decimal places than the schema's scale of \(places)")
        }
        var bytes = (0..<16).reversed().map { UInt8(truncatingIfNeeded: number >> ($0 * 8)) }
        let sign: UInt8 = number < 0 ? 0xFF : 0
        while bytes.count > size ?? 1, bytes.count > 1, bytes[0] == sign,
            bytes[1] >> 7 == sign & 1
        { bytes.removeFirst() }
        if let size, bytes.count < size {
            bytes = Array(repeating: sign, count: size - bytes.count) + bytes
        }
        if let size, bytes.count != size {
            throw FormatError("\(self) does not fit in the schema's fixed size of \(size) bytes")
        }
        return .bytes(bytes)
    }

    static func read(_ json: JSONValue, as types: [AvroScalar]) throws -> Decimal {
        let (places, _) = try scale(types)
        let bytes = try json.bytes("Decimal")
        guard (1...16).contains(bytes.count) else {
            throw FormatError("a decimal of \(bytes.count) bytes exceeds the limit of 16 bytes")
        }
        let first: Int128 = bytes[0] >> 7 == 1 ? -1 : 0
        let number = bytes.reduce(first) { $0 << 8 | Int128($1) }
        guard let unscaled = Decimal(string: "\(number)") else {
            throw typeMismatch(json, "Decimal")
        }
        return unscaled * Decimal(sign: .plus, exponent: -places, significand: 1)
    }
}
