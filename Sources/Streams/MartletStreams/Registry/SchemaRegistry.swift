import AsyncHTTPClient
public import ClientCore
public import KafkaSecurity
import KafkaText
import MartletClient
import NIOCore
import NIOHTTP1
import RegistryClient

/// The connection settings for a schema registry: Martlet's (`martlet gateway`), Confluent's, or
/// any other with the same API.
///
///     let registry = SchemaRegistry("http://localhost:8081")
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

    /// Creates settings for a registry at one of these URLs, such as `http://localhost:8081`.
    public init(_ addresses: String...) { self.addresses = addresses }

    private static let timeout = TimeAmount.seconds(60)
    private static let longestAnswer = 16 << 20

    /// Calls `body` with a registry client.
    ///
    /// - Throws: `SchemaRegistryError`; `ClientError` for invalid TLS settings.
    func ask<Result: Sendable>(
        _ body: (SchemaRequests) async throws -> Result
    ) async throws -> Result {
        var configuration = HTTPClient.Configuration(
            tlsConfiguration: try tls.map { try $0.configuration() },
            redirectConfiguration: .disallow, timeout: .init(connect: Self.timeout))
        configuration.httpVersion = .http1Only
        let client = HTTPClient(eventLoopGroupProvider: .singleton, configuration: configuration)
        let authorization =
            token.map { "Bearer \($0.text)" }
            ?? login.map { SchemaRequests.basic("\($0.user):\($0.password.text)") }
        let requests = SchemaRequests(
            addresses: addresses, authorization: authorization
        ) { method, url, headers, body in
            var request = HTTPClientRequest(url: url)
            request.method = HTTPMethod(rawValue: method)
            request.headers = HTTPHeaders(headers)
            if !body.isEmpty { request.body = .bytes(ByteBuffer(bytes: body)) }
            do {
                let answer = try await client.execute(request, timeout: Self.timeout)
                let body = try await answer.body.collect(upTo: Self.longestAnswer)
                return (Int(answer.status.code), Array(body.readableBytesView))
            } catch { throw RegistryAway("no answer from the schema registry \(url): \(error)") }
        }
        let result: Swift.Result<Result, any Error>
        do { result = .success(try await body(requests)) } catch let error as RegistryAway {
            result = .failure(SchemaRegistryError(error.description, isRetriable: true))
        } catch let error as DataError {
            result = .failure(SchemaRegistryError(error.description, isRetriable: false))
        } catch { result = .failure(error) }
        // All requests have completed, so the shutdown interrupts nothing.
        try? await client.shutdown()
        return try result.get()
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
