import Hummingbird
import MartletConnect
import NIOCore

/// Responds to POST requests once their records are stored in Kafka.
struct WebhookResponder: HTTPResponder {
    let settings: WebhookSettings
    let senders: WebhookAuthenticator
    let keyPath: BodyPath?
    let requests: WaitingRequests

    /// The status and reason with which a request is rejected.
    private struct Rejection: Error {
        let status: HTTPResponse.Status
        let message: String
    }

    func respond(to request: Request, context: BasicRequestContext) async throws -> Response {
        do {
            if request.method == .get, request.uri.path == "/health" {
                return Self.response(.ok, "ok")
            }
            guard request.method == .post else {
                throw Rejection(
                    status: .methodNotAllowed, message: "Only POST requests are accepted")
            }
            guard senders.allows({ Self.header($0, request) }) else {
                throw Rejection(
                    status: .unauthorized, message: "The request has no valid credentials")
            }
            let body = try await body(of: request)
            let record = try record(request, body)
            switch await requests.deliver(record, size: body.count) {
            case .stored: return Self.response(.ok, "stored")
            case .busy:
                throw Rejection(
                    status: .serviceUnavailable,
                    message: "The connector cannot write to Kafka fast enough; retry later")
            case .stopped:
                throw Rejection(
                    status: .serviceUnavailable,
                    message: "The connector is stopping; retry the request")
            }
        } catch let rejection as Rejection {
            return Self.response(rejection.status, rejection.message)
        }
    }

    private static func response(_ status: HTTPResponse.Status, _ message: String) -> Response {
        var headers: HTTPFields = [.contentType: "text/plain; charset=utf-8"]
        if status == .serviceUnavailable { headers[.retryAfter] = "1" }
        return Response(
            status: status, headers: headers,
            body: .init(byteBuffer: ByteBuffer(string: message + "\n")))
    }

    private static func header(_ name: String, _ request: Request) -> String? {
        let name = name.lowercased()
        return request.headers.first { $0.name.canonicalName == name }?.value
    }

    private func body(of request: Request) async throws -> [UInt8] {
        let limit = settings.bodyLimit
        do { return Array(try await request.body.collect(upTo: limit).readableBytesView) } catch {
            throw Rejection(
                status: .contentTooLarge,
                message: "The request body exceeds the limit of \(limit) bytes, or is incomplete")
        }
    }

    private func record(_ request: Request, _ body: [UInt8]) throws -> ConnectRecord {
        let value: ConnectValue
        do throws(DataError) { value = try PlainJSON.parse(body) } catch {
            throw Rejection(
                status: .badRequest, message: "The request body is not valid JSON: \(error)")
        }
        guard !value.isNull else {
            throw Rejection(status: .badRequest, message: "The request body is empty")
        }
        var topic = settings.topicPrefix + settings.topic
        if !settings.topicHeader.isEmpty, let name = Self.header(settings.topicHeader, request),
            !name.isEmpty
        {
            topic = settings.topicPrefix + name.replacing(/[^A-Za-z0-9._\-]+/, with: "_")
            // Senders must not write to Kafka's internal topics.
            guard topic.utf8.count <= 249, !topic.hasPrefix("__"), topic != ".", topic != ".."
            else {
                throw Rejection(
                    status: .badRequest,
                    message: "\(settings.topicHeader): \(name) is not a valid destination topic")
            }
        }
        let key = try key(request, value)
        let data = settings.infersSchemas ? try withSchema(body) : SchemaAndValue(nil, value)
        return ConnectRecord(topic: topic, key: key, value: data)
    }

    private func withSchema(_ body: [UInt8]) throws -> SchemaAndValue {
        let structure = JSONStructure(keepsNulls: false, narrowsIntegers: false)
        guard let data = structure.data(String(decoding: body, as: UTF8.self), name: nil) else {
            throw Rejection(
                status: .badRequest,
                message: "No schema fits the request body; the elements of an array need one type")
        }
        return data
    }

    private func key(_ request: Request, _ body: ConnectValue) throws -> SchemaAndValue {
        if let keyPath {
            guard let key = keyPath.value(in: body) else {
                throw Rejection(
                    status: .badRequest,
                    message: "The request body has no value at the key path \(settings.keyPath)")
            }
            return .init(nil, key)
        }
        guard !settings.keyHeader.isEmpty, let key = Self.header(settings.keyHeader, request)
        else { return .null }
        return .init(.string, .string(key))
    }
}
