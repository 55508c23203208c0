/// Encodes messages to the server.
public enum ClientMessage {
    /// The SSLRequest, sent before anything else. The response is one byte: `S` if the server
    /// agrees.
    public static let tlsRequest: [UInt8] = [0, 0, 0, 8, 4, 210, 22, 47]

    static func startup(_ parameters: [(name: String, value: String)]) -> [UInt8] {
        var body: [UInt8] = []
        body.append(integer: Int32(196_608))
        for parameter in parameters {
            body.append(text: parameter.name)
            body.append(text: parameter.value)
        }
        body.append(0)
        return sized(body)
    }

    /// Returns a password message, which also carries the response to a SASL challenge.
    static func password(_ bytes: [UInt8]) -> [UInt8] { message("p", bytes) }

    static func saslInitial(_ mechanism: String, _ bytes: [UInt8]) -> [UInt8] {
        var body: [UInt8] = []
        body.append(text: mechanism)
        body.append(integer: Int32(bytes.count))
        return message("p", body + bytes)
    }

    /// Returns a simple Query message, whose rows are returned in text format.
    public static func query(_ text: String) -> [UInt8] {
        var body: [UInt8] = []
        body.append(text: text)
        return message("Q", body)
    }

    /// Returns a Parse message, which creates a named prepared statement.
    public static func parse(_ name: String, _ statement: String) -> [UInt8] {
        var body: [UInt8] = []
        body.append(text: name)
        body.append(text: statement)
        body.append(integer: Int16(0))
        return message("P", body)
    }

    /// Appends the Bind and Execute messages that run a prepared statement. Values are in text
    /// format, with nil for NULL.
    public static func execute(_ name: String, _ values: [[UInt8]?], into bytes: inout [UInt8]) {
        let size = values.reduce(12 + name.utf8.count) { $0 + 4 + ($1?.count ?? 0) }
        bytes.append(UInt8(ascii: "B"))
        bytes.append(integer: Int32(clamping: size))
        bytes.append(text: "")
        bytes.append(text: name)
        bytes.append(integer: Int16(0))
        bytes.append(integer: UInt16(truncatingIfNeeded: values.count))
        for value in values {
            bytes.append(integer: Int32(clamping: value?.count ?? -1))
            if let value { bytes += value }
        }
        bytes.append(integer: Int16(0))
        bytes += executeUnnamedPortal
    }

    private static let executeUnnamedPortal = message("E", [0, 0, 0, 0, 0])

    /// Ends a sequence of `parse` and `execute` messages, which run as one transaction.
    public static let sync = message("S", [])
    public static let terminate = message("X", [])

    /// Returns a standby status update with the position received, and the one up to which the
    /// server may discard its WAL.
    ///
    /// - Parameter clock: µs since 2000-01-01 UTC.
    public static func standbyStatus(
        received: LSN, done: LSN, clock: Int64, requestsReply: Bool = false
    ) -> [UInt8] {
        var body = [UInt8(ascii: "r")]
        for lsn in [received, done, done] { body.append(integer: lsn.rawValue) }
        body.append(integer: clock)
        body.append(requestsReply ? 1 : 0)
        return message("d", body)
    }

    private static func message(_ kind: Unicode.Scalar, _ body: [UInt8]) -> [UInt8] {
        [UInt8(ascii: kind)] + sized(body)
    }

    private static func sized(_ body: [UInt8]) -> [UInt8] {
        var bytes: [UInt8] = []
        bytes.reserveCapacity(body.count + 4)
        bytes.append(integer: Int32(body.count + 4))
        return bytes + body
    }
}
