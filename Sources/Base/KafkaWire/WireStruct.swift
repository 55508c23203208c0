/// A group of fields that is encoded and decoded in the version of its enclosing message.
public protocol WireStruct: Equatable, Sendable {
    /// Reads the fields of `version`; those that this version lacks take their defaults.
    init(from reader: inout WireReader, version: Int16) throws(WireError)
    /// Writes the fields of `version`. Throws `badValue` when a field that this version lacks, and
    /// that may not be dropped, has a value other than its default.
    func encode(to writer: inout WireWriter, version: Int16) throws(WireError)
}

// MARK: Arrays

extension WireLimits {
    /// Maximum capacity to reserve for an array before its elements are decoded.
    @usableFromInline static let reservedElements = 1024
}

extension WireReader {
    /// Reads an array of structs, each of at least `minimum` bytes. Returns `nil` for null.
    @inlinable public mutating func readNullableArray<Element: WireStruct>(
        compact: Bool, minimum: Int, version: Int16
    ) throws(WireError) -> [Element]? {
        guard
            let count = try readArrayCount(compact: compact, minimumElementSize: minimum)
        else { return nil }
        var elements: [Element] = []
        elements.reserveCapacity(Swift.min(count, WireLimits.reservedElements))
        for _ in 0..<count { elements.append(try Element(from: &self, version: version)) }
        return elements
    }
    @inlinable public mutating func readArray<Element: WireStruct>(
        compact: Bool, minimum: Int, version: Int16
    ) throws(WireError) -> [Element] {
        try present(readNullableArray(compact: compact, minimum: minimum, version: version))
    }

    /// Reads an array of integers. Returns `nil` for null.
    @inlinable public mutating func readNullableIntegers<Element>(
        compact: Bool
    ) throws(WireError) -> [Element]? where Element: FixedWidthInteger & BitwiseCopyable {
        let size = MemoryLayout<Element>.size
        guard
            let count = try readArrayCount(compact: compact, minimumElementSize: size)
        else { return nil }
        var elements: [Element] = []
        elements.reserveCapacity(Swift.min(count, WireLimits.reservedElements))
        let start = try take(count * size)
        for index in 0..<count {
            // `take` has checked the range; every bit pattern is a valid integer.
            let raw = unsafe bytes.unsafeLoadUnaligned(
                fromUncheckedByteOffset: start + index * size, as: Element.self)
            elements.append(Element(bigEndian: raw))
        }
        return elements
    }
    @inlinable public mutating func readIntegers<Element>(
        compact: Bool
    ) throws(WireError) -> [Element] where Element: FixedWidthInteger & BitwiseCopyable {
        try present(readNullableIntegers(compact: compact))
    }

    /// Reads an array of non-null strings. Returns `nil` for a null array.
    public mutating func readNullableStrings(compact: Bool) throws(WireError) -> [String]? {
        let minimum = compact ? 1 : 2
        guard
            let count = try readArrayCount(compact: compact, minimumElementSize: minimum)
        else { return nil }
        var elements: [String] = []
        elements.reserveCapacity(Swift.min(count, WireLimits.reservedElements))
        for _ in 0..<count { elements.append(try readString(compact: compact)) }
        return elements
    }
    public mutating func readStrings(compact: Bool) throws(WireError) -> [String] {
        try present(readNullableStrings(compact: compact))
    }

    /// Reads an array of UUIDs. Returns `nil` for null.
    public mutating func readNullableUUIDs(compact: Bool) throws(WireError) -> [KafkaUUID]? {
        guard
            let count = try readArrayCount(compact: compact, minimumElementSize: 16)
        else { return nil }
        var elements: [KafkaUUID] = []
        elements.reserveCapacity(Swift.min(count, WireLimits.reservedElements))
        for _ in 0..<count { elements.append(try readUUID()) }
        return elements
    }
    public mutating func readUUIDs(compact: Bool) throws(WireError) -> [KafkaUUID] {
        try present(readNullableUUIDs(compact: compact))
    }

