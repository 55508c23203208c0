import KafkaText

/// Serializes and deserializes values of a type. A format for keys must write equal bytes for equal
/// keys, because partitioning and compaction compare bytes.
///
///     let money = Format<Money>(
///         write: { amount, bytes in try Format.int64.write(amount.cents, &bytes) },
///         read: { bytes in Money(cents: try Format.int64.read(bytes)) })
public struct Format<Value>: Sendable {
    /// Appends the serialized bytes of a value.
    public let write: @Sendable (Value, inout [UInt8]) throws -> Void
    /// Deserializes a value from all of the given bytes.
    public let read: @Sendable (Span<UInt8>) throws -> Value
    /// Serializes a value into a new array, for formats where that is cheaper than appending.
    @usableFromInline let make: (@Sendable (Value) throws -> [UInt8])?
    /// Returns whether two values serialize to the same bytes, without serializing them. Only
    /// formats with exactly one encoding for each value have it.
    @usableFromInline let hasSameBytes: (@Sendable (Value, Value) -> Bool)?
    /// Changes when the format starts to write other bytes for the same value. 0 if unknown.
    @usableFromInline let encodingVersion: Int64
    /// The number of final bytes of a windowed key that encode its window; 0 for other formats.
    @usableFromInline let windowSuffixSize: Int

    @inlinable public init(
        write: @escaping @Sendable (Value, inout [UInt8]) throws -> Void,
        read: @escaping @Sendable (Span<UInt8>) throws -> Value
    ) {
        self.init(make: nil, write: write, read: read)
    }

    /// Creates a format that can read several encodings of a value, and writes the one that
    /// `encodingVersion` identifies.
    package init(
        encodingVersion: Int64,
        write: @escaping @Sendable (Value, inout [UInt8]) throws -> Void,
        read: @escaping @Sendable (Span<UInt8>) throws -> Value
    ) {
        self.init(make: nil, encodingVersion: encodingVersion, write: write, read: read)
    }

    @inlinable init(
        make: (@Sendable (Value) throws -> [UInt8])?,
        hasSameBytes: (@Sendable (Value, Value) -> Bool)? = nil, encodingVersion: Int64 = 0,
        windowSuffixSize: Int = 0,
        write: @escaping @Sendable (Value, inout [UInt8]) throws -> Void,
        read: @escaping @Sendable (Span<UInt8>) throws -> Value
    ) {
        self.make = make
        self.hasSameBytes = hasSameBytes
        self.encodingVersion = encodingVersion
        self.windowSuffixSize = windowSuffixSize
        self.write = write
        self.read = read
    }

    /// Returns the serialized bytes of a value.
    @inlinable public func bytes(_ value: Value) throws -> [UInt8] {
        if let make { return try make(value) }
        var bytes: [UInt8] = []
        // 32 bytes fit most keys, so a value written in several parts needs only one allocation.
        bytes.reserveCapacity(32)
        try write(value, &bytes)
        return bytes
    }

    @inlinable func bytes(of value: Value?) throws -> [UInt8]? {
        // Avoid `Optional.map`, which is not specialized across modules.
        guard let value else { return nil }
        return try bytes(value)
    }

    /// Deserializes a value.
    @inlinable public func value(_ bytes: [UInt8]) throws -> Value { try read(bytes.span) }
}

/// The bytes are not a valid value of the format.
public struct FormatError: Error, Equatable, CustomStringConvertible {
    public let description: String
    @inlinable public init(_ description: String) { self.description = description }
}

/// Thrown by `Format.read` while the format is determining how to read the bytes, for example by
/// looking up the writer's schema. The record waits and is read again later.
public struct FormatPending: Error, Equatable, CustomStringConvertible {
    public let description: String
    @inlinable public init(_ description: String) { self.description = description }
}

extension Format {
    /// Protobuf messages, serialized by the functions of a library such as swift-protobuf:
    ///
    ///     let order = Format<Order>.protobuf(
    ///         write: { try $0.serializedBytes() }, read: { try Order(serializedBytes: $0) })
    ///
    /// The bytes are the bare message, without a schema ID.
    @inlinable public static func protobuf(
        write: @escaping @Sendable (Value) throws -> [UInt8],
        read: @escaping @Sendable ([UInt8]) throws -> Value
    ) -> Format {
        Format(
            write: { message, bytes in bytes += try write(message) },
            read: { bytes in
                try read(unsafe bytes.withUnsafeBufferPointer { unsafe Array($0) })
            })
    }
}

