import Hummingbird
import KafkaText
import RESTCore

/// A parsed console API request.
struct ConsoleCall: Sendable {
    /// The maximum body size in bytes.
    static let bodyLimit = 8 << 20

    /// The query parameters by name.
    let query: [String: String]
    /// The fields of the body; empty if there is no body.
    let body: BodyFields
    private let parameters: Parameters

    fileprivate init(_ request: Request, _ context: BasicRequestContext) async throws {
        parameters = context.parameters
        query = Dictionary(
            request.uri.queryParameters.map { (String($0.key), String($0.value)) },
            uniquingKeysWith: { $1 })
        body = request.method == .get ? BodyFields([:]) : try await Self.body(request)
    }

    /// Returns a decoded path parameter, such as a topic name.
    func name(_ parameter: String) -> String {
        let text = parameters.get(parameter) ?? ""
        return text.percentDecoded ?? text
    }

    private static func body(_ request: Request) async throws -> BodyFields {
        let bytes: ByteBuffer
        do { bytes = try await request.body.collect(upTo: bodyLimit) } catch {
            throw ConsoleError(
                413, "the request body is incomplete or larger than \(bodyLimit) bytes")
        }
        let value: JSONValue
        do throws(DataError) {
            value = try JSONValue(parsingBody: Array(bytes.readableBytesView))
        } catch {
            throw ConsoleError(400, "the request body is not valid JSON: \(error)")
        }
        guard let fields = value.object ?? (value == .null ? [:] : nil) else {
            throw ConsoleError(400, "the request body must be a JSON object")
        }
        return BodyFields(fields)
    }
}

/// The fields of a JSON object, with accessors that validate their types.
struct BodyFields: Sendable {
    private let object: JSONObject

    init(_ object: JSONObject) { self.object = object }

    /// Returns a required string, which may be empty.
    func text(_ name: String) throws(ConsoleError) -> String {
        guard let text = try optionalText(name) else { throw missing(name, "a string") }
        return text
    }

    func optionalText(_ name: String) throws(ConsoleError) -> String? {
        guard let value = object[name], value != .null else { return nil }
        guard let text = value.string else { throw missing(name, "a string") }
        return text
    }

    func optionalNumber<Number: FixedWidthInteger>(
        _ name: String, as type: Number.Type = Number.self
    ) throws(ConsoleError) -> Number? {
        guard let value = object[name], value != .null else { return nil }
        guard let number = value.int64.flatMap(Number.init(exactly:)) else {
            throw missing(name, "an integer between \(Number.min) and \(Number.max)")
        }
        return number
    }

    func number<Number: FixedWidthInteger>(
        _ name: String, as type: Number.Type = Number.self
    ) throws(ConsoleError) -> Number {
        guard let number = try optionalNumber(name, as: type) else {
            throw missing(name, "an integer")
        }
        return number
    }

    /// Returns a Boolean; false if the field is absent.
    func flag(_ name: String) throws(ConsoleError) -> Bool {
        guard let value = object[name], value != .null else { return false }
        guard let flag = value.boolean else { throw missing(name, "true or false") }
        return flag
    }

    func fields(_ name: String) throws(ConsoleError) -> BodyFields? {
        guard let value = object[name], value != .null else { return nil }
        guard let fields = value.object else { throw missing(name, "an object") }
        return BodyFields(fields)
    }

    /// Returns an array of objects; empty if the field is absent.
    func rows(_ name: String) throws(ConsoleError) -> [BodyFields] {
        try list(name, "an array of objects") { $0.object.map(BodyFields.init) }
    }

    /// Returns an array of strings; empty if the field is absent.
    func texts(_ name: String) throws(ConsoleError) -> [String] {
        try list(name, "an array of strings") { $0.string }
    }

    /// Returns an array of integers; empty if the field is absent.
    func numbers(_ name: String) throws(ConsoleError) -> [Int32] {
        try list(name, "an array of integers") { $0.int64.flatMap(Int32.init(exactly:)) }
    }

    private func list<Element>(
        _ name: String, _ kind: String, _ read: (JSONValue) -> Element?
    ) throws(ConsoleError) -> [Element] {
        guard let value = object[name], value != .null else { return [] }
        let elements = value.array?.compactMap(read)
        guard let elements, elements.count == value.array?.count else { throw missing(name, kind) }
        return elements
    }

    /// Returns an object of strings; empty if the field is absent.
    func properties(_ name: String) throws(ConsoleError) -> [String: String] {
        guard let value = object[name], value != .null else { return [:] }
        var properties: [String: String] = [:]
        for member in value.object?.members ?? [] { properties[member.name] = member.value.string }
        guard let count = value.object?.members.count, count == properties.count else {
            throw missing(name, "an object with string values")
        }
        return properties
    }

    private func missing(_ name: String, _ kind: String) -> ConsoleError {
        ConsoleError(400, "the field '\(name)' in the request body must be \(kind)")
    }
}

extension RouterGroup<BasicRequestContext> {
    /// Adds a route that responds with JSON.
    func json(
        _ method: HTTPRequest.Method, _ path: RouterPath,
        _ handler: @escaping @Sendable (ConsoleCall) async throws -> JSONValue
    ) {
        on(path, method: method) { request, context in
            let call = try await ConsoleCall(request, context)
            do { return Response(try await handler(call)) } catch {
                // If a GET needs a feature that the cluster lacks (501), respond with 200 and the
                // reason, which the page displays as a notice.
                let rejection = ConsoleError(error)
                guard method == .get, rejection.status == 501 else { throw rejection }
                return Response(
                    .object([
                        "lacks": .string(rejection.message),
                        "remedy": .stringOrNull(rejection.remedy),
                    ]))
            }
        }
    }

    /// Adds a route that streams events until the browser disconnects.
    func events(
        _ path: RouterPath,
        _ begin: @escaping @Sendable (ConsoleCall) async throws -> EventSource
    ) {
        on(path, method: .get) { request, context in
            let source = try await begin(try await ConsoleCall(request, context))
            return source.response(to: request)
        }
    }
}
