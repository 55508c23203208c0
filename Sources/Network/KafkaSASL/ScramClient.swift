import KafkaText

/// The client side of SCRAM-SHA-256 and SCRAM-SHA-512 (RFC 5802, RFC 7677), without channel
/// binding. Both sides prove that they know the password without sending it.
///
/// States: `started` (the nonce was sent) → `proven` (the proof was sent) → done. As in Kafka,
/// names and passwords are used as their raw UTF-8 bytes.
struct ScramClient: Sendable {
    private enum State {
        case started
        case proven(serverSignature: [UInt8])
        case done
    }

    private let prover: ScramProver
    private let username: String
    private let password: Secret
    private let nonce: String
    private let isToken: Bool
    private var state = State.started

    /// - Parameter isToken: whether the name and password are those of a delegation token.
    init(
        _ prover: ScramProver, username: String, password: Secret, nonce: String,
        isToken: Bool = false
    ) {
        self.isToken = isToken
        self.prover = prover
        self.username = username
        self.password = password
        self.nonce = nonce
    }

    private static let bindingHeader = "n,,"

    /// SCRAM's `client-first-message-bare`: the escaped user name and the client's nonce.
    private var firstBare: String {
        var name = ""
        for character in username.unicodeScalars {
            switch character {
            case "=": name += "=3D"
            case ",": name += "=2C"
            default: name.unicodeScalars.append(character)
            }
        }
        return "n=\(name),r=\(nonce)" + (isToken ? ",tokenauth=true" : "")
    }

    func first() throws(SaslError) -> [UInt8] {
        guard !username.isEmpty, !username.utf8.contains(0) else {
            throw .unusableCredentials("the username must not be empty or contain a NUL byte")
        }
        return Array((Self.bindingHeader + firstBare).utf8)
    }

    mutating func take(_ message: [UInt8]) throws(SaslError) -> SaslClient.Step {
        guard let text = String(validating: message, as: UTF8.self) else {
            throw .unacceptableChallenge("the SCRAM message is not valid UTF-8")
        }
        let attributes = ScramAttributes(text)
        switch state {
        case .started: return .send(try prove(text, attributes))
        case .proven(let serverSignature):
            if let reason = attributes["e"] { throw .refused(String(reason)) }
            guard let verifier = attributes["v"].flatMap({ Base64.decode($0) }) else {
                throw .unacceptableChallenge("the final SCRAM message has no server signature")
            }
            guard areEqual(verifier, serverSignature) else { throw .serverNotProven }
            state = .done
            return .done
        case .done:
            throw .unacceptableChallenge("a message arrived after the SCRAM exchange was complete")
        }
    }

    /// Validates SCRAM's `server-first-message`, and returns the `client-final-message` with the
    /// proof of the password.
    private mutating func prove(
        _ text: String, _ attributes: ScramAttributes
    ) throws(SaslError) -> [UInt8] {
        if let reason = attributes["e"] { throw .refused(String(reason)) }
        if attributes["m"] != nil {
            throw .unacceptableChallenge("the SCRAM message requires an unsupported extension")
        }
        guard let all = attributes["r"], all.hasBytePrefix(nonce), all.utf8.count > nonce.utf8.count
        else {
            throw .unacceptableChallenge("the server's SCRAM nonce does not extend the client's")
        }
        guard let salt = attributes["s"].flatMap({ Base64.decode($0) }), !salt.isEmpty else {
            throw .unacceptableChallenge("the SCRAM message has no salt")
        }
        guard let count = attributes["i"].flatMap({ Int($0) }) else {
            throw .unacceptableChallenge("the SCRAM message has no iteration count")
        }
        guard ScramHash.iterations.contains(count) else {
            let low = ScramHash.iterations.lowerBound
            let high = ScramHash.iterations.upperBound
            throw .unacceptableChallenge("SCRAM needs \(low) to \(high) iterations, not \(count)")
        }
        let binding = Base64.encode(Array(Self.bindingHeader.utf8))
        let withoutProof = "c=\(binding),r=\(all)"
        let proof = prover.prove(
            Array(password.text.utf8), salt, count,
            Array("\(firstBare),\(text),\(withoutProof)".utf8))
        state = .proven(serverSignature: proof.serverSignature)
        return Array("\(withoutProof),p=\(Base64.encode(proof.client))".utf8)
    }
}

/// The `a=…,b=…` attributes of a SCRAM message. If an attribute is repeated, the first one wins.
package struct ScramAttributes {
    private let parts: [Substring]

    package init(_ text: String) {
        parts = text.splitScalars(separator: ",", omittingEmptySubsequences: false)
    }

    package subscript(_ name: String) -> Substring? {
        parts.lazy.compactMap { $0.droppingBytePrefix(name + "=") }.first
    }

    /// The value of the last attribute, if it has that name.
    package func last(_ name: String) -> Substring? {
        parts.last?.droppingBytePrefix(name + "=")
    }

    /// The message without its last attribute, which in `client-final-message` is the proof.
    package var withoutLast: String { parts.dropLast().joined(separator: ",") }
}

/// Compares in constant time: the duration does not depend on where the arrays differ.
package func areEqual(_ a: [UInt8], _ b: [UInt8]) -> Bool {
    guard a.count == b.count else { return false }
    return zip(a, b).reduce(UInt8(0)) { $0 | ($1.0 ^ $1.1) } == 0
}
