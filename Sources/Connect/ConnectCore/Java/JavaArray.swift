/// A column value of a primary key, with the Java type that Debezium stores in its offsets.
package enum JavaValue: Sendable, Hashable {
    case null
    case integer(Int32)
    case long(Int64)
    case text(String)

    /// The value as text; nil for null.
    package var string: String? {
        switch self {
        case .null: nil
        case .integer(let value): "\(value)"
        case .long(let value): "\(value)"
        case .text(let value): value
        }
    }
}

/// Java serialization of object arrays, the format in which Debezium's connector stores keys.
///
/// Source: Java Object Serialization Specification, chapter 6.
package enum JavaArray {
    fileprivate static let magic: [UInt8] = [0xac, 0xed, 0, 5]
    fileprivate enum Token {
        static let null: UInt8 = 0x70
        static let reference: UInt8 = 0x71
        static let classDescription: UInt8 = 0x72
        static let object: UInt8 = 0x73
        static let string: UInt8 = 0x74
        static let array: UInt8 = 0x75
        static let endOfBlock: UInt8 = 0x78
        static let longString: UInt8 = 0x7c
    }
    fileprivate static let firstHandle: UInt32 = 0x7e_0000

    /// Serializes the values; nil becomes a null array.
    package static func bytes(_ values: [JavaValue]?) -> [UInt8] {
        guard let values else { return magic + [Token.null] }
        var writer = Writer()
        writer.write(values)
        return writer.bytes
    }

    /// Deserializes an array written by `bytes` or by Java.
    ///
    /// - Throws: `Unreadable` for values other than integers and strings.
    package static func values(_ bytes: [UInt8]) throws(Unreadable) -> [JavaValue]? {
        var reader = Reader(rest: bytes[...])
        return try reader.array()
    }

    package struct Unreadable: Error {}

    /// Encodes a string as Java does: NUL takes two bytes, and each surrogate three.
    package static func modifiedUTF8(_ text: String) -> [UInt8] {
        var body: [UInt8] = []
        for unit in text.utf16 {
            let low = 0x80 | UInt8(unit & 0x3f)
            switch unit {
            case 1..<0x80: body.append(UInt8(unit))
            case ..<0x800: body += [0xc0 | UInt8(unit >> 6), low]
            default: body += [0xe0 | UInt8(unit >> 12), 0x80 | UInt8((unit >> 6) & 0x3f), low]
            }
        }
        return body
    }

    /// Decodes modified UTF-8, and also the standard UTF-8 that earlier releases stored.
    fileprivate static func string(modifiedUTF8 bytes: ArraySlice<UInt8>) -> String {
        var rest = bytes
        var units = [UInt16]()
        while let lead = rest.first {
            let length = min(max((~lead).leadingZeroBitCount, 1), 4)
            let sequence = rest.prefix(length)
            rest = rest.dropFirst(length)
            guard length == 2 || length == 3 else {
                units += String(decoding: sequence, as: UTF8.self).utf16
                continue
            }
            let high = UInt16(lead & (length == 2 ? 0x1f : 0x0f))
            units.append(sequence.dropFirst().reduce(high) { $0 << 6 | UInt16($1 & 0x3f) })
        }
        return String(decoding: units, as: UTF16.self)
    }
}

extension JavaArray {
    private struct Writer {
        private(set) var bytes = magic
        /// The handles of the classes whose descriptors have been written.
        private var known: [String: UInt32] = [:]
        private var next = firstHandle

        mutating func write(_ values: [JavaValue]) {
            bytes.append(Token.array)
            describe("[Ljava.lang.Object;", 0x90ce_589f_1073_296c)
            next += 1
            add(UInt32(values.count))
            for value in values { write(value) }
        }

        private mutating func write(_ value: JavaValue) {
            switch value {
            case .null:
                bytes.append(Token.null)
                return
            case .integer(let number):
                bytes.append(Token.object)
                describe("java.lang.Integer", 0x12e2_a0a4_f781_8738, field: "I")
                add(UInt32(bitPattern: number))
            case .long(let number):
                bytes.append(Token.object)
                describe("java.lang.Long", 0x3b8b_e490_cc8f_23df, field: "J")
                add(UInt64(bitPattern: number))
            case .text(let text):
                let body = JavaArray.modifiedUTF8(text)
                let isLong = body.count > UInt16.max
                bytes.append(isLong ? Token.longString : Token.string)
                if isLong { add(UInt64(body.count)) } else { add(UInt16(body.count)) }
                bytes += body
            }
            next += 1
        }

