import CertificateFormats
import Testing

/// Tests the encodings that the chains of `PeerVerifierTests` do not have.
@Suite struct NameConstraintTests {
    private let name = der(0x82, Array("a".utf8))

    private func certificate(_ type: String, _ value: [UInt8]) throws -> X509Certificate {
        let empty = der(0x30)
        let bits = der(0x03, [0])
        let algorithm = der(0x30, objectID("2b6570"))
        let item = der(0x30, objectID(type), der(0x04, der(0x30, value)))
        let signed = der(
            0x30, der(0x02, [1]), algorithm, empty, empty, empty, der(0x30, algorithm, bits),
            der(0xA3, der(0x30, item)))
        return try X509Certificate(der(0x30, signed, algorithm, bits))
    }

    private func allows(_ names: [[UInt8]], excluded: [[UInt8]]) throws -> Bool {
        try CertificatePath([
            certificate("551d11", names.flatMap { $0 }),
            certificate("551d1e", der(0xA1, excluded.flatMap { der(0x30, $0) })),
        ]).satisfiesNameConstraints(host: nil) { _ in nil }
    }

    @Test func rejectsNamesThatCannotBeCompared() throws {
        #expect(try allows([name], excluded: [der(0x88, [1])]))
        #expect(try !allows([der(0x88, [2])], excluded: [der(0x88, [1])]))
        #expect(try !allows([der(0x87, [127, 0, 0, 1])], excluded: [der(0x87, [10, 255])]))
        #expect(try !allows([name], excluded: [der(0x82, [0x62]) + der(0x81, [1])]))
    }

    @Test func excludesAbsoluteNamesAndAllNamesUnderAnEmptyBase() throws {
        #expect(try !allows([der(0x82, Array("a.".utf8))], excluded: [name]))
        #expect(try !allows([name], excluded: [der(0x82)]))
    }

    @Test func limitsComparisons() throws {
        let names = Array(repeating: name, count: 1024)
        let subtrees = Array(repeating: der(0x88), count: CertificatePath.maxComparisons / 1024)
        #expect(try allows(names, excluded: subtrees))
        #expect(throws: FormatError.tooLarge("1048576 comparisons of names")) {
            try allows(names + [name], excluded: subtrees)
        }
    }
}
