import Foundation
import KafkaText
import ToolSupport

/// Kafka's built-in deserializers (`org.apache.kafka.common.serialization`), reduced to producing
/// text.
enum Deserializer: String, CaseIterable {
    case string, long, integer, short, double, float, boolean, uuid, void
    /// Printable ASCII as it is, other bytes as `\xHH`.
    case bytes
    /// Prints the raw bytes, where Java would print an object's address.
    case byteArray, byteBuffer

    /// Accepts a class name with or without its package, or just the type prefix, such as `Long`.
    init?(className: String) {
        let package = "org.apache.kafka.common.serialization."
        var name = className.trimmed[...]
        if name.hasPrefix(package) { name = name.dropFirst(package.count) }
        let short = name.hasSuffix("Deserializer") ? name.dropLast(12) : name
        let known = Self.allCases.first { $0.rawValue.lowercased() == short.lowercased() }
        // Third-party classes named `…StringDeserializer` are also treated as string deserializers.
        guard let found = known ?? (name.hasSuffix("StringDeserializer") ? .string : nil) else {
            return nil
        }
        self = found
    }

    /// Returns the printable form of a serialized value.
    ///
    /// - Throws: if the bytes are not a valid value of the type.
    func text(_ bytes: [UInt8]) throws(Failure) -> [UInt8] {
        let text: String
        switch self {
        case .string, .byteArray, .byteBuffer: return bytes
        case .bytes: text = Self.escaped(bytes)
        case .long: text = "\(Int64(truncatingIfNeeded: try number(bytes, size: 8)))"
        case .integer: text = "\(Int32(truncatingIfNeeded: try number(bytes, size: 4)))"
        case .short: text = "\(Int16(truncatingIfNeeded: try number(bytes, size: 2)))"
        case .double: text = javaText(Double(bitPattern: try number(bytes, size: 8)))
        case .float:
            let bits = UInt32(truncatingIfNeeded: try number(bytes, size: 4))
            text = javaText(Float(bitPattern: bits))
        case .boolean:
            let value = try number(bytes, size: 1)
            guard value <= 1 else { throw invalidInput("the byte \(value), expected 0 or 1") }
            text = value == 1 ? "true" : "false"
        case .uuid:
            let given = String(decoding: bytes, as: UTF8.self)
            guard let id = UUID(uuidString: given) else {
                throw invalidInput("'\(given)', expected a UUID")
            }
            text = id.uuidString.lowercased()
        case .void: throw invalidInput("\(bytes.count) bytes, expected null")
        }
        return Array(text.utf8)
    }

    private func invalidInput(_ found: String) -> Failure {
        Failure("the \(rawValue) deserializer got \(found)")
    }

    /// Decodes a big-endian number of `size` bytes.
    private func number(_ bytes: [UInt8], size: Int) throws(Failure) -> UInt64 {
        guard bytes.count == size else {
            throw invalidInput("\(bytes.count) bytes, expected \(size)")
        }
        return bytes.reduce(0) { $0 << 8 | UInt64($1) }
    }

    private static func escaped(_ bytes: [UInt8]) -> String {
        bytes.map { byte in
            if (0x20...0x7E).contains(byte), byte != UInt8(ascii: "\\") {
                return String(UnicodeScalar(byte))
            }
            return "\\x" + Hex.encode(number: byte, uppercase: true)
        }.joined()
    }
}