    /// Unwraps the value of a non-nullable field, or throws if it is null.
    @inlinable public func present<Value>(_ value: Value?) throws(WireError) -> Value {
        guard let value else { throw .badLength(-1) }
        return value
    }

    /// Reads a records field as a range of the input. Returns `RecordsField.null` for null.
    @inlinable public mutating func readRecords(compact: Bool) throws(WireError) -> RecordsField {
        guard let range = try readBytesRange(compact: compact) else { return .null }
        return .inFrame(range)
    }

    /// Reads the presence byte of a nullable struct, which is negative for null.
    @inlinable public mutating func readPresence() throws(WireError) -> Bool {
        try readInt8() >= 0
    }
}

extension WireWriter {
    @inlinable public mutating func write<Element: WireStruct>(
        _ elements: [Element], compact: Bool, version: Int16
    ) throws(WireError) {
        try writeBoundedCount(elements.count, compact: compact)
        for element in elements { try element.encode(to: &self, version: version) }
    }
    @inlinable public mutating func write<Element: WireStruct>(
        _ elements: [Element]?, compact: Bool, version: Int16
    ) throws(WireError) {
        guard let elements else { return writeArrayCount(nil, compact: compact) }
        try write(elements, compact: compact, version: version)
    }
    @inlinable public mutating func write<Element>(
        integers elements: [Element]?, compact: Bool
    ) throws(WireError) where Element: FixedWidthInteger & BitwiseCopyable {
        guard let elements else { return writeArrayCount(nil, compact: compact) }
        try writeBoundedCount(elements.count, compact: compact)
        reserve(elements.count * MemoryLayout<Element>.size)
        for element in elements { writeInteger(element) }
    }
    public mutating func write(strings elements: [String]?, compact: Bool) throws(WireError) {
        guard let elements else { return writeArrayCount(nil, compact: compact) }
        try writeBoundedCount(elements.count, compact: compact)
        for element in elements { try write(element, compact: compact) }
    }
    public mutating func write(uuids elements: [KafkaUUID]?, compact: Bool) throws(WireError) {
        guard let elements else { return writeArrayCount(nil, compact: compact) }
        try writeBoundedCount(elements.count, compact: compact)
        for element in elements { write(element) }
    }
    /// Writes an array count, or throws if it exceeds `maxArrayElements`.
    @inlinable mutating func writeBoundedCount(_ count: Int, compact: Bool) throws(WireError) {
        guard count <= maxArrayElements else { throw .badLength(count) }
        writeArrayCount(count, compact: compact)
    }
    /// Writes the presence byte of a nullable struct: 1, or -1 for null.
    @inlinable public mutating func writePresence(_ present: Bool) {
        writeInteger(present ? Int8(1) : Int8(-1))
    }

    /// Writes a field's tag and reserves a byte for its size. Returns the position to pass to
    /// `endTagged` after writing the value.
    @inlinable public mutating func beginTagged(_ tag: UInt32) -> Int {
        writeUnsignedVarint(tag)
        writeInteger(UInt8(0))
        return used
    }
    /// Fills in the size of the tagged field whose value began at `start`.
    @inlinable public mutating func endTagged(from start: Int) {
        let size = used - start
        guard size >= 0x80 else {
            unsafe base.storeBytes(of: UInt8(size), toByteOffset: start - 1, as: UInt8.self)
            return
        }
        endLargeTagged(from: start, size: size)
    }
    /// Writes a size that needs more than the one reserved byte, shifting the value to make room.
    @usableFromInline mutating func endLargeTagged(from start: Int, size: Int) {
        precondition(size <= Int(Int32.max), "a tagged field must not exceed 2 GiB")
        var extra = 0
        while size >> (7 * (extra + 1)) > 0 { extra += 1 }
        reserve(extra)
        // Both ranges lie within the reserved capacity. They may overlap.
        unsafe (base + start + extra).copyMemory(from: base + start, byteCount: size)
        used = start - 1
        writeUnsignedVarint(UInt32(size))
        used += size
    }
}
