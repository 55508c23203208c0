import Foundation
package import Hummingbird
import KafkaText
package import Logging
import MartletRegistry
import NIOCore
import SchemaLanguages

/// A schema registry backed by a Kafka topic, for embedding in an HTTP server.
///
/// It starts reading its topic immediately, and requests wait until the replay is complete. Lookups
/// are then served from memory. Changes are acknowledged once they have been written and read back.
package final class RegistryResponder: HTTPResponder {
    package typealias Context = BasicRequestContext

    /// The maximum body size in bytes: a schema plus its JSON overhead.
    package static let bodyLimit = 8 << 20
    private static let contentType = "application/vnd.schemaregistry.v1+json"

    private let settings: RegistrySettings
    let contents: RegistryLog
    private let writer: RegistryWriter
    private let reading: Task<Void, Never>
    private let writing: Task<Void, Never>
    private let log: Logger
    let codecs = KnownCodecs()

    /// - Parameter logger: receives errors from background work.
    package init(_ settings: RegistrySettings, logger: Logger) {
        self.settings = settings
        log = logger
        let contents = RegistryLog(settings, logger)
        let writer = RegistryWriter(settings, contents, logger)
        self.contents = contents
        self.writer = writer
        reading = Task { await contents.run() }
        writing = Task { await writer.run() }
    }

    /// Returns whether a path belongs to the registry, for servers that also have other routes.
    package static func owns(_ path: String) -> Bool { RegistryRoutes.owns(parts(of: path)) }

    private static func parts(of path: String) -> [String] {
        path.utf8.split(separator: UInt8(ascii: "/")).map(Substring.init)
            .map { $0.percentDecoded ?? String($0) }
    }

    /// Waits for pending changes, then closes the connections to the cluster.
    package func close() async {
        writer.close()
        await writing.value
        reading.cancel()
        await reading.value
    }

    // MARK: Requests

    package func respond(
        to request: Request, context: BasicRequestContext
    ) async throws -> Response {
        if request.method == .get, let known = contents.cachedResponse(to: request.uri.string) {
            return Self.response(200, known)
        }
        let decision: RegistryDecision
        do throws(RegistryError) { decision = try await decide(request) } catch {
            if error.status >= 500 {
                log.error("\(request.method) \(request.uri.path) failed: \(error.message)")
            }
            return Self.response(error.status, error.body)
        }
        return Self.response(decision.status, request.method == .head ? [] : decision.body)
    }

    private func decide(_ request: Request) async throws(RegistryError) -> RegistryDecision {
        var body: [UInt8] = []
        if request.method == .post || request.method == .put {
            do {
                body = Array(try await request.body.collect(upTo: Self.bodyLimit).readableBytesView)
            } catch {
                throw RegistryError(
                    413, "The request body is incomplete or larger than \(Self.bodyLimit) bytes")
            }
        }
        let requested = RegistryRequest(
            method: request.method == .head ? "GET" : request.method.rawValue,
            path: Self.parts(of: request.uri.path),
            query: request.uri.queryParameters.map { (String($0.key), String($0.value)) },
            body: body)
        guard request.method == .get else { return try await decide(requested) }
        try await waitUntilReady()
        return try contents.lookUp(requested, uri: request.uri.string)
    }

    func decide(_ requested: RegistryRequest) async throws(RegistryError) -> RegistryDecision {
        try await waitUntilReady()
        let decision = try contents.decide(requested)
        // Hand a request that changes state to the writer, which evaluates it again: another
        // registry may have written in the meantime.
        return decision.records.isEmpty ? decision : try await writer.write(requested)
    }

    /// Waits up to `timeout` for all schemas to load. Returns whether they have.
    package func isReady(within timeout: Duration) async -> Bool {
        await contents.isReady(within: timeout)
    }

    func waitUntilReady() async throws(RegistryError) {
        guard await contents.isReady(within: settings.startTimeout) else {
            throw RegistryError(
                50001,
                "The schema registry could not load the topic \(settings.topic) within "
                    + "\(settings.startTimeout)")
        }
    }

    private static func response(_ status: Int, _ body: [UInt8]?) -> Response {
        guard let body else { return Response(status: .init(code: status)) }
        return Response(
            status: .init(code: status), headers: [.contentType: contentType],
            body: .init(byteBuffer: ByteBuffer(bytes: body)))
    }
}
