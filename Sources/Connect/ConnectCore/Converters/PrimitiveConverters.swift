import KafkaConfig

/// Passes bytes through unchanged.
struct ByteArrayConverter: Converter, HeaderConverter {
    init(_: [String: String]) {}

    func fromConnect(topic: String, _ data: SchemaAndValue) throws(DataError) -> [UInt8]? {
        if data.value.isNull { return nil }
        guard let bytes = data.value.bytes else {
            throw DataError(
                "ByteArrayConverter requires bytes, but got a value of type \(data.value.typeName)")
        }
        return bytes
    }

    func toConnect(topic: String, _ bytes: [UInt8]?) -> SchemaAndValue {
        SchemaAndValue(.optionalBytes, bytes.map { .bytes($0) } ?? .null)
    }
}

/// Converts a number or boolean to and from its fixed-width, big-endian encoding.
struct PrimitiveConverter: Converter, HeaderConverter {
    /// The type to convert.
    enum Kind: String, CaseIterable {
        case boolean = "Boolean"
        case int16 = "Short"
        case int32 = "Integer"
        case int64 = "Long"
        case float32 = "Float"
        case float64 = "Double"
    }

    private let kind: Kind

    init(_ kind: Kind) { self.kind = kind }

    func fromConnect(topic: String, _ data: SchemaAndValue) throws(DataError) -> [UInt8]? {
        switch (kind, data.value) {
        case (_, .null): return nil
        case (.boolean, .boolean(let value)): return [value ? 1 : 0]
        case (.int16, .int16(let value)): return bigEndian(value)
        case (.int32, .int32(let value)): return bigEndian(value)
        case (.int64, .int64(let value)): return bigEndian(value)
        case (.float32, .float32(let value)): return bigEndian(value.bitPattern)
        case (.float64, .float64(let value)): return bigEndian(value.bitPattern)
        default:
            throw DataError(
                "\(kind.rawValue)Converter cannot serialize a value of type \(data.value.typeName)")
        }
    }

    func toConnect(topic: String, _ bytes: [UInt8]?) throws(DataError) -> SchemaAndValue {
        guard let bytes else { return SchemaAndValue(schema, .null) }
        guard bytes.count == size else {
            throw DataError(
                "\(kind.rawValue)Converter expected \(size) bytes, but got \(bytes.count)")
        }
        let bits = bytes.reduce(UInt64(0)) { $0 << 8 | UInt64($1) }
        if kind == .boolean, bits > 1 {
            throw DataError("BooleanConverter expected the byte 0 or 1, but got \(bits)")
        }
        let value: ConnectValue =
            switch kind {
            case .boolean: .boolean(bits != 0)
            case .int16: .int16(Int16(truncatingIfNeeded: bits))
            case .int32: .int32(Int32(truncatingIfNeeded: bits))
            case .int64: .int64(Int64(bitPattern: bits))
            case .float32: .float32(Float(bitPattern: UInt32(truncatingIfNeeded: bits)))
            case .float64: .float64(Double(bitPattern: bits))
            }
        return SchemaAndValue(schema, value)
    }

    private var schema: ConnectSchema {
        switch kind {
        case .boolean: .optionalBoolean
        case .int16: .optionalInt16
        case .int32: .optionalInt32
        case .int64: .optionalInt64
        case .float32: .optionalFloat32
        case .float64: .optionalFloat64
        }
    }

    private var size: Int {
        switch kind {
        case .boolean: 1
        case .int16: 2
        case .int32, .float32: 4
        case .int64, .float64: 8
        }
    }
}

private func bigEndian(_ value: some FixedWidthInteger) -> [UInt8] {
    stride(from: value.bitWidth - 8, through: 0, by: -8).map {
        UInt8(truncatingIfNeeded: value >> $0)
    }
}
