/// The keys of Kafka's clients that a link accepts beyond those of Martlet 0.2.0, so that an
/// application's properties file can configure a link.
extension LinkConfigs {
    /// The connection keys that Martlet 0.2.0 rejects.
    package static let laterConnectionKeys: [ConfigDefinition] =
        [
            key(
                "client.id", .string, nil, .any,
                "Name in the source's logs and quotas; by default `martlet-link-NAME`."),
            key(
                "send.buffer.bytes", .int, "-1", .atLeast(-1),
                "Size of the TCP send buffer; -1 lets the kernel adapt it."),
        ]
        + clientKeys.filter { definition in
            definition.keyClass == .implemented
                && passedOn.contains { definition.name.hasPrefix($0) }
        }.map { key($0.name, $0.type, nil, $0.validValues, "As in Kafka's clients.") }

    /// The clients' keys that have no effect on a link, or only allow certain values.
    package static let otherClientKeys: [ConfigDefinition] = {
        let taken = Set((copying + connection).map(\.name))
        return clientKeys.filter { !taken.contains($0.name) }.map { definition in
            ConfigDefinition(
                name: definition.name, type: .string, defaultValue: nil, validValues: .any,
                importance: .low, scope: .clusterWide, keyClass: keyClass(of: definition),
                documentation: "A key of Kafka's clients.")
        }
    }()

    /// Returns whether a node with Martlet 0.2.0 would not run a link that has this client key.
    package static func isLaterClientKey(_ name: String) -> Bool {
        (laterConnectionKeys + otherClientKeys).contains { $0.name == name }
    }

    /// The keys of all clients, each once, in order of name.
    private static let clientKeys: [ConfigDefinition] = {
        var seen: Set<String> = []
        return (ClientKeys.consumer + ClientKeys.admin + ClientKeys.producer)
            .filter { seen.insert($0.name).inserted }.sorted { $0.name < $1.name }
    }()

    /// The prefixes of the keys that the TLS and SASL code reads as it does for a client.
    private static let passedOn = [
        "sasl.client.callback.handler.class", "sasl.login.class", "sasl.login.connect.",
        "sasl.login.read.", "sasl.login.refresh.", "sasl.login.retry.",
        "sasl.oauthbearer.header.urlencode", "sasl.oauthbearer.jwt.", "ssl.keymanager.algorithm",
    ]

    private static func keyClass(of definition: ConfigDefinition) -> ConfigClass {
        switch (definition.name, definition.keyClass) {
        case ("auto.offset.reset", _):
            .unsupported(instead: "Set the link's `start`", accepts: ["earliest"])
        case ("bootstrap.controllers", _):
            .unsupported(instead: "Set `bootstrap.servers` to the source's brokers", accepts: [])
        case ("config.providers", _):
            .unsupported(instead: "Set it in each broker's configuration", accepts: [])
        case ("interceptor.classes", .unsupported(_, let accepts)):
            .unsupported(
                instead: "Use MirrorMaker with transforms to change records", accepts: accepts)
        case (let name, _) where name.hasPrefix("sasl.oauthbearer.assertion."):
            .unsupported(
                instead: "Use a client secret, or a token file as a `file:` URL",
                accepts: definition.defaultValue.map { [$0] } ?? [])
        case (let name, .unsupported(let instead, let accepts))
        where name.hasPrefix("ssl.") || name.hasPrefix("security."):
            .unsupported(
                instead: instead, accepts: accepts + (definition.defaultValue.map { [$0] } ?? []))
        // The rest tune a client's timing, memory, groups or producer. A link has its own
        // timeouts, joins no group, and copies whole batches with their transaction markers.
        default: .irrelevant
        }
    }
}
