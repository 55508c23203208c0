/// How keys and values stand in the bodies of v2.
public enum EmbeddedFormat: String, Sendable, CaseIterable {
    /// As JSON.
    case json
    /// As text in base64.
    case binary
    case avro
    case jsonSchema = "jsonschema"
    case protobuf

    /// `application/vnd.kafka.json.v2+json`
    public var contentType: String { "application/vnd.kafka.\(rawValue).v2+json" }

    /// Whether it takes a schema registry.
    public var needsRegistry: Bool { self != .json && self != .binary }

    /// The format that a header names.
    ///
    /// - Parameter header: `Content-Type` or `Accept`, with parameters and alternatives or not.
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

    /// The format of what is produced.
    ///
    /// - Throws: 415 for a header that names none, or one that there is not.
    public static func produced(_ header: String?) throws(RESTError) -> EmbeddedFormat {
        guard let format = header.flatMap({ EmbeddedFormat(header: $0) }) else {
            throw RESTError(
                415,
                "HTTP 415 Unsupported Media Type: say how keys and values are written, with "
                    + "Content-Type: \(json.contentType) or \(binary.contentType)")
        }
        return format
    }
}
