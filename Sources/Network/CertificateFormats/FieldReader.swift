/// Reads big-endian numbers and length-prefixed fields. Each method throws `FormatError`.
struct FieldReader {
    /// The unread bytes.
    private(set) var rest: ArraySlice<UInt8>

    init(_ bytes: [UInt8]) { rest = bytes[...] }

    /// Reads `count` bytes.
    mutating func bytes(_ count: Int) throws -> [UInt8] {
        guard count <= rest.count else { throw FormatError.malformed }
        defer { rest = rest.dropFirst(count) }
        return Array(rest.prefix(count))
    }

    /// Reads an unsigned number of `size` bytes.
    mutating func number(_ size: Int) throws -> Int {
        try bytes(size).reduce(0) { $0 << 8 | Int($1) }
    }

    /// Reads bytes whose length precedes them in `size` bytes.
    mutating func part(_ size: Int) throws -> [UInt8] { try bytes(try number(size)) }

    /// Reads all remaining bytes as a list.
    func items<Item>(_ read: (inout FieldReader) throws -> Item) throws -> [Item] {
        var reader = self
        var items = [Item]()
        while !reader.rest.isEmpty { items.append(try read(&reader)) }
        return items
    }
}
