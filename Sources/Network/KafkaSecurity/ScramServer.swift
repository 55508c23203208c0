import KafkaText

/// The server side of SCRAM-SHA-256 and SCRAM-SHA-512 (RFC 5802, RFC 7677), without channel
/// binding.
///
/// States: `new` → `challenged` → done. An unknown user is challenged like any other and rejected
/// only after the proof arrives, so that clients cannot discover user names.
struct ScramServer: Sendable {
    private enum State {
        case new
        case challenged(Challenge)
        case done
    }

    private struct Challenge {
        let name: String
        /// The identity that the client gets on success.
        let client: AuthenticatedClient
        /// The stored SCRAM credential, or `nil` if the user or delegation token does not exist.
        let credential: ScramCredential?
        /// The `gs2-header` of the client's first message, which its final message must repeat.
        let header: String
        let nonce: String
        /// The start of the signed `AuthMessage`: `client-first-message-bare,server-first-message`.
        let messages: String
    }

    private let hash: ScramHash
    private let nonce: String
    private let nonces: Nonces
    private var state = State.new

    init(_ hash: ScramHash, _ nonces: inout Nonces) {
        self.hash = hash
        nonce = nonces.next()
        self.nonces = nonces
    }

    mutating func take(
        _ text: String, _ accounts: some SaslAccounts
    ) throws(SaslRejection) -> SaslServer.Step {
        switch state {
        case .new: return .challenge(try challenge(text, accounts))
        case .challenged(let challenge):
            state = .done
            return .done(challenge.client, try check(text, challenge))
        case .done: throw .malformed("a message arrived after the SCRAM exchange was complete")
        }
    }

    /// Parses `client-first-message`, looks up the user's credential, and returns
    /// `server-first-message` with the nonce, salt and iteration count.
    private mutating func challenge(
        _ text: String, _ accounts: some SaslAccounts
    ) throws(SaslRejection) -> [UInt8] {
        let parts = text.splitScalars(
            separator: ",", maxSplits: 2, omittingEmptySubsequences: false)
        guard parts.count == 3, ["n", "y"].contains(parts[0]) else {
            throw .malformed(
                "the SCRAM header is invalid or requests channel binding, which is not supported")
        }
        let attributes = ScramAttributes(String(parts[2]))
        guard let name = attributes["n"].flatMap(Self.name), !name.isEmpty,
            let clientNonce = attributes["r"], !clientNonce.isEmpty
        else { throw .malformed("the first SCRAM message has no user name or no nonce") }
        let identity = parts[1].droppingBytePrefix("a=").flatMap(Self.name)
        guard parts[1].isEmpty || identity.hasSameBytes(as: name) else {
            throw .otherIdentity(user: name)
        }
        // KIP-48: the name may be that of a delegation token.
        let isToken = attributes["tokenauth"] == "true"
        let token = isToken ? accounts.credential(ofToken: name, hash) : nil
        let credential = isToken ? token?.credential : accounts.credential(of: name, hash)
        let salt = credential?.salt ?? Array(nonces.bytes(of: name).prefix(16))
        let iterations = credential?.iterations ?? ScramHash.iterations.lowerBound
        let all = clientNonce + nonce
        let response = "r=\(all),s=\(Base64.encode(salt)),i=\(iterations)"
        state = .challenged(
            Challenge(
                name: name, client: token?.owner ?? AuthenticatedClient(Principal(user: name)),
                credential: credential, header: "\(parts[0]),\(parts[1]),",
                nonce: String(all), messages: "\(parts[2]),\(response)"))
        return Array(response.utf8)
    }

    /// Verifies the proof in `client-final-message`, and returns `server-final-message` with the
    /// server's signature.
    private func check(_ text: String, _ challenge: Challenge) throws(SaslRejection) -> [UInt8] {
        let attributes = ScramAttributes(text)
        guard let proof = attributes.last("p").flatMap({ Base64.decode($0) }) else {
            throw .malformed("the final SCRAM message does not end with a client proof")
        }
        // Compare only the end of the nonce: librdkafka up to 2.0 sends its own part twice.
        guard
            attributes["r"]?.utf8.reversed().starts(with: challenge.nonce.utf8.reversed()) == true,
            attributes["c"].map(String.init) == Base64.encode(Array(challenge.header.utf8))
        else {
            throw .malformed(
                "the final SCRAM message does not match the challenge's nonce or header")
        }
        let message = Array("\(challenge.messages),\(attributes.withoutLast)".utf8)
        guard let credential = challenge.credential,
            let signature = hash.check(proof, of: credential, message: message)
        else { throw .wrongCredentials(user: challenge.name) }
        return Array("v=\(Base64.encode(signature))".utf8)
    }

    /// Decodes a SCRAM user name, in which `=2C` is a comma and `=3D` an equals sign. Returns `nil`
    /// for any other use of `=`.
    private static func name(_ text: Substring) -> String? {
        var name = ""
        var rest = text.unicodeScalars
        while let scalar = rest.popFirst() {
            guard scalar == "=" else {
                name.unicodeScalars.append(scalar)
                continue
            }
            switch String(rest.prefix(2)) {
            case "2C": name.append(",")
            case "3D": name.append("=")
            default: return nil
            }
            rest = rest.dropFirst(2)
        }
        return name
    }
}
