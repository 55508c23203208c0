/// The file of `offset.storage.file.filename`, as Kafka's standalone worker writes it: a
/// `java.util.HashMap` of byte arrays in Java's serialization format (Java Object Serialization
/// Specification, chapter 6).
public enum OffsetsFile {
    /// A key and its value; Java's map may have null for either.
    public struct Entry: Sendable, Equatable {
        public var key: [UInt8]?
        public var value: [UInt8]?

        public init(key: [UInt8]?, value: [UInt8]?) {
            self.key = key
            self.value = value
        }
    }

    fileprivate static let magic: [UInt8] = [0xAC, 0xED, 0x00, 0x05]
    fileprivate static let mapClass = "java.util.HashMap"
    fileprivate static let bytesClass = "[B"
    fileprivate static let mapVersion: UInt64 = 0x0507_DAC1_C316_60D1
    fileprivate static let bytesVersion: UInt64 = 0xACF3_17F8_0608_54E0
    /// The first handle for back-references to earlier objects.
    fileprivate static let firstHandle: UInt32 = 0x7E_0000

    /// Parses a file. An empty file, which Kafka's worker leaves if killed while writing, has no
    /// entries.
    ///
    /// - Throws: `OffsetsFileError` for anything but a map of byte arrays.
    public static func read(_ bytes: [UInt8]) throws(OffsetsFileError) -> [Entry] {
        guard !bytes.isEmpty else { return [] }
        var reader = JavaReader(bytes)
        return try reader.map()
    }

    /// Serializes entries in the format that Kafka's worker reads.
    public static func write(_ entries: [Entry]) -> [UInt8] {
        var writer = JavaWriter()
        writer.map(entries)
        return writer.bytes
    }
}

/// The file is not a serialized map of byte arrays. The description has the cause and position.
public struct OffsetsFileError: Error, Sendable, Equatable, CustomStringConvertible {
    public let description: String
}

/// The type codes of Java's serialization format.
private enum TypeCode {
    static let null: UInt8 = 0x70
    static let reference: UInt8 = 0x71
    static let classDescription: UInt8 = 0x72
    static let object: UInt8 = 0x73
    static let array: UInt8 = 0x75
    static let block: UInt8 = 0x77
    static let endOfBlock: UInt8 = 0x78
}

private struct JavaWriter {
    var bytes = OffsetsFile.magic
    private var hasBytesClass = false

    mutating func map(_ entries: [OffsetsFile.Entry]) {
        bytes.append(TypeCode.object)
        // The flags mean serializable, with custom data after the fields.
        beginClass(OffsetsFile.mapClass, OffsetsFile.mapVersion, flags: 3, fields: 2)
        for (type, name) in [("F", "loadFactor"), ("I", "threshold")] {
            bytes += type.utf8
            text(name)
        }
        bytes += [TypeCode.endOfBlock, TypeCode.null]
        var buckets = 16
        while entries.count > buckets * 3 / 4 { buckets *= 2 }
        number(Float(0.75).bitPattern)
        number(UInt32(entries.isEmpty ? 0 : buckets * 3 / 4))
        bytes += [TypeCode.block, 8]
        number(UInt32(buckets))
        number(UInt32(entries.count))
        for entry in entries {
            array(entry.key)
            array(entry.value)
        }
        bytes.append(TypeCode.endOfBlock)
    }

    private mutating func array(_ content: [UInt8]?) {
        guard let content else {
            bytes.append(TypeCode.null)
            return
        }
        bytes.append(TypeCode.array)
        if hasBytesClass {
            bytes.append(TypeCode.reference)
            // Refer back to the `byte[]` class descriptor, which has the third handle, after the
            // `HashMap` class and the map itself.
            number(OffsetsFile.firstHandle + 2)
        } else {
            beginClass(OffsetsFile.bytesClass, OffsetsFile.bytesVersion, flags: 2, fields: 0)
            bytes += [TypeCode.endOfBlock, TypeCode.null]
            hasBytesClass = true
        }
        number(UInt32(content.count))
        bytes += content
    }

    private mutating func beginClass(
        _ name: String, _ version: UInt64, flags: UInt8, fields: UInt16
    ) {
        bytes.append(TypeCode.classDescription)
        text(name)
        number(version)
        bytes.append(flags)
        number(fields)
    }