extension Format where Value == String {
    /// UTF-8 strings, compatible with `StringSerializer`.
    @inlinable public static var utf8: Format {
        Format(
            make: { text in
                var text = text
                return text.withUTF8 { unsafe Array($0) }
            },
            hasSameBytes: { haveSameUTF8($0, $1) },
            write: { text, bytes in
                var text = text
                text.withUTF8 { unsafe bytes.append(contentsOf: $0) }
            },
            read: { bytes in
                let isASCII = bytes.isASCII
                let text = unsafe bytes.withUnsafeBufferPointer { bytes -> String? in
                    // Skip UTF-8 validation for ASCII: the validating initializer is three times
                    // slower.
                    isASCII
                        ? unsafe String(decoding: bytes, as: UTF8.self)
                        : unsafe String(validating: bytes, as: UTF8.self)
                }
                guard let text else {
                    throw FormatError("the data (\(bytes.count) bytes) is not valid UTF-8")
                }
                return text
            })
    }
}

extension Format where Value == [UInt8] {
    /// Raw bytes.
    @inlinable public static var bytes: Format {
        Format(
            make: nil, hasSameBytes: { $0 == $1 }, write: { $1.append(contentsOf: $0) },
            read: { bytes in unsafe bytes.withUnsafeBufferPointer { unsafe Array($0) } })
    }
}

extension Format where Value: FixedWidthInteger & Sendable {
    /// Big-endian, as `IntegerSerializer`, `LongSerializer` and the like write it.
    @inlinable static var bigEndian: Format {
        Format(
            make: { value in unsafe withUnsafeBytes(of: value.bigEndian) { unsafe Array($0) } },
            hasSameBytes: { $0 == $1 },
            write: { value, bytes in bytes.append(bigEndian: value) },
            read: { bytes in
                guard bytes.count == Value.bitWidth / 8 else {
                    throw FormatError(
                        "expected an integer of \(Value.bitWidth / 8) bytes, got \(bytes.count) "
                            + "bytes")
                }
                return bytes.integer(at: 0)
            })
    }
}

extension Format where Value == Int32 {
    /// Big-endian, as `IntegerSerializer` writes it.
    @inlinable public static var int32: Format { bigEndian }
}
extension Format where Value == Int64 {
    /// Big-endian, as `LongSerializer` writes it.
    @inlinable public static var int64: Format { bigEndian }
}
extension Format where Value == Double {
    /// Big-endian, as `DoubleSerializer` writes it. As in Java, 0.0 and -0.0 are different keys.
    @inlinable public static var double: Format {
        Format(
            make: nil, hasSameBytes: { $0.bitPattern == $1.bitPattern },
            write: { try Format<UInt64>.bigEndian.write($0.bitPattern, &$1) },
            read: { Double(bitPattern: try Format<UInt64>.bigEndian.read($0)) })
    }
}

/// Returns whether two strings have the same UTF-8 bytes. For ASCII, `==` is exact and faster.
@usableFromInline func haveSameUTF8(_ left: String, _ right: String) -> Bool {
    if left.utf8Span.isKnownASCII, right.utf8Span.isKnownASCII { return left == right }
    return left.hasSameBytes(as: right)
}

extension Span<UInt8> {
    /// Whether all bytes are below 128. It checks eight bytes at a time.
    @inlinable var isASCII: Bool {
        let bytes = RawSpan(_elements: self)
        var all: UInt64 = 0
        guard count >= 8 else {
            for index in 0..<count { all |= UInt64(self[index]) }
            return all < 0x80
        }
        // Read the final eight bytes separately; they may overlap the previous word.
        let last = count - 8
        for position in stride(from: 0, to: last, by: 8) {
            all |= unsafe bytes.unsafeLoadUnaligned(fromByteOffset: position, as: UInt64.self)
        }
        all |= unsafe bytes.unsafeLoadUnaligned(fromByteOffset: last, as: UInt64.self)
        return all & 0x8080_8080_8080_8080 == 0
    }

    /// Reads a big-endian integer.
    ///
    /// - Precondition: all of its bytes are in bounds.
    @inlinable func integer<Value: FixedWidthInteger>(at position: Int) -> Value {
        var value: Value = 0
        for index in position..<position + Value.bitWidth / 8 {
            value = value << 8 | Value(truncatingIfNeeded: self[index])
        }
        return value
    }
}
