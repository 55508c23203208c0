import ClientCore
import KafkaSecurity

extension SaslSettings {
    /// Returns OAUTHBEARER settings that call `token` before each authentication.
    ///
    ///     settings.network.sasl = .oauthBearer { try await identity.token() }
    ///
    /// An error from `token` fails the connection attempt, and is reported as `noCredentials`.
    public static func oauthBearer(
        _ token: @escaping @Sendable () async throws -> OAuthToken
    ) -> SaslSettings {
        .oauthBearer(
            OAuthTokenSource { response in
                Task {
                    do { response(.success(try await token())) } catch {
                        response(.failure(.security(.noCredentials("\(error)"))))
                    }
                }
            })
    }

    /// Obtains the credentials for one authentication. `response` is called once, immediately or
    /// later, on any thread.
    func fetchCredentials(
        _ response: @escaping @Sendable (Result<SaslCredentials, ClientError>) -> Void
    ) {
        switch self {
        case .plain(let username, let password):
            response(.success(.plain(username: username, password: password)))
        case .scram(let hash, let username, let password):
            response(
                .success(
                    .scram(
                        ScramProver(hash), username: username, password: password,
                        nonce: Self.newNonce())))
        case .oauthBearer(let source): source.ask { response($0.map { .oauthBearer($0) }) }
        }
    }

    /// Returns a nonce of 192 random bits, encoded as letters and digits.
    private static func newNonce() -> String {
        var source = SystemRandomNumberGenerator()
        return (0..<3).map { _ in
            let word: UInt64 = source.next()
            return String(word, radix: 36)
        }.joined()
    }
}
