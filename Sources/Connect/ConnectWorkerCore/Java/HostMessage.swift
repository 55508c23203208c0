package import ConnectCore

/// A message between a worker and its Java host: a JSON object on one line (ADR 64).
///
/// `op` names the message. One with an `id` is a request, whose response has the `op` `reply`, the
/// same `id`, and either a `result` or an `error`. `run` identifies a connector or task instance.
///
///     to the host    start, ping, startConnector, startTask, pause, stop,
///                    validate, keys, passwords, offsets, setOffsets, fence, metrics
///     to the worker  running, tasks, topic, expired, failed, ended,
///                    fence, confirm, secrets, getOffsets, storeOffsets, listOffsets
package struct HostMessage: Sendable, Equatable {
    /// The maximum length of a line in bytes, including its line feed.
    package static let maxBytes = 32 << 20

    private var fields: ConnectMap

    /// Creates a message of this kind.
    package init(_ op: String, _ fields: ConnectMap = [:]) {
        self.fields = fields
        self.fields["op"] = .string(op)
    }

    /// The kind of message.
    package var op: String { self["op"].string ?? "" }
    /// The id of a request or its response.
    package var id: Int64? { self["id"].integer }
    /// The number of the connector or task instance that the message concerns.
    package var run: Int64? { self["run"].integer }

    /// A field, which is null if it is missing.
    package subscript(name: String) -> ConnectValue {
        get { fields[name] ?? .null }
        set { fields[name] = newValue }
    }

    /// Returns the encoded message with its line feed.
    ///
    /// - Throws: `RunFailure` if it is longer than `maxBytes`.
    package func line(maxBytes: Int = maxBytes) throws(RunFailure) -> [UInt8] {
        let line = PlainJSON.bytes(.map(fields)) + [UInt8(ascii: "\n")]
        guard line.count <= maxBytes else {
            throw RunFailure(
                "the message '\(op)' to the JVM has \(line.count) bytes, more than the limit of "
                    + "\(maxBytes)")
        }
        return line
    }
}

/// Splits the bytes from a Java host into messages.
package struct HostMessageReader: Sendable {
    private let maxBytes: Int
    /// The start of a line whose end has not arrived.
    private var partial: [UInt8] = []

    /// - Parameter maxBytes: the maximum length of a line, including its line feed.
    package init(maxBytes: Int = HostMessage.maxBytes) { self.maxBytes = maxBytes }

    /// Returns the messages that these bytes complete.
    ///
    /// - Throws: `RunFailure` for a line that is too long or is not a message. The reader must not
    ///   be used afterwards. The error omits the line, which may contain secrets.
    package mutating func read(_ bytes: ArraySlice<UInt8>) throws(RunFailure) -> [HostMessage] {
        var messages: [HostMessage] = []
        let pieces = bytes.split(separator: UInt8(ascii: "\n"), omittingEmptySubsequences: false)
        for (index, piece) in pieces.enumerated() {
            guard partial.count + piece.count < maxBytes else {
                throw RunFailure("it sent a line of more than \(maxBytes) bytes")
            }
            partial += piece
            guard index < pieces.count - 1 else { break }
            guard let fields = PlainJSON.value(partial)?.map, let op = fields["op"]?.string else {
                throw RunFailure("it sent a line that is not a valid message")
            }
            messages.append(HostMessage(op, fields))
            partial = []
        }
        return messages
    }
}
