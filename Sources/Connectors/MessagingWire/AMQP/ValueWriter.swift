extension AMQPValue {
    /// The value's wire encoding.
    public var encoded: [UInt8] {
        var bytes: [UInt8] = []
        write(to: &bytes)
        return bytes
    }

    func write(to bytes: inout [UInt8]) {
        switch self {
        // Use the compact encodings of booleans and small ulongs: RabbitMQ 3 supports no others.
        case .boolean(let value): bytes.append(value ? 0x41 : 0x42)
        case .ulong(let number) where number < 256: bytes += [0x53, UInt8(number)]
        default:
            writeConstructor(to: &bytes)
            writeContent(to: &bytes)
        }
    }

    /// Writes the type constructor. All values of a type use the same one, as arrays require.
    private func writeConstructor(to bytes: inout [UInt8]) {
        if case .described(let descriptor, let value) = self {
            bytes.append(0)
            descriptor.write(to: &bytes)
            value.writeConstructor(to: &bytes)
        } else {
            bytes.append(code)
        }
    }

    private var code: UInt8 {
        switch self {
        case .null, .described: 0x40
        case .boolean: 0x56
        case .ubyte: 0x50
        case .ushort: 0x60
        case .uint: 0x70
        case .ulong: 0x80
        case .byte: 0x51
        case .short: 0x61
        case .int: 0x71
        case .long: 0x81
        case .float: 0x72
        case .double: 0x82
        case .decimal(let bytes): bytes.count == 4 ? 0x74 : bytes.count == 8 ? 0x84 : 0x94
        case .char: 0x73
        case .timestamp: 0x83
        case .uuid: 0x98
        case .binary: 0xB0
        case .string: 0xB1
        case .symbol: 0xB3
        case .list: 0xD0
        case .map: 0xD1
        case .array: 0xF0
        }
    }

    private func writeContent(to bytes: inout [UInt8]) {
        switch self {
        case .null: break
        case .boolean(let value): bytes.append(value ? 1 : 0)
        case .ubyte(let number): bytes.append(number)
        case .ushort(let number): bytes.append(bigEndian: number)
        case .uint(let number), .char(let number): bytes.append(bigEndian: number)
        case .ulong(let number): bytes.append(bigEndian: number)
        case .byte(let number): bytes.append(UInt8(bitPattern: number))
        case .short(let number): bytes.append(bigEndian: number)
        case .int(let number): bytes.append(bigEndian: number)
        case .long(let number), .timestamp(let number): bytes.append(bigEndian: number)
        case .float(let number): bytes.append(bigEndian: number.bitPattern)
        case .double(let number): bytes.append(bigEndian: number.bitPattern)
        case .decimal(let content), .uuid(let content): bytes += content
        case .binary(let content): bytes.append(sized: content)
        case .string(let text), .symbol(let text): bytes.append(sized: Array(text.utf8))
        case .list(let values):
            bytes.append(count: values.count) { for value in values { value.write(to: &$0) } }
        case .map(let entries):
            bytes.append(count: 2 * entries.count) {
                for entry in entries {
                    entry.key.write(to: &$0)
                    entry.value.write(to: &$0)
                }
            }
        case .array(let values):
            let first = values.first ?? .null
            bytes.append(count: values.count) {
                first.writeConstructor(to: &$0)
                for value in values { value.writeContent(to: &$0) }
            }
        case .described(_, let value): value.writeContent(to: &bytes)
        }
    }
}

extension [UInt8] {
    mutating func append<Number: FixedWidthInteger>(bigEndian number: Number) {
        for shift in stride(from: Number.bitWidth - 8, through: 0, by: -8) {
            append(UInt8(truncatingIfNeeded: number >> shift))
        }
    }

    fileprivate mutating func append(sized content: [UInt8]) {
        append(bigEndian: UInt32(content.count))
        self += content
    }

    /// Appends a compound value: its size, its element count and its elements.
    fileprivate mutating func append(count: Int, _ write: (inout [UInt8]) -> Void) {
        var content: [UInt8] = []
        content.append(bigEndian: UInt32(count))
        write(&content)
        append(sized: content)
    }
}
