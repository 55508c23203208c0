import KafkaConfig
public import MartletConnect

extension HTTPSinkSettings {
    public static let otherKeys: [PluginKey] =
        verbatim + reporter + ignored + rejected + PluginKey.tlsOptions(prefix: "https.ssl.")

    /// `batch.prefix`
    static let batchPrefixKey = TypedKey(
        "batch.prefix", .string, default: "", "The text before the records of a request.")
    /// `batch.suffix`
    static let batchSuffixKey = TypedKey(
        "batch.suffix", .string, default: "", "The text after the records of a request.")
    /// `batch.separator`
    static let batchSeparatorKey = TypedKey(
        "batch.separator", .string, default: ",", olderNames: ["batch.seperator"],
        "The text between the records of a request.")
    /// `regex.replacements`
    static let regexReplacementsKey = TypedKey(
        "regex.replacements", .string, default: "", importance: .low,
        "The replacement for each entry of regex.patterns. It can contain ${topic}, ${key} and "
            + "capture groups such as $1.")

    private static let verbatim = [
        batchPrefixKey.untyped, batchSuffixKey.untyped, batchSeparatorKey.untyped,
        regexReplacementsKey.untyped,
    ]

    /// `reporter.bootstrap.servers`
    static let reporterBootstrapServersKey = TypedKey(
        "reporter.bootstrap.servers", .list, default: [],
        "The brokers to which the outcome of each record is reported. Empty disables reports."
    )

    private static let reporter: [PluginKey] =
        [
            reporterBootstrapServersKey.untyped,
            .clients(
                "reporter.producer.*", ClientKeys.producer, "The reporter's producer settings."),
            .clients("reporter.admin.*", ClientKeys.admin, "The reporter's admin client settings."),
            .unsupported(
                "report.errors.as", accepts: ["error_string"],
                instead: "Read the response from the report's response_content header"),
        ] + ReportTopicKeys.results.all + ReportTopicKeys.errors.all

    private static let ignored: [PluginKey] = [
        .confluentLicense,
        .irrelevant("deletes.send.in.order", "Records are always sent in order."),
        .irrelevant("retry.backoff.policy", "Each retry waits for at least retry.backoff.ms."),
        .irrelevant("ssl.enabled", "The URL's scheme determines whether TLS is used."),
        .irrelevant("oauth2.jwt.*", "It applies only with oauth2.jwt.enabled=true."),
    ]

    private static let rejected: [PluginKey] = {
        let firewall = "Restrict the worker's connections with a firewall or http.proxy.host"
        let keys: [PluginKey] = [
            PluginKey(
                "oauth2.jwt.enabled", .boolean, default: "false", importance: .low,
                "Whether token requests are signed."
            ).restricted(to: ["false"], instead: "Authenticate with oauth2.client.secret"),
            .unsupported(
                "csfle.enabled", accepts: ["false"],
                instead: "Encrypted fields are sent as they are"),
            .unsupported("connection.allow.cidr.ranges", instead: firewall),
            .unsupported("connection.disallow.cidr.ranges", instead: firewall),
        ]
        return keys
            + ["local", "private", "class.e"].map {
                .unsupported("connection.disallow.\($0).ips", accepts: ["false"], instead: firewall)
            }
    }()
}

/// The keys of one report topic: `reporter.KIND.topic.*`.
struct ReportTopicKeys {
    /// The keys of the topic for server responses.
    static let results = Self("result", suffix: "success")
    /// The keys of the topic for errors.
    static let errors = Self("error", suffix: "error")

    let name: TypedKey<String>
    let replicationFactor: TypedKey<Int64>
    let partitions: TypedKey<Int64>
    let format: TypedKey<String>
    /// All keys, including those without an effect.
    let all: [PluginKey]

    private init(_ kind: String, suffix: String) {
        let prefix = "reporter.\(kind).topic."
        name = TypedKey(
            prefix + "name", .string, default: "${connector}-\(suffix)",
            "The topic for \(suffix) reports. Empty disables them.")
        replicationFactor = TypedKey(
            prefix + "replication.factor", .short, default: 3,
            "The replication factor used to create that topic.")
        partitions = TypedKey(
            prefix + "partitions", .int, default: 1,
            "The number of partitions used to create that topic.")
        format = TypedKey(
            prefix + "value.format", .string, default: "json",
            allowed: .oneOfIgnoringCase(["JSON", "STRING"]), "The format of the reports.")
        all = [
            name.untyped, replicationFactor.untyped, partitions.untyped, format.untyped,
            .unsupported(
                prefix + "value.format.schemas.enable", accepts: ["false"],
                instead: "Reports are written without a schema"),
            .irrelevant(prefix + "value.format.*", "A report's value is a string."),
            .irrelevant(prefix + "key.format*", "A report has no key."),
        ]
    }
}
