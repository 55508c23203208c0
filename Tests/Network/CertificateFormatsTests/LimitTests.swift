import CertificateFormats
import KafkaText
import Testing

/// Returns a value in DER.
func der(_ tag: UInt8, _ parts: [UInt8]...) -> [UInt8] {
    let content = Array(parts.joined())
    let size = content.count
    let length: [UInt8] = size < 128 ? [UInt8(size)] : [0x82, UInt8(size >> 8), UInt8(size & 0xFF)]
    return [tag] + length + content
}

/// Returns an OBJECT IDENTIFIER from its contents in hexadecimal.
func objectID(_ hex: String) -> [UInt8] { der(0x06, Hex.decode(hex.utf8) ?? []) }

/// Tests each limit of the parsers at and beyond its value.
@Suite struct LimitTests {
    @Test func limitsNesting() throws {
        func nested(_ depth: Int) -> [UInt8] {
            (1..<depth).reduce([0x04, 1, 7]) { inner, _ in [0x24, 0x80] + inner + [0, 0] }
        }
        #expect(try ASN1Value(nested(ASN1Value.maxDepth)).bytes() == [7])
        #expect(throws: FormatError.tooLarge("32 levels of nesting")) {
            try ASN1Value(nested(ASN1Value.maxDepth + 1))
        }
    }

    private func encrypted(saltBytes: Int, iterations: [UInt8]) throws -> PasswordEncrypted {
        let salt = der(0x04, [UInt8](repeating: 1, count: saltBytes))
        let scheme = der(
            0x30, objectID("2a864886f70d010c0103"), der(0x30, salt, der(2, iterations)))
        return try PasswordEncrypted(privateKey: ASN1Value(der(0x30, scheme, der(0x04, [0]))))
    }

    @Test func limitsKeyDerivation() throws {
        let largest = try encrypted(saltBytes: 1024, iterations: [0x4C, 0x4B, 0x40])
        #expect(largest.iterations == PasswordEncrypted.maxIterations)
        #expect(throws: FormatError.tooLarge("5000000 iterations of key derivation")) {
            try encrypted(saltBytes: 8, iterations: [0x4C, 0x4B, 0x41])
        }
        #expect(throws: FormatError.tooLarge("1024 bytes of salt")) {
            try encrypted(saltBytes: 1025, iterations: [1])
        }
        #expect(throws: FormatError.malformed) { try encrypted(saltBytes: 8, iterations: [0]) }
    }

    @Test func limitsKeys() throws {
        func store(keys: Int) throws -> [StoreEntry] {
            let data = objectID("2a864886f70d010701")
            let bag = der(0x30, objectID("2a864886f70d010c0a0101"), der(0xA0, der(0x30)))
            let bags = der(0x30, Array(repeatElement(bag, count: keys).joined()))
            let parts = der(0x30, der(0x30, data, der(0xA0, der(0x04, bags))))
            let file = der(0x30, der(0x02, [3]), der(0x30, data, der(0xA0, der(0x04, parts))))
            return try PKCS12Store(file).entries { $0.data }
        }
        #expect(try store(keys: StoreEntry.maxKeys).count == 256)
        #expect(throws: FormatError.tooLarge("256 keys")) { try store(keys: 257) }
    }
}
