/// The properties of Apache Kafka 4.4's producer, consumer and admin client, with Kafka's defaults.
/// The Swift client, the tools, the gateway and Connect all read them.
public enum ClientKeys {
    /// Every key of a producer.
    public static let producer = common + security + recordClients + producerOnly
    /// Every key of a consumer.
    public static let consumer = common + security + recordClients + consumerOnly
    /// Every key of an admin client.
    public static let admin = common + security + adminOnly

    /// The TLS and SASL keys, which clients share with brokers.
    static let security: [ConfigDefinition] = (BrokerConfigs.security + BrokerConfigs.sasl)
        .filter { definition in !brokerOnly.contains(where: definition.name.hasPrefix) }
        .map { definition in
            let isIrrelevant = tokenValidation.contains(where: definition.name.hasPrefix)
            return ConfigDefinition(
                name: definition.name, type: definition.type, defaultValue: definition.defaultValue,
                validValues: ranges[definition.name] ?? definition.validValues,
                importance: definition.importance, scope: .readOnly,
                keyClass: isIrrelevant ? .irrelevant : definition.keyClass,
                documentation: definition.documentation)
        }

    /// The ranges that Kafka enforces only for clients.
    private static let ranges: [String: ValidValues] = [
        "sasl.login.refresh.buffer.seconds": .between(0, 3600),
        "sasl.login.refresh.min.period.seconds": .between(0, 900),
        "sasl.login.refresh.window.factor": .realBetween(0.5, 1),
        "sasl.login.refresh.window.jitter": .realBetween(0, 0.25),
    ]

    /// The prefixes of the security keys that only brokers have.
    private static let brokerOnly = [
        "connections.max.reauth.ms", "delegation.token.", "principal.builder.class",
        "sasl.enabled.mechanisms", "sasl.kerberos.principal.to.local.rules",
        "sasl.mechanism.inter.broker.protocol", "sasl.server.", "ssl.allow.", "ssl.client.auth",
        "ssl.principal.mapping.rules",
    ]

    /// The prefixes of the keys that validate OAuth tokens, which is the broker's task.
    private static let tokenValidation = [
        "allow.unverified.", "clock.skew.", "expected.", "jwks.", "scope.claim.", "sub.claim.",
    ].map { "sasl.oauthbearer." + $0 }