        /// - Parameter field: the type code of a boxed number's only field.
        private mutating func describe(
            _ name: String, _ version: UInt64, field: Unicode.Scalar? = nil
        ) {
            if let handle = known[name] {
                bytes.append(Token.reference)
                return add(handle)
            }
            known[name] = next
            next += 1
            bytes.append(Token.classDescription)
            add(name)
            add(version)
            bytes.append(2)
            add(UInt16(field == nil ? 0 : 1))
            if let field {
                bytes.append(UInt8(ascii: field))
                add("value")
            }
            bytes.append(Token.endOfBlock)
            if field == nil {
                bytes.append(Token.null)
            } else {
                describe("java.lang.Number", 0x86ac_951d_0b94_e08b)
            }
        }

        private mutating func add(_ number: some FixedWidthInteger) {
            for shift in stride(from: number.bitWidth - 8, through: 0, by: -8) {
                bytes.append(UInt8(truncatingIfNeeded: number >> shift))
            }
        }

        private mutating func add(_ text: String) {
            add(UInt16(text.utf8.count))
            bytes += text.utf8
        }
    }

    private struct Reader {
        /// The class or value that a handle refers to.
        private enum Referent {
            case type(String)
            case value(JavaValue)
        }
        var rest: ArraySlice<UInt8>
        private var known: [Referent] = []

        init(rest: ArraySlice<UInt8>) { self.rest = rest }

        mutating func array() throws(Unreadable) -> [JavaValue]? {
            guard try take(4).elementsEqual(magic) else { throw Unreadable() }
            let token: UInt8 = try number()
            if token == Token.null { return nil }
            guard token == Token.array, try type() == "[Ljava.lang.Object;" else {
                throw Unreadable()
            }
            known.append(.value(.null))
            var values: [JavaValue] = []
            for _ in 0..<(try number() as UInt32) { values.append(try value()) }
            return values
        }

        private mutating func value() throws(Unreadable) -> JavaValue {
            switch try number() as UInt8 {
            case Token.null: return .null
            case Token.reference:
                guard case .value(let value) = try reference() else { throw Unreadable() }
                return value
            case let token where token == Token.string || token == Token.longString:
                let value = JavaValue.text(try text(isLong: token == Token.longString))
                known.append(.value(value))
                return value
            case Token.object:
                let name = try type()
                let place = known.count
                known.append(.value(.null))
                let value: JavaValue
                switch name {
                case "java.lang.Integer": value = .integer(Int32(bitPattern: try number()))
                case "java.lang.Short": value = .integer(Int32(Int16(bitPattern: try number())))
                case "java.lang.Long": value = .long(Int64(bitPattern: try number()))
                default: throw Unreadable()
                }
                known[place] = .value(value)
                return value
            default: throw Unreadable()
            }
        }

        /// Reads a class descriptor and returns the class name, skipping its superclasses.
        private mutating func type(depth: Int = 0) throws(Unreadable) -> String {
            // The supported classes have at most one serializable superclass.
            guard depth <= 2 else { throw Unreadable() }
            switch try number() as UInt8 {
            case Token.null: return ""
            case Token.reference:
                guard case .type(let name) = try reference() else { throw Unreadable() }
                return name
            case Token.classDescription:
                let name = try text()
                known.append(.type(name))
                _ = try take(9)
                for _ in 0..<(try number() as UInt16) {
                    let kind: UInt8 = try number()
                    _ = try text()
                    // Object fields have a class name after the field name, and are not supported.
                    guard ![UInt8(ascii: "L"), UInt8(ascii: "[")].contains(kind) else {
                        throw Unreadable()
                    }
                }
                guard try number() == Token.endOfBlock else { throw Unreadable() }
                _ = try type(depth: depth + 1)
                return name
            default: throw Unreadable()
            }
        }

        private mutating func reference() throws(Unreadable) -> Referent {
            let handle: UInt32 = try number()
            guard handle >= firstHandle, Int(handle - firstHandle) < known.count else {
                throw Unreadable()
            }
            return known[Int(handle - firstHandle)]
        }

        private mutating func text(isLong: Bool = false) throws(Unreadable) -> String {
            let count: UInt64 = try isLong ? number() : UInt64(number() as UInt16)
            return JavaArray.string(modifiedUTF8: try take(Int(clamping: count)))
        }

        private mutating func number<Value: FixedWidthInteger>() throws(Unreadable) -> Value {
            try take(Value.bitWidth / 8).reduce(0) { $0 << 8 | Value(truncatingIfNeeded: $1) }
        }

        private mutating func take(_ count: Int) throws(Unreadable) -> ArraySlice<UInt8> {
            guard rest.count >= count else { throw Unreadable() }
            defer { rest = rest.dropFirst(count) }
            return rest.prefix(count)
        }
    }
}
