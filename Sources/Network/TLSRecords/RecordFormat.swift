/// The sizes and codes of protected TLS 1.3 records (RFC 8446, section 5.2).
///
/// A record consists of a header, the encrypted content, its encrypted type, optional encrypted
/// padding, and an authentication tag.
package enum RecordFormat {
    /// The size of the header in bytes: the outer type, the legacy version and the length.
    package static let headerBytes = 5
    /// The size of the authentication tag in bytes, which is the same for all supported suites.
    package static let tagBytes = 16
    /// The maximum size of a record's content in bytes, including padding.
    package static let maxContentBytes = 16_384
    /// The number of bytes by which an unpadded record is larger than its content.
    package static let overheadBytes = headerBytes + 1 + tagBytes
    /// The maximum size of a record in bytes.
    package static let maxRecordBytes = maxContentBytes + overheadBytes
    /// The value of both bytes of the legacy version.
    package static let versionByte: UInt8 = 3
}

/// The type of a record's content.
package enum ContentType: UInt8, Sendable {
    case alert = 21
    case handshake = 22
    case applicationData = 23
}

/// The messages that may follow the handshake (RFC 8446, section 4.6).
package enum HandshakeType: UInt8, Sendable {
    case newSessionTicket = 4
    case keyUpdate = 24
}

/// The alerts that the record layer sends or treats specially (RFC 8446, section 6).
package enum Alert: UInt8, Sendable {
    case closeNotify = 0
    case unexpectedMessage = 10
    case badRecordMAC = 20
    case recordOverflow = 22
    case illegalParameter = 47
    case decodeError = 50
    case protocolVersion = 70
    case userCanceled = 90
}

/// An error that ends a TLS connection.
package enum RecordFault: Error, Equatable {
    /// The peer violated the protocol, or its records were modified in transit. `reason` completes
    /// the sentence "The peer sent …", and `alert` is the response.
    case invalid(_ reason: String, alert: Alert)
    /// The peer sent the error alert with this code.
    case alerted(UInt8)
}

extension RawSpan {
    /// Returns the byte at `position`, which must be within the span.
    func byte(at position: Int) -> UInt8 {
        // Any initialized memory is a valid `UInt8`, and the load checks its bounds.
        unsafe unsafeLoad(fromByteOffset: position, as: UInt8.self)
    }
}
