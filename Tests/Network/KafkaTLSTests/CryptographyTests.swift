import CertificateFormats
import KafkaText
import Testing

@testable import KafkaTLS

/// Tests the algorithms that swift-crypto lacks, with their published vectors.
@Suite struct CryptographyTests {
    private func bytes(_ hex: String) throws -> [UInt8] { try #require(Hex.decode(hex.utf8)) }

    /// From FIPS 81, appendix B, and NIST SP 800-67, appendix B.
    @Test(arguments: [
        ("0123456789abcdef", "3fa40e8a984d4815", "Now is t"),
        ("0123456789abcdef", "6a271787ab8883f9", "he time "),
        ("0123456789abcdef23456789abcdef01456789abcdef0123", "a826fd8ce53b855f", "The qufc"),
        ("0123456789abcdef23456789abcdef01456789abcdef0123", "cce21c8112256fe6", "k brown "),
    ])
    func decryptsDES(key: String, block: String, plain: String) throws {
        let result = try DES(key: bytes(key)).decrypt(UInt64(bigEndianBytes: bytes(block)[...]))
        #expect(result.bigEndianBytes == Array(plain.utf8))
    }

    @Test func twoKeyTripleDESRepeatsItsFirstKey() {
        let key = [UInt8](1...16)
        #expect(DES(key: key).decrypt(7) == DES(key: key + key.prefix(8)).decrypt(7))
    }

    /// From RFC 2268, section 5.
    @Test(arguments: [
        ("ffffffffffffffff", "278b27e42e2f0d49", "ffffffffffffffff"),
        ("3000000000000000", "30649edf9be7d2c2", "1000000000000001"),
        ("88bca90e90875a7f0f79c384627bafb2", "2269552ab0f85ca6", "0000000000000000"),
    ])
    func decryptsRC2(key: String, block: String, plain: String) throws {
        let result = try RC2(key: bytes(key)).decrypt(UInt64(bigEndianBytes: bytes(block)[...]))
        #expect(Hex.encode(result.bigEndianBytes) == plain)
    }

    /// From RFC 6229, section 2.
    @Test(arguments: [
        (PasswordEncrypted.Cipher.rc4With40Bits, "b2396305f03dc027ccc3524a0a1118a8"),
        (.rc4With128Bits, "9ac7cc9a609d1ef7b2932899cde41b97"),
    ])
    func decryptsRC4(cipher: PasswordEncrypted.Cipher, stream: String) throws {
        let plain = cipher.decrypt(try bytes(stream), secret: Array(1...UInt8(cipher.keySize)))
        #expect(plain == [UInt8](repeating: 0, count: 16))
    }

    @Test(arguments: [PasswordEncrypted.Cipher.aes128, .tripleDES, .rc2With40Bits], [0, 7, 16])
    func rejectsInvalidSizesAndPadding(cipher: PasswordEncrypted.Cipher, size: Int) {
        let data = [UInt8](repeating: 1, count: size)
        for count in [cipher.keySize, cipher.keySize + cipher.vectorSize] {
            #expect(cipher.decrypt(data, secret: Array(1...UInt8(count))) == nil)
        }
    }

    /// From RFC 3874, section 3, and RFC 4231, section 4.3.
    @Test func computesSHA224() {
        let long = "abcdbcdecdefdefgefghfghighijhijkijkljklmklmnlmnomnopnopq"
        let digests = ["abc", long].map { Hex.encode(DigestAlgorithm.sha224.hash(Array($0.utf8))) }
        #expect(digests[0] == "23097d223405d8228642a477bda255b32aadbce4bda0b3f7e36c9da7")
        #expect(digests[1] == "75388b16512776cc5dba5da1fd890150b0c6455cb4f58b1952522525")
        let code = DigestAlgorithm.sha224.authenticationCode(
            of: Array("what do ya want for nothing?".utf8), key: Array("Jefe".utf8))
        #expect(Hex.encode(code) == "a30e01098bc6dbbf45690f3a7e9e6d0f8bbea2a39e6148008fd05e44")
    }

    @Test(arguments: try RecordedChain.all("paths").filter { $0.name.hasPrefix("signed with") })
    func rejectsAlteredCertificates(chain: RecordedChain) throws {
        let path = try chain.parsed()
        #expect(path[0].isSigned(by: path[1]))
        // The offsets are in the serial number and in the signature.
        for offset in [20, path[0].encoded.count - 2] {
            var altered = path[0].encoded
            altered[offset] ^= 1
            #expect(try !X509Certificate(altered).isSigned(by: path[1]))
        }
    }

    @Test func limitsTheSizeOfAnRSAKey() throws {
        func key(topByte: UInt8) throws -> RSAPublicKey {
            let rest = [UInt8](repeating: 0xFF, count: RSAPublicKey.maxBits / 8)
            let header: [UInt8] = [0x30, 0x82, 8, 8, 2, 0x82, 8, 1, topByte]
            return try RSAPublicKey(header + rest + [2, 1, 3])
        }
        #expect(try !key(topByte: 0).isValid(sha224: [1], for: []))
        #expect(throws: FormatError.malformed) { try key(topByte: 1) }
    }
}
