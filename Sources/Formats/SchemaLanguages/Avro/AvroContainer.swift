import KafkaText

/// Splits an Avro object container file into its header and its blocks, as its bytes arrive.
package struct AvroContainer {
    /// The metadata at the start of a file.
    package struct Header: Equatable {
        /// The writer's schema, as JSON.
        package let schema: String
        package let codec: String
        /// The sync marker that ends each block.
        fileprivate let marker: [UInt8]
    }

    /// At least one record, in the encoding of the header's codec.
    package struct Block: Equatable {
        package let count: Int
        package let bytes: [UInt8]
    }

    /// More bytes are needed.
    private struct Incomplete: Error {}

    /// The bytes at the start of a file.
    package static let magic = Array("Obj\u{1}".utf8)

    /// The file's header, once it has arrived.
    package private(set) var header: Header?
    private var rest: [UInt8] = []

    /// Creates a parser at the start of a file.
    package init() {}

    /// Returns the blocks that the next bytes of the file complete.
    ///
    /// - Throws: `DataError` if the file is corrupt or, with `isLast`, truncated.
    package mutating func blocks(in bytes: [UInt8], isLast: Bool) throws -> [Block] {
        rest += bytes
        var blocks: [Block] = []
        var cursor = Cursor(bytes: rest)
        var used = 0
        do {
            let header = try self.header ?? Self.readHeader(&cursor)
            self.header = header
            used = cursor.position
            while used < rest.count {
                let block = Block(count: try cursor.number(), bytes: try cursor.data())
                guard try cursor.take(16) == header.marker, block.count >= 0 else {
                    throw DataError("a block of the Avro file is corrupt")
                }
                if block.count > 0 { blocks.append(block) }
                used = cursor.position
            }
        } catch is Incomplete {
            if isLast { throw DataError("the Avro file is truncated") }
        }
        rest.removeFirst(used)
        return blocks
    }

    private static func readHeader(_ cursor: inout Cursor) throws -> Header {
        guard try cursor.take(4) == magic else {
            throw DataError("not an Avro container file")
        }
        var entries: [String: String] = [:]
        while true {
            var count = try cursor.number()
            if count == 0 { break }
            if count < 0 {
                _ = try cursor.number()
                count = count == .min ? .max : -count
            }
            for _ in 0..<count {
                let name = String(decoding: try cursor.data(), as: UTF8.self)
                entries[name] = String(decoding: try cursor.data(), as: UTF8.self)
            }
        }
        guard let schema = entries["avro.schema"] else {
            throw DataError("the Avro file's header has no schema")
        }
        return Header(
            schema: schema, codec: entries["avro.codec"] ?? "null", marker: try cursor.take(16))
    }

    private struct Cursor {
        private var reader: ZigZagReader
        private let end: Int

        init(bytes: [UInt8]) {
            reader = ZigZagReader(bytes)
            end = bytes.count
        }

        var position: Int { reader.position }

        mutating func take(_ count: Int) throws -> [UInt8] {
            guard count >= 0 else { throw DataError("the Avro file is corrupt: negative length") }
            guard let bytes = reader.take(count) else { throw Incomplete() }
            return Array(bytes)
        }

        mutating func number() throws -> Int {
            if let number = reader.next() { return number }
            guard position < end else { throw Incomplete() }
            throw DataError("the Avro file is corrupt: a varint is too long")
        }

        /// Reads length-prefixed bytes.
        mutating func data() throws -> [UInt8] { try take(try number()) }
    }
}
