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

    /// The bytes at the start of a file.
    package static let magic = Array("Obj\u{1}".utf8)
    private static let markerSize = 16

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
        var cursor = AvroCursor(rest)
        var used = 0
        do {
            let header = try self.header ?? Self.readHeader(&cursor)
            self.header = header
            used = cursor.offset
            while used < rest.count {
                let block = Block(count: try cursor.long(), bytes: Array(try cursor.content()))
                guard rest[try cursor.fixed(Self.markerSize)] == header.marker[...],
                    block.count >= 0
                else {
                    throw DataError("a block of the Avro file is corrupt")
                }
                if block.count > 0 { blocks.append(block) }
                used = cursor.offset
            }
        } catch  where cursor.isTruncated {
            if isLast { throw DataError("the Avro file is truncated") }
        }
        rest.removeFirst(used)
        return blocks
    }

    private static func readHeader(_ cursor: inout AvroCursor) throws -> Header {
        let bytes = cursor.bytes
        guard bytes[try cursor.fixed(magic.count)] == magic[...] else {
            throw DataError("not an Avro container file")
        }
        var entries: [String: String] = [:]
        while let count = try cursor.blockCount() {
            for _ in 0..<count {
                let name = String(decoding: try cursor.content(), as: UTF8.self)
                entries[name] = String(decoding: try cursor.content(), as: UTF8.self)
            }
        }
        guard let schema = entries["avro.schema"] else {
            throw DataError("the Avro file's header has no schema")
        }
        let marker = Array(bytes[try cursor.fixed(markerSize)])
        return Header(schema: schema, codec: entries["avro.codec"] ?? "null", marker: marker)
    }
}
