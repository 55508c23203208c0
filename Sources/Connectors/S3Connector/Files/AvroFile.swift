import MartletConnect
import SchemaLanguages

/// The framing of Avro object container files.
enum AvroFile {
    /// The bytes at the start of a file.
    static let magic = Array("Obj\u{1}".utf8)

    /// Returns the file header.
    ///
    /// - Parameter marker: the 16-byte sync marker that ends each block.
    static func header(schema: String, deflates: Bool, marker: [UInt8]) -> [UInt8] {
        var bytes = magic
        bytes.append(zigZag: 2)
        for text in ["avro.schema", schema, "avro.codec", deflates ? "deflate" : "null"] {
            bytes.append(data: Array(text.utf8))
        }
        return bytes + [0] + marker
    }

    /// Returns a block of `count` records, whose encoding is `content`.
    static func block(_ content: [UInt8], count: Int, marker: [UInt8]) -> [UInt8] {
        var bytes: [UInt8] = []
        bytes.append(zigZag: Int64(count))
        bytes.append(data: content)
        return bytes + marker
    }
}