    /// Keys of all clients.
    static let common: [ConfigDefinition] = [
        irrelevant(
            "bootstrap.resolve.timeout.ms", .long, "0", .atLeast(0), .medium, .readOnly,
            "Milliseconds for resolving the bootstrap addresses. The client resolves them for "
                + "each connection."),
        implemented(
            "bootstrap.servers", .list, nil, .any, .medium, .readOnly,
            "Addresses of brokers for discovering the cluster, as host:port."),
        irrelevant(
            "client.dns.lookup", .string, "use_all_dns_ips",
            .oneOf(["use_all_dns_ips", "resolve_canonical_bootstrap_servers_only"]), .medium,
            .readOnly,
            "How host names are resolved. The client always tries all addresses of a name."),
        implemented(
            "client.id", .string, "", .any, .medium, .readOnly,
            "Name of the client in the logs, metrics and quotas of brokers."),
        unsupported(
            "config.providers", .list, "", .any, .medium, .readOnly,
            "Aliases of config providers. It is rejected only if a client property contains a "
                + "variable.",
            instead: "Substitute the variables before the client reads its properties"),
        irrelevant(
            "metadata.cluster.check.enable", .boolean, "true", .any, .medium, .readOnly,
            "Asks each broker to confirm the cluster ID and node ID. The client does not."),
        implemented(
            "metadata.max.age.ms", .long, "300000", .atLeast(0), .medium, .readOnly,
            "Milliseconds after which metadata is refreshed."),
        implemented(
            "metadata.recovery.rebootstrap.trigger.ms", .long, "300000", .atLeast(0), .medium,
            .readOnly,
            "Milliseconds without metadata after which the client bootstraps again."),
        implemented(
            "metadata.recovery.strategy", .string, "rebootstrap",
            .oneOfIgnoringCase(["NONE", "REBOOTSTRAP"]), .medium, .readOnly,
            "Whether the client bootstraps again when no known broker is available."),
        irrelevant(
            "metric.reporters", .list, "org.apache.kafka.common.metrics.JmxReporter",
            .list(of: [], allowsEmpty: true), .medium, .readOnly,
            "Metrics reporter classes. The client reports to swift-metrics."),
        irrelevant(
            "metrics.num.samples", .int, "2", .atLeast(1), .medium, .readOnly,
            "Number of samples over which metrics are computed."),
        irrelevant(
            "metrics.recording.level", .string, "INFO", .oneOf(["INFO", "DEBUG", "TRACE"]), .medium,
            .readOnly,
            "Recording level of metrics."),
        irrelevant(
            "metrics.sample.window.ms", .long, "30000", .atLeast(0), .medium, .readOnly,
            "Length in milliseconds of each metrics sample."),
        implemented(
            "reconnect.backoff.max.ms", .long, "1000", .atLeast(0), .medium, .readOnly,
            "Maximum milliseconds between attempts to connect to a broker."),
        implemented(
            "reconnect.backoff.ms", .long, "50", .atLeast(0), .medium, .readOnly,
            "Initial milliseconds between attempts to connect to a broker."),
        implemented(
            "request.timeout.ms", .int, "30000", .atLeast(0), .medium, .readOnly,
            "Milliseconds that a request waits for its response."),
        implemented(
            "retry.backoff.max.ms", .long, "1000", .atLeast(0), .medium, .readOnly,
            "Maximum milliseconds before a failed request is retried."),
        implemented(
            "retry.backoff.ms", .long, "100", .atLeast(0), .medium, .readOnly,
            "Initial milliseconds before a failed request is retried."),
        implemented(
            "sasl.mechanism", .string, "GSSAPI", .any, .medium, .readOnly,
            "SASL mechanism of the client."),
        implemented(
            "sasl.oauthbearer.header.urlencode", .boolean, "false", .any, .medium, .readOnly,
            "URL-encodes the client ID and secret in the header of a token request."),
        implemented(
            "security.protocol", .string, "PLAINTEXT", .oneOfIgnoringCase(SecurityProtocol.names),
            .medium, .readOnly,
            "Security protocol of the listener that the client connects to."),
        implemented(
            "send.buffer.bytes", .int, "131072", .atLeast(-1), .medium, .readOnly,
            "Socket send buffer in bytes; -1 uses the operating system's default."),
        implemented(
            "socket.connection.setup.timeout.max.ms", .long, "30000", .any, .medium, .readOnly,
            "Maximum timeout in milliseconds for connecting to a broker."),
        implemented(
            "socket.connection.setup.timeout.ms", .long, "10000", .any, .medium, .readOnly,
            "Initial timeout in milliseconds for connecting to a broker."),
    ]

    /// Keys of producers and consumers.
    static let recordClients: [ConfigDefinition] = [
        implemented(
            "connections.max.idle.ms", .long, "540000", .any, .medium, .readOnly,
            "Milliseconds after which an idle connection is closed."),
        implemented(
            "enable.metrics.push", .boolean, "true", .any, .medium, .readOnly,
            "Pushes the metrics that a broker subscribes to (KIP-714)."),
        unsupported(
            "interceptor.classes", .list, "", .any, .medium, .readOnly,
            "Classes that observe or modify records. Confluent's monitoring interceptors, "
                + "which modify none, are accepted and not run.",
            instead: "Pass interceptors to the client's initializer",
            accepts: ["Producer", "Consumer"].map {
                "io.confluent.monitoring.clients.interceptor.Monitoring\($0)Interceptor"
            }),
    ]

    /// Keys of the admin client.
    static let adminOnly: [ConfigDefinition] = [
        implemented(
            "bootstrap.controllers", .list, "", .any, .medium, .readOnly,
            "Addresses of controllers, instead of `bootstrap.servers` (KIP-919)."),
        implemented(
            "connections.max.idle.ms", .long, "300000", .any, .medium, .readOnly,
            "Milliseconds after which an idle connection is closed."),
        implemented(
            "default.api.timeout.ms", .int, "60000", .atLeast(0), .medium, .readOnly,
            "Timeout of a call in milliseconds, including retries."),
        implemented(
            "enable.metrics.push", .boolean, "false", .any, .medium, .readOnly,
            "Pushes the metrics that a broker subscribes to (KIP-714)."),
        implemented(
            "receive.buffer.bytes", .int, "65536", .atLeast(-1), .medium, .readOnly,
            "Socket receive buffer in bytes; -1 uses the operating system's default."),
        irrelevant(
            "retries", .int, "2147483647", .atLeast(0), .medium, .readOnly,
            "Maximum number of retries of a call. The client retries until "
                + "`default.api.timeout.ms`."),
    ]
}
