import KafkaText

/// A request whose parameters and body are validated against its route.
public struct RESTRequest: Sendable {
    public let route: Route
    private let names: [String: String]
    private let query: [String: String]
    /// The members of the body; empty if there is no body.
    public private(set) var body = Fields(nil)

    /// - Parameters:
    ///   - path: the decoded path segments.
    ///   - query: the decoded query parameters. If a name is repeated, the last value wins.
    /// - Throws: the errors of `Route.find`; 404 for an invalid path parameter; 400 for an invalid
    ///   query parameter.
    public init(
        _ method: String, _ path: [String], _ query: [(name: String, value: String)]
    ) throws(RESTError) {
        (route, names) = try Route.find(method, path)
        self.query = Dictionary(query, uniquingKeysWith: { $1 })
        for parameter in route.pathParameters {
            let value = JSONValue.string(names[parameter.name] ?? "")
            do throws(RESTError) { try parameter.shape.check(value, at: parameter.name) } catch {
                throw RESTError(404, error.message)
            }
        }
        for parameter in route.query {
            guard let text = self.query[parameter.name] else { continue }
            try parameter.shape.check(.string(text), at: parameter.name)
        }
    }

    /// Returns a path parameter.
    public func name(_ parameter: String) -> String { names[parameter] ?? "" }

    /// Returns a numeric path parameter, which has already been validated.
    public func id(_ parameter: String) -> Int32 { Int32(name(parameter)) ?? 0 }

    /// Whether the path has the parameter.
    public func has(_ parameter: String) -> Bool { names[parameter] != nil }

    /// Returns a query parameter.
    public func option(_ name: String) -> String? { query[name] }

    /// Parses and validates the body.
    ///
    /// - Throws: 400 for invalid JSON or a wrong type; 422 if something is missing.
    public mutating func read(_ bytes: [UInt8]) throws(RESTError) {
        guard let body = route.body else { return }
        let value: JSONValue
        do throws(DataError) { value = try JSONValue(parsingBody: bytes) } catch {
            throw RESTError(400, "The request body is not valid JSON: \(error)")
        }
        if value == .null {
            guard body.isRequired else { return }
            throw RESTError(
                422, "Payload error. Request body is empty. Send \(body.example.excerpt)")
        }
        try body.shape.check(value, at: "")
        self.body = Fields(value)
    }
}