    private mutating func text(_ text: String) {
        number(UInt16(text.utf8.count))
        bytes += text.utf8
    }

    private mutating func number<Number: FixedWidthInteger>(_ number: Number) {
        for shift in stride(from: Number.bitWidth - 8, through: 0, by: -8) {
            bytes.append(UInt8(truncatingIfNeeded: number >> Number(shift)))
        }
    }
}

private struct JavaReader {
    /// An object that a back-reference can point to.
    private enum Referent {
        case mapClass, bytesClass, map
        case array([UInt8])
    }

    private let bytes: [UInt8]
    private var offset = 0
    private var known: [Referent] = []

    init(_ bytes: [UInt8]) { self.bytes = bytes }

    mutating func map() throws(OffsetsFileError) -> [OffsetsFile.Entry] {
        guard try take(4)[...] == OffsetsFile.magic[...], try byte() == TypeCode.object,
            case .mapClass = try classDescription()
        else { throw malformed("expected a serialized Java \(OffsetsFile.mapClass)") }
        known.append(.map)
        _ = try take(8)
        guard try byte() == TypeCode.block, try byte() == 8 else {
            throw malformed("expected the size of the map")
        }
        _ = try take(4)
        let count = try number(UInt32.self)
        var entries: [OffsetsFile.Entry] = []
        for _ in 0..<count { entries.append(.init(key: try array(), value: try array())) }
        guard try byte() == TypeCode.endOfBlock else {
            throw malformed("expected the end of the map")
        }
        return entries
    }

    private mutating func array() throws(OffsetsFileError) -> [UInt8]? {
        switch try byte() {
        case TypeCode.null: return nil
        case TypeCode.reference:
            guard case .array(let content) = try reference() else {
                throw malformed("a reference does not point to a byte array")
            }
            return content
        case TypeCode.array:
            guard case .bytesClass = try classDescription() else {
                throw malformed("expected an array of bytes, found another array type")
            }
            let offset = known.count
            known.append(.array([]))
            let content = try take(Int(try number(UInt32.self)))
            known[offset] = .array(content)
            return content
        default: throw malformed("expected a byte array")
        }
    }

    private mutating func reference() throws(OffsetsFileError) -> Referent {
        let handle = try number(UInt32.self)
        guard handle >= OffsetsFile.firstHandle,
            handle - OffsetsFile.firstHandle < UInt32(known.count)
        else { throw malformed("a reference points to an unknown object") }
        return known[Int(handle - OffsetsFile.firstHandle)]
    }

    private mutating func classDescription() throws(OffsetsFileError) -> Referent {
        switch try byte() {
        case TypeCode.reference: return try reference()
        case TypeCode.classDescription: break
        default: throw malformed("expected a class descriptor")
        }
        let name = try text()
        _ = try take(9)
        let kind: Referent
        switch name {
        case OffsetsFile.mapClass: kind = .mapClass
        case OffsetsFile.bytesClass: kind = .bytesClass
        default: throw malformed("unexpected object of class \(name)")
        }
        known.append(kind)
        let fields = try number(UInt16.self)
        for _ in 0..<fields {
            _ = try byte()
            _ = try text()
        }
        guard try byte() == TypeCode.endOfBlock, try byte() == TypeCode.null else {
            throw malformed("unexpected data in the descriptor of class \(name)")
        }
        return kind
    }

    private mutating func text() throws(OffsetsFileError) -> String {
        String(decoding: try take(Int(try number(UInt16.self))), as: UTF8.self)
    }

    private mutating func byte() throws(OffsetsFileError) -> UInt8 { try take(1)[0] }

    private mutating func number<Number: FixedWidthInteger>(
        _: Number.Type
    ) throws(OffsetsFileError) -> Number {
        try take(Number.bitWidth / 8).reduce(0) { $0 << 8 | Number($1) }
    }

    private mutating func take(_ count: Int) throws(OffsetsFileError) -> [UInt8] {
        guard count <= bytes.count - offset else { throw malformed("unexpected end of file") }
        defer { offset += count }
        return Array(bytes[offset..<offset + count])
    }

    private func malformed(_ what: String) -> OffsetsFileError {
        OffsetsFileError(description: "\(what) (at byte \(offset) of \(bytes.count))")
    }
}
