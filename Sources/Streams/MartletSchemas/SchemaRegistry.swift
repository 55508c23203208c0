public import ClientCore
public import KafkaSASL
import KafkaText
import MartletClient
import MartletHTTPClient
import MartletRegistryClient
import NIOCore

/// The connection settings for a schema registry: Martlet's (`martlet gateway`), Confluent's, or
/// any other with the same API.
///
///     let registry = SchemaRegistry("http://localhost:8082")
///
/// Connections are open only while a request is in flight.
public struct SchemaRegistry: Sendable {
    /// `schema.registry.url`: the URLs, tried in order.
    public var addresses: [String]
    /// `basic.auth.user.info`
    public var login: (user: String, password: Secret)?
    /// `bearer.auth.token`, which takes precedence over `login`.
    public var token: Secret?
    /// The TLS settings for `https`; `nil` uses the system's trust store.
    public var tls: TLSSettings?

    /// Creates settings for a registry at one of these URLs, such as `http://localhost:8082`.
    public init(_ addresses: String...) { self.addresses = addresses }

    private static let timeout = TimeAmount.seconds(60)
    private static let maxResponseBytes = 16 << 20

    /// Calls `body` with a registry client.
    ///
    /// - Throws: `SchemaRegistryError`; `ClientError` for invalid TLS settings.
    func ask<Result: Sendable>(
        _ body: (SchemaRequests) async throws -> Result
    ) async throws -> Result {
        let context = try tls?.makeContext()
        let authorization =
            token.map { "Bearer \($0.text)" }
            ?? login.map { SchemaRequests.basic("\($0.user):\($0.password.text)") }
        let requests = SchemaRequests(
            addresses: addresses, authorization: authorization
        ) { method, url, headers, body in
            do throws(HTTPFailure) {
                var call = try HTTPCall(method, url: url, headers: headers, body: body)
                call.timeout = Self.timeout
                call.maxResponseBytes = Self.maxResponseBytes
                call.tls = context
                let reply = try await call.send()
                return (reply.status, reply.body)
            } catch {
                throw RegistryUnavailableError(
                    "no response from the schema registry \(url): \(error)")
            }
        }
        do { return try await body(requests) } catch let error as RegistryUnavailableError {
            throw SchemaRegistryError(error.description, isRetriable: true)
        } catch let error as DataError {
            throw SchemaRegistryError(error.description, isRetriable: false)
        }
    }
}

/// A schema registry rejected a request or could not be reached.
public struct SchemaRegistryError: Error, Equatable, CustomStringConvertible {
    public let description: String
    /// Whether a retry may succeed.
    public let isRetriable: Bool

    init(_ description: String, isRetriable: Bool) {
        self.description = description
        self.isRetriable = isRetriable
    }
}
