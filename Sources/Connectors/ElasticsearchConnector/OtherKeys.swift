import MartletConnect

/// The keys of Confluent's connector that have no effect here or are not supported.
extension ElasticsearchSettings {
    /// The keys for batching, retries and earlier versions.
    static let deliveryKeys: [PluginKey] = [
        .irrelevant("max.in.flight.requests", "A task sends one request at a time."),
        .irrelevant("max.buffered.records", "A task buffers only the records of one poll."),
        .irrelevant("linger.ms", "The records of each poll are sent at once."),
        .irrelevant("flush.timeout.ms", "A task waits until its records are written."),
        .irrelevant("flush.synchronously", "Offsets are always committed after their writes."),
        .irrelevant("max.retries", "The worker retries failed requests indefinitely."),
        .irrelevant(
            "retry.backoff.ms", "The worker's backoff grows up to errors.retry.delay.max.ms."),
        .irrelevant("max.external.resource.mappings", "The number of mappings is not limited."),
        .irrelevant("log.sensitive.data", "It changes only the log."),
        .irrelevant("type.name", "Elasticsearch 7 and OpenSearch have no mapping types."),
        .irrelevant(
            "auto.create.indices.at.start", "An index is created before its first document."),
    ]

    /// The keys for Kerberos and TLS.
    static let securityKeys: [PluginKey] =
        [
            PluginKey(
                "kerberos.user.principal", .string, default: nil, importance: .low,
                "The principal for Kerberos authentication."
            ).restricted(to: [], instead: withoutKerberos),
            .unsupported("kerberos.keytab.path", instead: withoutKerberos),
        ] + PluginKey.tlsOptions(prefix: "elastic.https.ssl.")

    private static let withoutKerberos = "Use connection.username or connection.api.key"
}
