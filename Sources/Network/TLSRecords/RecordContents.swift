/// Interprets the decrypted records that a peer sends after a TLS 1.3 handshake (RFC 8446, sections
/// 4.6, 5 and 6). It buffers nothing.
package struct RecordContents {
    /// The meaning of one record.
    package enum Event: Equatable {
        /// The record starts with this many bytes of application data, at least one.
        case data(count: Int)
        /// Later records use the peer's next keys. If `isRequested`, this side must update its own
        /// keys before it sends more application data.
        case keyUpdate(isRequested: Bool)
        /// The peer has sent `close_notify`.
        case closed
        /// The record needs no action.
        case ignored
    }

    /// The maximum number of consecutive records without application data, such as empty records
    /// and key updates. BoringSSL has the same limit.
    package static let maxRecordsWithoutData = 32
    /// The sizes in bytes that the fields of a NewSessionTicket message allow.
    package static let ticketBytes = 14...131_337

    private static let messageHeaderBytes = 4
    private let isClient: Bool
    private var recordsWithoutData = 0
    /// The type and length of the incoming handshake message, which may span records.
    private var header: UInt32 = 0
    private var headerCount = 0
    private var missing = 0

    /// - Parameter isClient: whether this side is the client, which alone may receive session
    ///   tickets. It skips them, because it does not resume sessions.
    package init(isClient: Bool) { self.isClient = isClient }

    /// Interprets a record's plaintext: its content, type and padding.
    package mutating func take(_ plaintext: RawSpan) throws(RecordFault) -> Event {
        var count = plaintext.byteCount - 1
        while count >= 0, plaintext.byte(at: count) == 0 { count -= 1 }
        guard count >= 0, let type = ContentType(rawValue: plaintext.byte(at: count)) else {
            throw .invalid("a record without a valid content type", alert: .unexpectedMessage)
        }
        if type == .applicationData {
            guard headerCount == 0 else {
                throw .invalid("data within a handshake message", alert: .unexpectedMessage)
            }
            if count > 0 {
                recordsWithoutData = 0
                return .data(count: count)
            }
        }
        recordsWithoutData += 1
        guard recordsWithoutData <= Self.maxRecordsWithoutData else {
            throw .invalid(
                "more than \(Self.maxRecordsWithoutData) consecutive records without data",
                alert: .unexpectedMessage)
        }
        switch type {
        case .applicationData: return .ignored
        case .alert: return try takeAlert(plaintext.extracting(0..<count))
        case .handshake: return try takeMessages(plaintext.extracting(0..<count))
        }
    }

    private func takeAlert(_ content: RawSpan) throws(RecordFault) -> Event {
        guard content.byteCount == 2 else {
            throw .invalid("an alert of \(content.byteCount) bytes", alert: .decodeError)
        }
        // TLS 1.3 ignores the alert's level.
        switch content.byte(at: 1) {
        case Alert.closeNotify.rawValue: return .closed
        // Java sends this before `close_notify`.
        case Alert.userCanceled.rawValue where headerCount == 0: return .ignored
        case let code: throw .alerted(code)
        }
    }

    private mutating func takeMessages(_ content: RawSpan) throws(RecordFault) -> Event {
        let end = content.byteCount
        guard end > 0 else {
            throw .invalid("an empty handshake record", alert: .unexpectedMessage)
        }
        var position = 0
        while position < end {
            if headerCount < Self.messageHeaderBytes {
                header = header << 8 | UInt32(content.byte(at: position))
                headerCount += 1
                position += 1
                if headerCount == Self.messageHeaderBytes { try beginMessage() }
            } else if messageType == HandshakeType.keyUpdate.rawValue {
                return try takeKeyUpdate(content.extracting(position..<end))
            } else {
                let count = min(missing, end - position)
                position += count
                missing -= count
                if missing == 0 { headerCount = 0 }
            }
        }
        return .ignored
    }

    private var messageType: UInt8 { UInt8(header >> 24) }

    private mutating func beginMessage() throws(RecordFault) {
        let sizes: ClosedRange<Int>
        switch HandshakeType(rawValue: messageType) {
        case .keyUpdate: sizes = 1...1
        case .newSessionTicket where isClient: sizes = Self.ticketBytes
        default:
            throw .invalid(
                "a message of type \(messageType) after the handshake", alert: .unexpectedMessage)
        }
        missing = Int(header & 0xFF_FFFF)
        guard sizes.contains(missing) else {
            throw .invalid(
                "a handshake message of type \(messageType) with \(missing) bytes",
                alert: .decodeError)
        }
    }

    /// - Parameter rest: the message's one-byte body, and whatever follows it in the record.
    private mutating func takeKeyUpdate(_ rest: RawSpan) throws(RecordFault) -> Event {
        // Anything that follows would have been encrypted with the old keys.
        guard rest.byteCount == 1 else {
            throw .invalid("a KeyUpdate that does not end its record", alert: .unexpectedMessage)
        }
        let request = rest.byte(at: 0)
        guard request <= 1 else {
            throw .invalid("a KeyUpdate with request_update \(request)", alert: .illegalParameter)
        }
        headerCount = 0
        return .keyUpdate(isRequested: request == 1)
    }
}
