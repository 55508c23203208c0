/// The certificates that a peer accepts in a handshake.
package struct CertificateRequest {
    /// The signature schemes (RFC 8446, 4.2.3), in the peer's order of preference.
    package let schemes: [UInt16]
    /// The issuers; empty for any.
    package let authorities: [X500Name]

    /// - Parameter authorities: names in DER. One that cannot be parsed is skipped.
    package init(schemes: [UInt16], authorities: [[UInt8]]) {
        self.schemes = schemes
        self.authorities = authorities.compactMap { try? X500Name(ASN1Value($0)) }
    }

    /// Parses the body of the handshake message (RFC 8446, 4.3.2; RFC 5246, 7.4.4).
    fileprivate init(_ body: [UInt8], isTLS13: Bool) throws {
        let schemesType = 13
        let authoritiesType = 47
        var reader = FieldReader(body)
        // Skip the request's context, or the certificate types of TLS 1.2.
        _ = try reader.part(1)
        var lists: [Int: [UInt8]] = [:]
        if isTLS13 {
            var extensions = FieldReader(try reader.part(2))
            while !extensions.rest.isEmpty {
                let type = try extensions.number(2)
                lists[type] = Array(try extensions.part(2).dropFirst(2))
            }
        } else {
            for type in [schemesType, authoritiesType] { lists[type] = try reader.part(2) }
        }
        self.init(
            schemes: try FieldReader(lists[schemesType] ?? []).items { UInt16(try $0.number(2)) },
            authorities: try FieldReader(lists[authoritiesType] ?? []).items { try $0.part(2) })
    }
}

/// The records that a client has received during a TLS handshake.
package struct ServerFlight {
    /// Returns the inner plaintext of a TLS 1.3 record, given its sequence number.
    package typealias Decrypt = (_ record: [UInt8], _ number: Int) throws -> [UInt8]

    /// The number of bytes after which input is ignored. NIOSSL limits a message to 100 KiB.
    package static let maxBytes = 1 << 20

    /// The suite of the first ServerHello, once it has arrived. A second one cannot change it.
    package private(set) var cipherSuite: UInt16?
    private var byteCount = 0
    private var partialRecord: [UInt8] = []
    private var plainMessages: [UInt8] = []
    private var encryptedRecords: [[UInt8]] = []

    package init() {}

    /// Adds the next bytes of the connection.
    package mutating func append(_ bytes: [UInt8]) {
        partialRecord += bytes.prefix(max(0, Self.maxBytes - byteCount))
        byteCount += bytes.count
        var start = 0
        while partialRecord.count >= start + 5 {
            let size: Int = Int(partialRecord[start + 3]) << 8 | Int(partialRecord[start + 4])
            let record = partialRecord[start...].prefix(5 + size)
            guard record.count == 5 + size else { break }
            if record.first == 22 { plainMessages += record.dropFirst(5) }
            if record.first == 23 { encryptedRecords.append(Array(record)) }
            start = record.endIndex
        }
        partialRecord.removeFirst(start)
        guard cipherSuite == nil, let hello = Self.message(ofType: 2, in: plainMessages) else {
            return
        }
        // The suite follows the version, the random bytes and the session ID.
        var reader = FieldReader(Array(hello.dropFirst(34)))
        if (try? reader.part(1)) != nil { cipherSuite = try? UInt16(reader.number(2)) }
    }

    /// Returns the server's request for a client certificate.
    ///
    /// - Parameter decrypt: `nil` for TLS 1.2.
    /// - Throws: `FormatError`, also if the request is missing, and the errors of `decrypt`.
    package func certificateRequest(decrypt: Decrypt?) throws -> CertificateRequest {
        var messages = decrypt == nil ? plainMessages : []
        var records = encryptedRecords.enumerated().makeIterator()
        while true {
            if let body = Self.message(ofType: 13, in: messages) {
                return try CertificateRequest(body, isTLS13: decrypt != nil)
            }
            guard let decrypt, let (number, record) = records.next() else {
                throw FormatError.malformed
            }
            var plain = try decrypt(record, number)
            while plain.last == 0 { plain.removeLast() }
            if plain.popLast() == 22 { messages += plain }
        }
    }

    /// Returns the body of the first handshake message of a type, or `nil` until it is complete.
    private static func message(ofType wanted: Int, in messages: [UInt8]) -> [UInt8]? {
        var reader = FieldReader(messages)
        while let type = try? reader.number(1), let body = try? reader.part(3) {
            if type == wanted { return body }
        }
        return nil
    }
}
