import KafkaText

/// A value in the subset of Thrift's compact protocol that Parquet uses.
indirect enum ThriftValue {
    /// An integer of any width, or a boolean as 0 or 1.
    case number(Int64)
    case data(ArraySlice<UInt8>)
    case list([ThriftValue])
    /// A struct's fields, by id.
    case fields([Int: ThriftValue])
    /// Types that the reader does not need, such as doubles and maps.
    case other

    /// The maximum nesting depth of structs and lists.
    private static let depthLimit = 32

    /// Reads a struct.
    init(_ cursor: inout ByteCursor) throws(DataError) {
        self = try Self.readFields(&cursor, depth: 0)
    }

    subscript(id: Int) -> ThriftValue? {
        if case .fields(let fields) = self { fields[id] } else { nil }
    }

    /// Returns an integer field, or nil if it is not an integer or does not fit in `Int`.
    func number(_ id: Int) -> Int? {
        if case .number(let number)? = self[id] { Int(exactly: number) } else { nil }
    }

    func text(_ id: Int) -> String? {
        if case .data(let data)? = self[id] { String(decoding: data, as: UTF8.self) } else { nil }
    }

    func list(_ id: Int) -> [ThriftValue] {
        if case .list(let values)? = self[id] { values } else { [] }
    }

    /// The ID and value of the field that a Thrift union has set; nil unless exactly one is set.
    var choice: (id: Int, value: ThriftValue)? {
        guard case .fields(let fields) = self, fields.count == 1 else { return nil }
        return fields.first.map { (id: $0.key, value: $0.value) }
    }

    // MARK: Reading

    private static func readFields(
        _ cursor: inout ByteCursor, depth: Int
    ) throws(DataError) -> ThriftValue {
        guard depth < depthLimit else {
            throw cursor.corrupt("Thrift structs are nested too deeply")
        }
        var fields: [Int: ThriftValue] = [:]
        var last = 0
        while true {
            let header = try cursor.byte()
            if header == 0 { return .fields(fields) }
            let step = Int(header >> 4)
            last = step == 0 ? Int(try cursor.zigZag()) : last &+ step
            switch header & 15 {
            case 1: fields[last] = .number(1)
            case 2: fields[last] = .number(0)
            case let kind: fields[last] = try read(kind, &cursor, depth: depth + 1)
            }
        }
    }

    private static func read(
        _ kind: UInt8, _ cursor: inout ByteCursor, depth: Int
    ) throws(DataError) -> ThriftValue {
        switch kind {
        case 1, 2: return .number(try cursor.byte() == 1 ? 1 : 0)
        case 3: return .number(Int64(Int8(bitPattern: try cursor.byte())))
        case 4, 5, 6: return .number(try cursor.zigZag())
        case 8:
            let count = try cursor.number(in: 0...cursor.count)
            return .data(try cursor.take(count))
        case 9, 10: return .list(try readList(&cursor, depth: depth))
        case 12: return try readFields(&cursor, depth: depth)
        case 7: _ = try cursor.take(8)
        case 13: _ = try cursor.take(16)
        case 11:
            guard depth < depthLimit else {
                throw cursor.corrupt("Thrift maps are nested too deeply")
            }
            let count = try cursor.number(in: 0...cursor.count)
            guard count > 0 else { return .other }
            let kinds = try cursor.byte()
            for _ in 0..<count {
                _ = try read(kinds >> 4, &cursor, depth: depth + 1)
                _ = try read(kinds & 15, &cursor, depth: depth + 1)
            }
        default: throw cursor.corrupt("unknown Thrift type \(kind)")
        }
        return .other
    }

    private static func readList(
        _ cursor: inout ByteCursor, depth: Int
    ) throws(DataError) -> [ThriftValue] {
        guard depth < depthLimit else { throw cursor.corrupt("Thrift lists are nested too deeply") }
        let header = try cursor.byte()
        // Each element takes at least one byte.
        let count = header < 0xf0 ? Int(header >> 4) : try cursor.number(in: 0...cursor.count)
        var values: [ThriftValue] = []
        for _ in 0..<count { values.append(try read(header & 15, &cursor, depth: depth + 1)) }
        return values
    }
}
