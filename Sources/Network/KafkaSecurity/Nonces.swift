import KafkaText

/// A source of unpredictable, non-repeating nonces for SCRAM messages.
///
/// They are derived from a secret that the shell generates, because cores generate no randomness
/// themselves.
public struct Nonces: Sendable {
    private let secret: [UInt8]
    private var count: UInt64 = 0

    /// - Parameter secret: at least 16 random bytes, unique to this source.
    public init(secret: [UInt8]) { self.secret = secret }

    /// Returns the next nonce: printable ASCII without a comma.
    public mutating func next() -> String {
        count += 1
        return Base64.encode(Array(code(of: "nonce \(count)").prefix(24)))
    }

    /// Returns unpredictable bytes that are always the same for a given name. SCRAM uses them as
    /// the fake salt of an unknown user.
    func bytes(of name: String) -> [UInt8] { code(of: "name \(name)") }

    private func code(of text: String) -> [UInt8] {
        ScramHash.sha256.code(of: Array(text.utf8), key: secret)
    }
}
