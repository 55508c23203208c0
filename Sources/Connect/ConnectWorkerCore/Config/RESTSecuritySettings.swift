import ConnectCore
public import KafkaConfig
public import KafkaText

/// The worker's keys that protect its REST API.
extension WorkerSettings {
    private static let restExtensionClassesKey = TypedKey(
        "rest.extension.classes", .list, default: [], check: checkExtensions,
        "REST extensions. Only BasicAuthSecurityRestExtension is supported, which requires "
            + "basic authentication for the REST API."
    )
    private static let adminListenersKey = TypedKey(
        optional: "admin.listeners", .list,
        "Separate listeners for the /admin endpoints. Empty disables these endpoints; by "
            + "default, they are served on `listeners`."
    )

    /// The key of the headers that are added to REST responses.
    static let responseHeadersKey = TypedKey(
        ResponseHeaderRule.key, .string, default: "", "Headers to add to every REST response.")

    /// The worker config keys for REST authentication, admin listeners and response headers.
    static let restSecurityKeys: [PluginKey] = [
        restExtensionClassesKey.untyped, adminListenersKey.untyped, responseHeadersKey.untyped,
        .init(
            "listeners.https.*", .string, default: nil,
            "The ssl.* keys of the HTTPS listeners, which replace the unprefixed ones."),
        .init(
            "admin.listeners.https.*", .string, default: nil,
            "The ssl.* keys of the HTTPS admin listeners, which replace the unprefixed ones."),
    ]

    private static func checkExtensions(_ value: ConfigValue) -> String? {
        let known = [BasicAuthenticator.className, "BasicAuthSecurityRestExtension", ""]
        guard let other = value.list?.first(where: { !known.contains($0) }) else { return nil }
        return "The REST extension \(other) is not supported, and the worker would run without its "
            + "protection: remove it, or use \(BasicAuthenticator.className)"
    }

    /// Whether REST requests need a user and password.
    public var usesBasicAuth: Bool {
        values[Self.restExtensionClassesKey].contains { !$0.isEmpty }
    }

    /// Returns the addresses of the `/admin` endpoints: nil to serve them on the regular listeners,
    /// empty to disable them.
    ///
    /// - Throws: `ConfigError` for a malformed address.
    public func adminListeners() throws(ConfigError) -> [HTTPListenerAddress]? {
        guard let listeners = values[Self.adminListenersKey] else { return nil }
        var addresses: [HTTPListenerAddress] = []
        for text in listeners where !text.isEmpty {
            addresses.append(try HTTPListenerAddress(text, of: Self.adminListenersKey.name))
        }
        return addresses
    }

    /// `ssl.*` of the admin listeners. Any key under `admin.listeners.https.` hides all unprefixed
    /// keys, as in Kafka.
    public var adminSecurity: [String: String] { tlsProperties(under: "admin.listeners.https.") }

    /// Rejects a config that enables Basic authentication without `connect.protocol=sessioned`.
    /// Requests between workers carry no password, so without signatures their endpoints would have
    /// to stay unauthenticated.
    func checkInternalRequestsAreSigned() throws(ConfigError) {
        guard usesBasicAuth, !signsRequests else { return }
        throw .invalidValue(
            name: Mode.connectProtocolKey.name, value: workerProtocol.rawValue,
            reason: "With rest.extension.classes, workers must sign their requests to each other: "
                + "use sessioned")
    }
}
