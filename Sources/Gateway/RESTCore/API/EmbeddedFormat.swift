/// The encoding of keys and values in v2 bodies.
public enum EmbeddedFormat: String, Sendable, CaseIterable {
    /// Keys and values are embedded as JSON.
    case json
    /// Keys and values are Base64 strings.
    case binary
    case avro
    case jsonSchema = "jsonschema"
    case protobuf

    /// The format's media type, such as `application/vnd.kafka.json.v2+json`.
    public var contentType: String { "application/vnd.kafka.\(rawValue).v2+json" }

    /// Whether the format requires a schema registry.
    public var needsRegistry: Bool { self != .json && self != .binary }

    /// Parses the format from a header.
    ///
    /// - Parameter header: the value of `Content-Type` or `Accept`, which may include parameters
    ///   and alternatives.
    public init?(header: String) {
        func named(_ part: Substring) -> Self? {
            Self.byContentType[part.prefix { $0 != ";" }.filter { $0 != " " }.lowercased()]
        }
        guard
            let format = Self.byContentType[header]
                ?? header.split(separator: ",").lazy.compactMap(named).first
        else { return nil }
        self = format
    }

    private static let byContentType = Dictionary(
        uniqueKeysWithValues: allCases.map { ($0.contentType, $0) })

    /// Returns the format of a produce request.
    ///
    /// - Throws: 415 if the header is missing or names no known format.
    public static func produced(_ header: String?) throws(RESTError) -> EmbeddedFormat {
        guard let format = header.flatMap({ EmbeddedFormat(header: $0) }) else {
            throw RESTError(
                415,
                "HTTP 415 Unsupported Media Type: specify the format of keys and values with "
                    + "Content-Type: \(json.contentType) or \(binary.contentType)")
        }
        return format
    }
}
