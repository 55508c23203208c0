/// Writes structs in Thrift's compact protocol, which Parquet uses for its metadata.
struct ThriftWriter {
    private enum Kind: UInt8 {
        case yes = 1
        case no = 2
        case int32 = 5
        case int64 = 6
        case binary = 8
        case list = 9
        case structure = 12
    }

    private(set) var bytes: [UInt8] = []
    /// The id of the previous field in the current struct.
    private var lastID = 0

    /// Returns the encoding of one struct.
    static func bytes(_ fields: (inout ThriftWriter) -> Void) -> [UInt8] {
        var writer = ThriftWriter()
        writer.structure(fields)
        return writer.bytes
    }

    mutating func int32(_ id: Int, _ value: Int) {
        begin(id, .int32)
        bytes.append(zigZag: Int64(value))
    }

    mutating func int64(_ id: Int, _ value: Int) {
        begin(id, .int64)
        bytes.append(zigZag: Int64(value))
    }

    mutating func boolean(_ id: Int, _ value: Bool) { begin(id, value ? .yes : .no) }

    mutating func binary(_ id: Int, _ value: [UInt8]) {
        begin(id, .binary)
        append(value)
    }

    mutating func text(_ id: Int, _ value: String) { binary(id, Array(value.utf8)) }

    /// Writes a struct field, which is empty by default.
    mutating func structure(_ id: Int, _ fields: (inout ThriftWriter) -> Void = { _ in }) {
        begin(id, .structure)
        structure(fields)
    }

    mutating func int32s(_ id: Int, _ values: [Int]) {
        list(id, .int32, values) { $0.bytes.append(zigZag: Int64($1)) }
    }

    mutating func texts(_ id: Int, _ values: [String]) {
        list(id, .binary, values) { $0.append(Array($1.utf8)) }
    }

    mutating func structures<Element>(
        _ id: Int, _ elements: [Element], _ fields: (inout ThriftWriter, Element) -> Void
    ) {
        list(id, .structure, elements) { writer, element in
            writer.structure { fields(&$0, element) }
        }
    }

    // MARK: Parts

    private mutating func begin(_ id: Int, _ kind: Kind) {
        let step = id - lastID
        if (1...15).contains(step) {
            bytes.append(UInt8(step) << 4 | kind.rawValue)
        } else {
            bytes.append(kind.rawValue)
            bytes.append(zigZag: Int64(id))
        }
        lastID = id
    }

    private mutating func structure(_ fields: (inout ThriftWriter) -> Void) {
        let outerID = lastID
        lastID = 0
        fields(&self)
        bytes.append(0)
        lastID = outerID
    }

    private mutating func list<Element>(
        _ id: Int, _ kind: Kind, _ elements: [Element],
        _ append: (inout ThriftWriter, Element) -> Void
    ) {
        begin(id, .list)
        if elements.count < 15 {
            bytes.append(UInt8(elements.count) << 4 | kind.rawValue)
        } else {
            bytes.append(0xf0 | kind.rawValue)
            bytes.append(variable: UInt64(elements.count))
        }
        for element in elements { append(&self, element) }
    }

    private mutating func append(_ value: [UInt8]) {
        bytes.append(variable: UInt64(value.count))
        bytes += value
    }
}
