import KafkaConfig
public import MartletConnect

extension HTTPSinkSettings {
    public static let otherKeys: [PluginKey] =
        verbatim + reporter + ignored + rejected + PluginKey.tlsOptions(prefix: "https.ssl.")

    private static let verbatim = [
        PluginKey(
            "batch.prefix", .string, default: "", "The text before the records of a request."),
        PluginKey("batch.suffix", .string, default: "", "The text after the records of a request."),
        PluginKey(
            "batch.separator", .string, default: ",", olderNames: ["batch.seperator"],
            "The text between the records of a request."),
        PluginKey(
            "regex.replacements", .string, default: "", importance: .low,
            "The replacement for each entry of regex.patterns. It can contain ${topic}, ${key} and "
                + "capture groups such as $1."),
    ]

    private static let reporter: [PluginKey] =
        [
            PluginKey(
                "reporter.bootstrap.servers", .list, default: "",
                "The brokers to which the outcome of each record is reported. Empty disables reports."
            ),
            .clients(
                "reporter.producer.*", ClientKeys.producer, "The reporter's producer settings."),
            .clients("reporter.admin.*", ClientKeys.admin, "The reporter's admin client settings."),
            .unsupported(
                "report.errors.as", accepts: ["error_string"],
                instead: "Read the response from the report's response_content header"),
        ] + reportTopic("result", "success") + reportTopic("error", "error")

    private static func reportTopic(_ kind: String, _ suffix: String) -> [PluginKey] {
        let prefix = "reporter.\(kind).topic."
        return [
            PluginKey(
                prefix + "name", .string, default: "${connector}-\(suffix)",
                "The topic for \(suffix) reports. Empty disables them."),
            PluginKey(
                prefix + "replication.factor", .short, default: "3",
                "The replication factor used to create that topic."),
            PluginKey(
                prefix + "partitions", .int, default: "1",
                "The number of partitions used to create that topic."),
            PluginKey(
                prefix + "value.format", .string, default: "json",
                allowed: .oneOfIgnoringCase(["JSON", "STRING"]), "The format of the reports."),
            .unsupported(
                prefix + "value.format.schemas.enable", accepts: ["false"],
                instead: "Reports are written without a schema"),
            .irrelevant(prefix + "value.format.*", "A report's value is a string."),
            .irrelevant(prefix + "key.format*", "A report has no key."),
        ]
    }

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
