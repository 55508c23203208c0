import CertificateFormats
import Testing

@Suite struct ServerFlightTests {
    /// A CertificateRequest of TLS 1.3 with two signature schemes.
    private let request: [UInt8] = [13, 0, 0, 13, 0, 0, 10, 0, 13, 0, 6, 0, 4, 8, 7, 4, 3]

    private func record(_ type: UInt8, _ body: [UInt8]) -> [UInt8] {
        [type, 3, 3, 0, UInt8(body.count)] + body
    }

    @Test func joinsPaddedRecords() throws {
        var flight = ServerFlight()
        let decrypt: ServerFlight.Decrypt = { record, _ in Array(record.dropFirst(5)) }
        for byte in request {
            #expect(throws: FormatError.malformed) {
                try flight.certificateRequest(decrypt: decrypt)
            }
            flight.append(record(23, [byte, 22, 0, 0]))
        }
        #expect(try flight.certificateRequest(decrypt: decrypt).schemes == [0x0807, 0x0403])
    }

    @Test(arguments: [0, 1]) func ignoresBytesBeyondTheLimit(excess: Int) {
        let random = [UInt8](repeating: 0, count: 35)
        let hello = record(22, [2, 0, 0, 37] + random + [0x13, 2])
        var flight = ServerFlight()
        var remaining = ServerFlight.maxBytes + excess - hello.count
        while remaining > 0 {
            let filler = record(20, [UInt8](repeating: 0, count: min(remaining, 256) - 5))
            flight.append(filler)
            remaining -= filler.count
        }
        flight.append(hello)
        #expect(flight.cipherSuite == (excess == 0 ? 0x1302 : nil))
    }
}
