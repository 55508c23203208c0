extension BrokerConfigs {
    /// Keys of TLS, principals and delegation tokens.
    static let security: [ConfigDefinition] = [
        unsupported(
            "security.providers", .string, nil, .any, .low, .readOnly,
            "Java security providers.",
            instead: "Restrict the algorithms with `ssl.cipher.suites`"),
        unsupported(
            "principal.builder.class", .class,
            "org.apache.kafka.common.security.authenticator.DefaultKafkaPrincipalBuilder", .any,
            .medium, .perBroker,
            "Class that builds the principal of a connection. Only Kafka's default is accepted.",
            instead: "Use `ssl.principal.mapping.rules`"),
        implemented(
            "ssl.client.auth", .string, "none", .oneOf(["required", "requested", "none"]), .medium,
            .perBroker,
            "Whether clients must present a TLS certificate."),
        implemented(
            "ssl.principal.mapping.rules", .string, "DEFAULT", .any, .low, .readOnly,
            "Rules that map a client certificate's subject to a user name."),
        implemented(
            "ssl.allow.dn.changes", .boolean, "false", .any, .low, .readOnly,
            "Allows a reloaded certificate to have a different distinguished name."),
        implemented(
            "ssl.allow.san.changes", .boolean, "false", .any, .low, .readOnly,
            "Allows a reloaded certificate to have different subject alternative names."),
        implemented(
            "ssl.protocol", .string, "TLSv1.3", .any, .medium, .perBroker,
            "TLS protocol. `TLSv1.2` prevents connections to other nodes from using TLS 1.3."),
        unsupported(
            "ssl.provider", .string, nil, .any, .medium, .perBroker,
            "Java security provider for TLS. Only `SunJSSE` is accepted.",
            instead: "Use the built-in TLS library", accepts: ["SunJSSE"]),
        implemented(
            "ssl.enabled.protocols", .list, "TLSv1.2,TLSv1.3", .list(of: [], allowsEmpty: true),
            .medium, .perBroker,
            "TLS versions that are enabled."),
        implemented(
            "ssl.keystore.type", .string, "JKS", .any, .medium, .perBroker,
            "Format of the key store: JKS, PKCS12 or PEM. Martlet detects the format from the "
                + "contents, regardless of this value."),
        implemented(
            "ssl.keystore.location", .string, nil, .any, .medium, .perBroker,
            "Path of the key store."),
        implemented(
            "ssl.keystore.password", .password, nil, .any, .medium, .perBroker,
            "Password of the key store file."),
        implemented(
            "ssl.key.password", .password, nil, .any, .medium, .perBroker,
            "Password of the private key."),
        implemented(
            "ssl.keystore.key", .password, nil, .any, .medium, .perBroker,
            "Private key in PEM format."),
        implemented(
            "ssl.keystore.certificate.chain", .password, nil, .any, .medium, .perBroker,
            "Certificate chain in PEM format."),
        implemented(
            "ssl.truststore.type", .string, "JKS", .any, .medium, .perBroker,
            "Format of the trust store: JKS, PKCS12 or PEM. Martlet detects the format from the "
                + "contents, regardless of this value."),
        implemented(
            "ssl.truststore.location", .string, nil, .any, .medium, .perBroker,
            "Path of the trust store."),
        implemented(
            "ssl.truststore.password", .password, nil, .any, .medium, .perBroker,
            "Password of the trust store file."),
        implemented(
            "ssl.truststore.certificates", .password, nil, .any, .medium, .perBroker,
            "Trusted certificates in PEM format."),
        implemented(
            "ssl.keymanager.algorithm", .string, "SunX509", .any, .medium, .perBroker,
            "Java key manager algorithm. Only the JDK's built-in algorithms are accepted."),
        unsupported(
            "ssl.trustmanager.algorithm", .string, "PKIX", .any, .medium, .perBroker,
            "Java trust manager algorithm. Only the JDK's built-in algorithms are accepted.",
            instead: "Certificates are always validated by PKIX",
            accepts: ["SunPKIX", "SunX509", "X509", "X.509"]),
        implemented(
            "ssl.endpoint.identification.algorithm", .string, "https", .any, .low, .perBroker,
            "Algorithm that verifies a server's host name against its certificate; empty disables "
                + "the check."),
        irrelevant(
            "ssl.secure.random.implementation", .string, nil, .any, .low, .perBroker,
            "Java SecureRandom implementation."),
        implemented(
            "ssl.cipher.suites", .list, "", .list(of: [], allowsEmpty: true), .medium, .perBroker,
            "Allowed cipher suites; empty uses the TLS library's defaults."),
        unsupported(
            "ssl.engine.factory.class", .class, nil, .any, .low, .perBroker,
            "Class that creates TLS engines. Only Kafka's default is accepted.",
            instead: "Set `ssl.keystore.*` and `ssl.truststore.*`",
            accepts: ["org.apache.kafka.common.security.ssl.DefaultSslEngineFactory"]),
        implemented(
            "delegation.token.secret.key", .password, nil, .any, .medium, .readOnly,
            "Secret key that signs delegation tokens. It must be the same on every node."),
        implemented(
            "delegation.token.max.lifetime.ms", .long, "604800000", .atLeast(1), .medium, .readOnly,
            "Maximum lifetime of a delegation token in milliseconds, after which it cannot be "
                + "renewed."),
        implemented(
            "delegation.token.expiry.time.ms", .long, "86400000", .atLeast(1), .medium, .readOnly,
            "Milliseconds that a delegation token stays valid unless it is renewed."),
        implemented(
            "delegation.token.expiry.check.interval.ms", .long, "3600000", .atLeast(1), .low,
            .readOnly,
            "Milliseconds between checks for expired delegation tokens."),
    ]
}
