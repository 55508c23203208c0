import KafkaProtocol
import KafkaSecurity

@testable import ClientCore

/// The broker side of SASL/PLAIN.
struct ModelSasl {
    var mechanisms = ["PLAIN"]
    /// Whether the listener uses SASL.
    var isEnabled = true
    var password = "sesame"
    var lifetime: Int64 = 0
    /// The challenges returned for mechanisms other than PLAIN, in order.
    var challenges: [String] = []
    /// Nodes that reject every client.
    var closed: Set<Int32> = []
    /// The node of each authentication attempt, in order.
    private(set) var attempts: [Int32] = []

    /// Returns the credentials that the shell would supply for a session.
    func credentials(_ settings: SaslSettings) -> Result<SaslCredentials, ClientError> {
        switch settings {
        case .plain(let username, let password):
            .success(.plain(username: username, password: password))
        case .scram(let hash, let username, let password):
            .success(
                .scram(ScramProver(hash), username: username, password: password, nonce: "nonce"))
        case .configured: .failure(.security(.noCredentials("the model loads no credentials")))
        case .oauthBearer: .success(.oauthBearer(OAuthToken("token")))
        }
    }

    mutating func answer(
        _ request: SaslHandshakeRequest, at node: Int32
    ) -> SaslHandshakeResponse {
        attempts.append(node)
        guard isEnabled else {
            return SaslHandshakeResponse(errorCode: KafkaError.illegalSaslState.code)
        }
        let isOffered = mechanisms.contains(request.mechanism)
        return SaslHandshakeResponse(
            errorCode: isOffered ? 0 : KafkaError.unsupportedSaslMechanism.code,
            mechanisms: mechanisms)
    }

    mutating func answer(
        _ request: SaslAuthenticateRequest, at node: Int32
    ) -> SaslAuthenticateResponse {
        if !challenges.isEmpty {
            return SaslAuthenticateResponse(authBytes: Array(challenges.removeFirst().utf8))
        }
        let isCorrect = request.authBytes == Array("\0alice\0\(password)".utf8)
        guard isCorrect, !closed.contains(node) else {
            return SaslAuthenticateResponse(
                errorCode: KafkaError.saslAuthenticationFailed.code, errorMessage: "no")
        }
        return SaslAuthenticateResponse(sessionLifetimeMs: lifetime)
    }
}
