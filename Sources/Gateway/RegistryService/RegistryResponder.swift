import Foundation
package import Hummingbird
import KafkaText
package import Logging
import NIOCore
import SchemaLanguages
import SchemaRegistry

/// A schema registry over a topic of a Kafka cluster, as a part of an HTTP server.
///
/// It begins to read its topic at once, and requests wait until all has been read. Look-ups are
/// then answered from memory; changes are written first, and answered once they have been read
/// back.
package final class RegistryResponder: HTTPResponder {
    package typealias Context = BasicRequestContext

    /// Bytes of the largest body: a schema, with what JSON adds to it.
    package static let bodyLimit = 4 << 20
    private static let contentType = "application/vnd.schemaregistry.v1+json"

    private let settings: RegistrySettings
    let contents: RegistryLog
    private let writer: RegistryWriter
    private let reading: Task<Void, Never>
    private let writing: Task<Void, Never>
    private let log: Logger
    let codecs = KnownCodecs()

    /// - Parameter logger: told of what goes wrong in the background.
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

    /// Whether a path is for the registry, for a server that has others.
    package static func owns(_ path: String) -> Bool { RegistryRoutes.owns(parts(of: path)) }

    private static func parts(of path: String) -> [String] {
        path.utf8.split(separator: UInt8(ascii: "/")).map(Substring.init)
            .map { $0.percentDecoded ?? String($0) }
    }

    /// Ends the connections to the cluster once the changes that have begun are done.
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
        if request.method == .get, let known = contents.answer(to: request.uri.string) {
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
                    413, "The body has more than \(Self.bodyLimit) bytes, or ended too early")
            }
        }
        let asked = RegistryRequest(
            method: request.method == .head ? "GET" : request.method.rawValue,
            path: Self.parts(of: request.uri.path),
            query: request.uri.queryParameters.map { (String($0.key), String($0.value)) },
            body: body)
        guard request.method == .get else { return try await decide(asked) }
        try await waitUntilReady()
        return try contents.lookUp(asked, uri: request.uri.string)
    }

    func decide(_ asked: RegistryRequest) async throws(RegistryError) -> RegistryDecision {
        try await waitUntilReady()
        let decision = try contents.decide(asked)
        // What it has decided here may be out of date where another registry writes.
        return decision.records.isEmpty ? decision : try await writer.write(asked)
    }

    /// Whether all schemas are known, if need be after a wait.
    package func isReady(within timeout: Duration) async -> Bool {
        await contents.isReady(within: timeout)
    }

    func waitUntilReady() async throws(RegistryError) {
        guard await contents.isReady(within: settings.startTimeout) else {
            throw RegistryError(
                50001,
                "The topic \(settings.topic) could not be read within \(settings.startTimeout)")
        }
    }

    private static func response(_ status: Int, _ body: [UInt8]?) -> Response {
        guard let body else { return Response(status: .init(code: status)) }
        return Response(
            status: .init(code: status), headers: [.contentType: contentType],
            body: .init(byteBuffer: ByteBuffer(bytes: body)))
    }
}
