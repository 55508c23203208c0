/// Decodes a sequence of AMQP values.
public struct ValueReader {
    /// The maximum nesting depth.
    static let depthLimit = 32
    /// The maximum number of values. A value can take one byte on the wire but many in memory.
    static let countLimit = 1 << 20

    private let bytes: ArraySlice<UInt8>
    /// The index of the next byte.
    private(set) var position: Int
    private var count = 0

    public init(_ bytes: ArraySlice<UInt8>) {
        self.bytes = bytes
        position = bytes.startIndex
    }

    /// Whether all input has been consumed.
    public var isAtEnd: Bool { position == bytes.endIndex }

    /// Decodes the next value.
    public mutating func value() throws(AMQPError) -> AMQPValue { try value(depth: 0) }

    private mutating func value(depth: Int) throws(AMQPError) -> AMQPValue {
        guard depth < Self.depthLimit else {
            throw AMQPError("AMQP values are nested deeper than \(Self.depthLimit) levels")
        }
        let constructor = try constructor(depth: depth)
        return try content(constructor, depth: depth)
    }

    /// A format code and its descriptors.
    private struct Constructor {
        let code: UInt8
        var descriptors: [AMQPValue] = []
    }

    private mutating func constructor(depth: Int) throws(AMQPError) -> Constructor {
        var constructor = Constructor(code: try number())
        while constructor.code == 0 {
            guard depth + constructor.descriptors.count < Self.depthLimit else {
                throw AMQPError("an AMQP value has more than \(Self.depthLimit) descriptors")
            }
            let descriptor = try value(depth: depth + 1 + constructor.descriptors.count)
            constructor = Constructor(
                code: try number(), descriptors: constructor.descriptors + [descriptor])
        }
        return constructor
    }

    private mutating func content(
        _ constructor: Constructor, depth: Int
    ) throws(AMQPError) -> AMQPValue {
        count += 1
        guard count <= Self.countLimit else {
            throw AMQPError("an AMQP message has more than \(Self.countLimit) values")
        }
        var value = try content(constructor.code, depth: depth)
        for descriptor in constructor.descriptors.reversed() {
            value = .described(descriptor, value)
        }
        return value
    }

    private mutating func content(_ code: UInt8, depth: Int) throws(AMQPError) -> AMQPValue {
        switch code {
        case 0x40: return .null
        case 0x41: return .boolean(true)
        case 0x42: return .boolean(false)
        case 0x56: return .boolean(try number() as UInt8 != 0)
        case 0x50: return .ubyte(try number())
        case 0x60: return .ushort(try number())
        case 0x43: return .uint(0)
        case 0x52: return .uint(UInt32(try number() as UInt8))
        case 0x70: return .uint(try number())
        case 0x44: return .ulong(0)
        case 0x53: return .ulong(UInt64(try number() as UInt8))
        case 0x80: return .ulong(try number())
        case 0x51: return .byte(try number())
        case 0x61: return .short(try number())
        case 0x54: return .int(Int32(try number() as Int8))
        case 0x71: return .int(try number())
        case 0x55: return .long(Int64(try number() as Int8))
        case 0x81: return .long(try number())
        case 0x72: return .float(Float(bitPattern: try number()))
        case 0x82: return .double(Double(bitPattern: try number()))
        case 0x74: return .decimal(Array(try take(4)))
        case 0x84: return .decimal(Array(try take(8)))
        case 0x94: return .decimal(Array(try take(16)))
        case 0x73: return .char(try number())
        case 0x83: return .timestamp(try number())
        case 0x98: return .uuid(Array(try take(16)))
        case 0x45: return .list([])
        default: return try sized(code, depth: depth)
        }
    }

    /// Decodes a value with a length prefix of one or four bytes.
    private mutating func sized(_ code: UInt8, depth: Int) throws(AMQPError) -> AMQPValue {
        let isWide = code & 0x10 != 0
        switch code {
        case 0xA0, 0xB0: return .binary(Array(try take(try length(isWide))))
        case 0xA1, 0xB1: return .string(try text(isWide))
        case 0xA3, 0xB3: return .symbol(try text(isWide))
        case 0xC0, 0xD0, 0xC1, 0xD1, 0xE0, 0xF0:
            let end = try length(isWide)
            guard end <= bytes.endIndex - position else { throw Self.tooShort }
            let limit = position + end
            let count = try length(isWide)
            // Require at least one byte per element; arrays of zero-width elements are of no use.
            guard position <= limit, count <= limit - position else {
                throw AMQPError(
                    "an AMQP list declares \(count) elements, which do not fit in \(end) bytes")
            }
            let value = try parts(code, count, depth: depth + 1)
            guard position == limit else {
                throw AMQPError("the size of an AMQP list does not match its declared size")
            }
            return value
        default: throw AMQPError("unknown AMQP type code \(code)")
        }
    }

    private mutating func parts(
        _ code: UInt8, _ count: Int, depth: Int
    ) throws(AMQPError) -> AMQPValue {
        var values: [AMQPValue] = []
        guard code < 0xE0 else {
            guard depth < Self.depthLimit else {
                throw AMQPError("AMQP values are nested deeper than \(Self.depthLimit) levels")
            }
            let constructor = try constructor(depth: depth)
            for _ in 0..<count { values.append(try content(constructor, depth: depth)) }
            return .array(values)
        }
        for _ in 0..<count { values.append(try value(depth: depth)) }
        guard code == 0xC1 || code == 0xD1 else { return .list(values) }
        guard count % 2 == 0 else { throw AMQPError("an AMQP map has a key without a value") }
        return .map(
            stride(from: 0, to: count, by: 2).map { AMQPEntry(values[$0], values[$0 + 1]) })
    }

    private static let tooShort = AMQPError("an AMQP value is truncated")

    private mutating func length(_ isWide: Bool) throws(AMQPError) -> Int {
        isWide ? Int(try number() as UInt32) : Int(try number() as UInt8)
    }

    private mutating func text(_ isWide: Bool) throws(AMQPError) -> String {
        String(decoding: try take(try length(isWide)), as: UTF8.self)
    }

    private mutating func take(_ length: Int) throws(AMQPError) -> ArraySlice<UInt8> {
        guard length <= bytes.endIndex - position else { throw Self.tooShort }
        defer { position += length }
        return bytes[position..<(position + length)]
    }

    private mutating func number<Number: FixedWidthInteger>() throws(AMQPError) -> Number {
        try take(Number.bitWidth / 8).reduce(0) { $0 << 8 | Number(truncatingIfNeeded: $1) }
    }
}
