/// Config keys of a link to another cluster (ADR 66). Each is stored as the cluster-wide broker
/// config `martlet.link.NAME.KEY`.
package enum LinkConfigs {
    /// The start of every stored key.
    package static let prefix = "martlet.link."

    /// Every key, without the prefix and the link's name.
    package static let all = copying + maintained + connection + otherClientKeys

    /// The keys that select and tune the copying.
    package static let copying: [ConfigDefinition] = [
        key(
            "bootstrap.servers", .list, nil, .any,
            "Addresses of the source's brokers, as `HOST:PORT`."),
        key(
            "topics", .string, ".*", .any,
            "Regular expression that the whole name of a topic must match to be copied."),
        key(
            "topics.exclude", .string, "_[_-].*|_confluent.*", .any,
            "Regular expression for the topics that are not copied although they match `topics`."),
        key(
            "groups", .string, ".*", .any,
            "Regular expression for the groups whose offsets are copied; empty for none."),
        key(
            "acls", .string, "selected", .oneOf(["none", "selected", "all"]),
            "ACLs to copy. `selected` omits other topics, other groups and administration."),
        key("schemas", .boolean, "true", .any, "Copies the schema registry's topic `_schemas`."),
        key(
            "start", .string, "earliest", .any,
            "Position at which the copies of existing topics start: `earliest`, `latest`, or a "
                + "time in milliseconds since 1970. Compacted topics are copied whole, except by "
                + "links from Martlet 0.2.0."),
        key(
            "retention", .string, "source", .oneOf(["source", "own"]),
            "With `source`, the source's purges and retention configs also delete the copies' "
                + "records. With `own`, a copy starts with the source's retention, or this "
                + "cluster's default if that is longer, and follows no change that frees records."),
        key(
            "replication.factor", .short, "-1", .atLeast(-1),
            "Replication factor of new copies. -1 takes the source's, as far as this cluster has "
                + "brokers, and at least `default.replication.factor`. For links from Martlet "
                + "0.2.0, it takes that default."),
        key(
            "reverse", .boolean, "false", .any,
            "Makes the local topics from which the source's were promoted follow those. Records "
                + "that the source lacks are set aside."),
        key("paused", .boolean, "false", .any, "Stops all requests to the source."),
        key(
            "max.bytes.per.second", .long, "-1", .atLeast(-1),
            "Maximum rate at which each broker copies records; -1 for no limit."),
        key(
            "fetch.max.bytes", .int, "16777216", .between(1, 67_108_864),
            "Maximum bytes that a broker requests from one source broker at a time."),
        key(
            "sync.interval.ms", .long, "5000", .between(100, 3_600_000),
            "Milliseconds between updates of topics, configs, ACLs and group offsets."),
        key(
            "promotion.quiet.ms", .long, "3000", .between(0, 3_600_000),
            "Milliseconds for which the source's partitions must not grow before a promotion."),
        key(
            "tombstone.check.enable", .boolean, "true", .any,
            "Stops a compacted partition that may have missed tombstones or transaction markers."),
        key(
            "source.cluster.id", .string, nil, .nonEmptyString,
            "Cluster ID that the source must have. It is set at the first contact."),
    ]

    /// The keys that only the controller sets.
    package static let maintained: [ConfigDefinition] = [
        key("id", .string, nil, .any, "Distinguishes the link from earlier ones with its name."),
        key(
            "mode", .string, "copy", .oneOf(["copy", "promote", "failover"]),
            "Whether all topics of the link were promoted or failed over."),
        key(
            "discovered", .boolean, "false", .any,
            "Whether the topics to which `start` applies have been created."),
        key(
            "producer.id.limit", .long, "0", .atLeast(0),
            "End of the producer IDs that this cluster allocated before the link existed."),
        key("version", .int, nil, .any, "2, unless the link has the defaults of Martlet 0.2.0."),
        key("verdict", .string, nil, .any, "Items that have not carried over, as JSON."),
        key("retired.topics", .string, nil, .any, "Promoted topics that were deleted here."),
        key("acl.restrictions", .string, nil, .any, "The last restrictions copied, as JSON."),
    ]

    /// The keys of Kafka's clients with which brokers connect to the source.
    package static let connection = firstConnectionKeys + laterConnectionKeys

    /// The connection keys of Martlet 0.2.0.
    static let firstConnectionKeys: [ConfigDefinition] =
        [
            key(
                "security.protocol", .string, "PLAINTEXT",
                .oneOf(["PLAINTEXT", "SSL", "SASL_PLAINTEXT", "SASL_SSL"]),
                "Protocol of the source's listener."),
            key(
                "receive.buffer.bytes", .int, "-1", .atLeast(-1),
                "Size of the TCP receive buffer; -1 lets the kernel adapt it."),
        ]
        + secrets.map {
            key($0, .string, nil, .any, "As in Kafka's clients, but only `${provider:path:key}`.")
        }
        + (files + options).map { key($0, .string, nil, .any, "As in Kafka's clients.") }

    /// The keys whose values must be references to a config provider.
    package static let secrets = [
        "sasl.jaas.config", "sasl.oauthbearer.client.credentials.client.secret", "ssl.key.password",
        "ssl.keystore.key", "ssl.keystore.password", "ssl.truststore.password",
    ]

    /// The keys whose values are paths on each broker.
    package static let files = ["ssl.keystore.location", "ssl.truststore.location"]

    private static let options = [
        "sasl.kerberos.service.name", "sasl.login.callback.handler.class", "sasl.mechanism",
        "sasl.oauthbearer.client.credentials.client.id", "sasl.oauthbearer.scope",
        "sasl.oauthbearer.token.endpoint.url", "ssl.cipher.suites", "ssl.enabled.protocols",
        "ssl.endpoint.identification.algorithm", "ssl.keystore.certificate.chain",
        "ssl.keystore.type", "ssl.protocol", "ssl.truststore.certificates", "ssl.truststore.type",
    ]

    private static let byName = ConfigTable(all)

    /// Returns the definition of a key without the prefix and the link's name.
    package static func definition(_ key: String) -> ConfigDefinition? { byName[key] }

    /// Returns the name under which a link's key is stored.
    package static func name(of key: String, in link: String) -> String {
        "\(prefix)\(link).\(key)"
    }

    /// Splits a stored name. Returns `nil` if it does not belong to a link.
    package static func split(_ name: String) -> (link: String, key: String)? {
        guard name.utf8.starts(with: prefix.utf8) else { return nil }
        let rest = name.dropFirst(prefix.count)
        guard let dot = rest.firstIndex(of: ".") else { return nil }
        return (String(rest[..<dot]), String(rest[rest.index(after: dot)...]))
    }

    /// Defines a key that takes effect.
    static func key(
        _ name: String, _ type: ConfigType, _ defaultValue: String?, _ validValues: ValidValues,
        _ documentation: String
    ) -> ConfigDefinition {
        implemented(name, type, defaultValue, validValues, .medium, .clusterWide, documentation)
    }
}
