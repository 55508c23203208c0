import ClientCore
import KafkaCredentials
import KafkaSecurity
import Logging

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
}

/// Obtains a client's credentials for each authentication.
enum ClientCredentials: Sendable {
    case source(CredentialSource)
    /// The application's own provider of OAuth tokens.
    case tokens(OAuthTokenSource)

    /// Reads the files that the settings name, without connecting to any server.
    ///
    /// - Throws: `invalidSetting` for an unusable JAAS file or store, or a missing library.
    init(_ sasl: SaslSettings, log: Logger) throws(ClientError) {
        let origin: SaslConfiguration.Origin
        switch sasl {
        case .oauthBearer(let source):
            self = .tokens(source)
            return
        case .plain(let username, let password):
            origin = .settings(.plain(username: username, password: password))
        case .scram(let hash, let username, let password):
            origin = .settings(.scram(hash, username: username, password: password))
        case .configured(let configuration): origin = configuration.origin
        }
        let properties = JavaSystemProperties.ofProcess
        do throws(SaslSettingError) {
            let settings: CredentialSettings
            switch origin {
            case .settings(let given): settings = given
            case .jaasFile(let values):
                settings = try properties.clientSettings(sasl.mechanism, values)
            }
            let source = try CredentialSource(settings, properties) { reason in
                let subject = sasl.isIAM ? "AWS credentials" : "OAuth token"
                log.warning("cannot refresh the \(subject)", metadata: ["reason": "\(reason)"])
            }
            self = .source(source)
        } catch { throw ClientError(error) }
    }

    /// Calls `completion` once, immediately or later, on any thread.
    func fetch(
        for host: String,
        _ completion: @escaping @Sendable (Result<SaslCredentials, ClientError>) -> Void
    ) {
        switch self {
        case .source(let source):
            source.fetch(host) { result in completion(result.mapError { ClientError($0) }) }
        case .tokens(let source):
            source.ask { result in completion(result.map { .oauthBearer($0) }) }
        }
    }
}
