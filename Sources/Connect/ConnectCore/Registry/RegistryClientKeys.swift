import KafkaConfig

/// The config keys of a converter's connection to its schema registry. As in Confluent's client,
/// each can also be set with the prefix `schema.registry.`.
enum RegistryClientKeys {
    private static let prefix = "schema.registry."

    static let all: [PluginKey] = {
        let url = PluginKey(
            required: "schema.registry.url", .list, importance: .high,
            "The URLs of the schema registry.")
        let headers = PluginKey(
            "request.header.*", .string, default: nil, importance: .low,
            "A header to send with each request to the registry.")
        let connection: [PluginKey] = authentication + network + tls + ignored
        return [url, headers]
            + connection.map { key in
                var key = key
                key.olderNames = [prefix + key.definition.name]
                return key
            }
    }()

    /// Returns a converter's connection properties, each under its name in `all`.
    static func properties(in converter: [String: String]) -> [String: String] {
        var properties = converter.filter { $0.key.hasPrefix("request.header.") }
        for key in all where key.isOffered {
            let name = key.definition.name
            properties[name] = converter[name] ?? converter[prefix + name]
        }
        return properties
    }

    private static let authentication: [PluginKey] = {
        let token = "Set bearer.auth.token, or use basic authentication"
        let keys: [PluginKey] = [
            PluginKey(
                "basic.auth.credentials.source", .string, default: "URL", importance: .medium,
                "Where the registry's basic authentication credentials come from: the URL or "
                    + "basic.auth.user.info."
            ).restricted(to: ["URL", "USER_INFO"], instead: "Set basic.auth.user.info"),
            PluginKey(
                "basic.auth.user.info", .password, default: nil, importance: .medium,
                "The credentials for the registry, as user:password."),
            PluginKey(
                "bearer.auth.token", .password, default: nil, "The bearer token for the registry."),
            .unsupported(
                "bearer.auth.credentials.source", accepts: ["STATIC_TOKEN"], instead: token),
            .unsupported(
                "bearer.auth.logical.cluster", instead: "Set request.header.target-sr-cluster"),
            .unsupported(
                "bearer.auth.identity.pool.id",
                instead: "Set request.header.Confluent-Identity-Pool-Id"),
        ]
        let oauth = [
            "issuer.endpoint.url", "client.id", "client.secret", "scope", "scope.claim.name",
            "sub.claim.name", "cache.expiry.buffer.seconds", "custom.provider.class",
            "uami.endpoint.url", "uami.endpoint.query",
        ]
        return keys
            + RegistryKeys.irrelevant(
                oauth.map { "bearer.auth." + $0 },
                "It applies only to other values of bearer.auth.credentials.source.")
    }()

    private static let network: [PluginKey] = [
        PluginKey(
            "http.connect.timeout.ms", .int, default: "10000", allowed: .atLeast(0),
            importance: .low, "The timeout in milliseconds for connecting to the registry."),
        PluginKey(
            "http.read.timeout.ms", .int, default: "60000", allowed: .atLeast(0), importance: .low,
            "The maximum time in milliseconds to wait for the registry's response."),
        PluginKey(
            "proxy.host", .string, default: "", importance: .low,
            "The host of the HTTP proxy to connect through."),
        PluginKey("proxy.port", .int, default: "-1", importance: .low, "The port of that proxy."),
    ]

    private static let tls: [PluginKey] =
        [
            PluginKey(
                "ssl.truststore.location", .string, default: nil,
                "The trust store for HTTPS, in PEM, PKCS12 or JKS format. Defaults to the system's."
            ),
            PluginKey(
                "ssl.truststore.password", .password, default: nil,
                "The password of the trust store."),
            PluginKey(
                "ssl.keystore.location", .string, default: nil,
                "The key store with the client's certificate and private key."),
            PluginKey(
                "ssl.keystore.password", .password, default: nil, "The password of the key store."),
            PluginKey(
                "ssl.key.password", .password, default: nil, "The password of the private key."),
            PluginKey(
                "ssl.endpoint.identification.algorithm", .string, default: "https",
                "Set to an empty string to disable verification of the registry's host name."),
        ] + PluginKey.tlsOptions(prefix: "ssl.")

    private static let ignored: [PluginKey] =
        RegistryKeys.irrelevant(
            ["max.retries", "retries.wait.ms", "retries.max.wait.ms"],
            "The task retries until the registry responds.")
        + RegistryKeys.irrelevant(
            [
                "missing.cache.size", "missing.id.cache.ttl.sec", "missing.version.cache.ttl.sec",
                "missing.schema.cache.ttl.sec",
            ], "Failed lookups are not cached.")
        + [
            .irrelevant("url.randomize", "The URLs are tried in order."),
            .irrelevant("use.apache.http.client", "It selects a Java library."),
            .unsupported(
                "latest.cache.ttl.sec", accepts: ["-1"],
                instead: "Restart the task to use a subject's newer schema"),
        ]
}
