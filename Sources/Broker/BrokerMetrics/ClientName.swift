/// A client as metrics and the log name it.
public struct ClientName: Sendable, CustomStringConvertible {
    /// The principal, such as `User:alice`.
    public let principal: String
    /// The client id, cut to `maxBytes`, with `?` in place of control characters.
    public let clientID: String

    /// The bytes of a client id that are kept. Clients may send up to 32,767.
    static let maxBytes = 128

    /// - Parameter clientID: `nil` if the request has none.
    public init(principal: some CustomStringConvertible, clientID: String?) {
        self.principal = principal.description
        let bytes = (clientID ?? "").utf8.prefix(Self.maxBytes)
        self.clientID = String(decoding: bytes.map { $0 < 32 ? 63 : $0 }, as: UTF8.self)
    }

    public var description: String { "client id '\(clientID)' of \(principal)" }
}
