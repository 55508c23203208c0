import ConnectCore
import KafkaConfig

/// The web pages that may call the REST API from a browser (CORS).
package struct CrossOriginPolicy: Sendable {
    private static let originsKey = TypedKey(
        "access.control.allow.origin", .list, default: [],
        "The origins of the web pages that may call the REST API. Each can contain a * as a "
            + "wildcard.")
    private static let methodsKey = TypedKey(
        "access.control.allow.methods", .list, default: [],
        "The HTTP methods that those pages may use. Defaults to GET, POST and HEAD.")

    /// The worker config keys of the policy.
    static let keys: [PluginKey] = [originsKey.untyped, methodsKey.untyped]

    private let origins: [String]
    private let methods: [String]

    /// Reads the policy from a worker's settings.
    package init(_ settings: WorkerSettings) {
        origins = settings.values[Self.originsKey].filter { !$0.isEmpty }
        let given = settings.values[Self.methodsKey].filter { !$0.isEmpty }
        methods = given.isEmpty ? ["GET", "POST", "HEAD"] : given
    }

    /// Returns the response headers that grant access to a page, or none if it has no access.
    ///
    /// - Parameter preflight: the method that a preflight request announces, or nil for any other
    ///   request.
    package func headers(origin: String, preflight: String?) -> [(name: String, value: String)] {
        guard origins.contains(where: { Self.matches($0, origin) }) else { return [] }
        let granted = [("Access-Control-Allow-Origin", origin), ("Vary", "Origin")]
        guard let preflight else { return granted }
        guard methods.contains(preflight) else { return [] }
        return granted + [
            ("Access-Control-Allow-Methods", methods.joined(separator: ",")),
            ("Access-Control-Allow-Headers", "X-Requested-With,Content-Type,Accept,Origin"),
            ("Access-Control-Max-Age", "1800"),
        ]
    }

    private static func matches(_ pattern: String, _ origin: String) -> Bool {
        guard let star = pattern.firstIndex(of: "*") else { return pattern == origin }
        let start = pattern[..<star]
        let end = pattern[pattern.index(after: star)...]
        return origin.hasPrefix(start) && origin.dropFirst(start.count).hasSuffix(end)
    }
}
