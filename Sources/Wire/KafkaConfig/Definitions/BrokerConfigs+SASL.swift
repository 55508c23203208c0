extension BrokerConfigs {
    /// Keys of SASL, including OAuth.
    static let sasl: [ConfigDefinition] = [
        define(
            "connections.max.reauth.ms", .long, "0", .any, .medium, .readOnly,
            "Milliseconds after which a SASL client must re-authenticate; 0 disables "
                + "re-authentication."),
        define(
            "sasl.server.max.receive.size", .int, "524288", .any, .medium, .readOnly,
            "Maximum size in bytes of a message received before SASL authentication completes."),
        define(
            "sasl.mechanism.inter.broker.protocol", .string, "GSSAPI", .any, .medium, .perBroker,
            "SASL mechanism between brokers."),
        define(
            "sasl.enabled.mechanisms", .list, "GSSAPI", .list(of: [], allowsEmpty: true), .medium,
            .perBroker,
            "SASL mechanisms that are enabled."),
        define(
            "sasl.server.callback.handler.class", .class, nil, .any, .medium, .readOnly,
            "Callback handler class that verifies SASL credentials. The key needs a listener and "
                + "mechanism prefix."),
        define(
            "sasl.kerberos.principal.to.local.rules", .list, "DEFAULT",
            .list(of: [], allowsEmpty: true), .medium, .perBroker,
            "Rules that map a Kerberos principal to a user name."),
        define(
            "sasl.jaas.config", .password, nil, .any, .medium, .perBroker,
            "Login module and its options, in JAAS notation."),
        define(
            "sasl.client.callback.handler.class", .class, nil, .any, .medium, .readOnly,
            "Callback handler class that supplies SASL client credentials."),
        define(
            "sasl.login.class", .class, nil, .any, .medium, .readOnly,
            "Class that implements the SASL login."),
        define(
            "sasl.login.callback.handler.class", .class, nil, .any, .medium, .readOnly,
            "Callback handler class for the SASL login."),
        define(
            "sasl.kerberos.service.name", .string, nil, .any, .medium, .perBroker,
            "Kerberos service name of the brokers."),
        define(
            "sasl.kerberos.kinit.cmd", .string, "/usr/bin/kinit", .any, .medium, .perBroker,
            "Path of kinit."),
        define(
            "sasl.kerberos.ticket.renew.window.factor", .double, "0.8", .any, .medium, .perBroker,
            "Fraction of a Kerberos ticket's lifetime after which it is renewed."),
        define(
            "sasl.kerberos.ticket.renew.jitter", .double, "0.05", .any, .medium, .perBroker,
            "Random jitter added to the ticket renewal time, as a fraction of the ticket's "
                + "lifetime."),
        define(
            "sasl.kerberos.min.time.before.relogin", .long, "60000", .any, .medium, .perBroker,
            "Minimum milliseconds between attempts to renew a Kerberos ticket."),
        define(
            "sasl.login.refresh.window.factor", .double, "0.8", .any, .medium, .perBroker,
            "Fraction of a token's lifetime after which it is refreshed."),
        define(
            "sasl.login.refresh.window.jitter", .double, "0.05", .any, .medium, .perBroker,
            "Maximum random jitter added to the refresh time, as a fraction of the token's "
                + "lifetime."),
        define(
            "sasl.login.refresh.min.period.seconds", .short, "60", .any, .medium, .perBroker,
            "Minimum seconds between token refreshes."),
        define(
            "sasl.login.refresh.buffer.seconds", .short, "300", .any, .medium, .perBroker,
            "Minimum seconds before its expiry at which a token is refreshed."),
        define(
            "sasl.login.connect.timeout.ms", .int, nil, .any, .low, .readOnly,
            "Timeout in milliseconds for connecting to the identity provider."),
        define(
            "sasl.login.read.timeout.ms", .int, nil, .any, .low, .readOnly,
            "Timeout in milliseconds for reading from the identity provider."),
        define(
            "sasl.login.retry.backoff.max.ms", .long, "10000", .any, .low, .readOnly,
            "Maximum backoff in milliseconds between token requests to the identity provider."),
        define(
            "sasl.login.retry.backoff.ms", .long, "100", .any, .low, .readOnly,
            "Initial backoff in milliseconds between token requests to the identity provider."),
        define(
            "sasl.oauthbearer.jwt.retriever.class", .class,
            "org.apache.kafka.common.security.oauthbearer.DefaultJwtRetriever", .any, .medium,
            .readOnly,
            "Class that retrieves JWTs from the identity provider."),
        define(
            "sasl.oauthbearer.jwt.validator.class", .class,
            "org.apache.kafka.common.security.oauthbearer.DefaultJwtValidator", .any, .medium,
            .readOnly,
            "Class that validates JWTs."),
        define(
            "sasl.oauthbearer.scope", .string, nil, .any, .medium, .readOnly,
            "OAuth scope of token requests."),
        define(
            "sasl.oauthbearer.client.credentials.client.id", .string, nil, .any, .medium, .readOnly,
            "OAuth client ID for the client credentials grant."),
        define(
            "sasl.oauthbearer.client.credentials.client.secret", .password, nil, .any, .medium,
            .readOnly,
            "OAuth client secret for the client credentials grant."),
        define(
            "sasl.oauthbearer.assertion.algorithm", .string, "RS256",
            .oneOfIgnoringCase(["ES256", "RS256"]), .medium, .readOnly,
            "Algorithm used to sign the JWT assertion."),
        define(
            "sasl.oauthbearer.assertion.claim.aud", .string, nil, .any, .medium, .readOnly,
            "Audience claim of the JWT assertion."),
        define(
            "sasl.oauthbearer.assertion.claim.exp.seconds", .int, "300", .between(0, 86400), .low,
            .readOnly,
            "Seconds until the JWT assertion expires."),
        define(
            "sasl.oauthbearer.assertion.claim.iss", .string, nil, .any, .medium, .readOnly,
            "Issuer claim of the JWT assertion."),
        define(
            "sasl.oauthbearer.assertion.claim.jti.include", .boolean, "false", .any, .medium,
            .readOnly,
            "Adds a unique ID (the `jti` claim) to the JWT assertion."),
        define(
            "sasl.oauthbearer.assertion.claim.nbf.seconds", .int, "60", .between(0, 3600), .low,
            .readOnly,
            "Seconds before its creation from which the JWT assertion is valid (the `nbf` claim)."),
        define(
            "sasl.oauthbearer.assertion.claim.sub", .string, nil, .any, .medium, .readOnly,
            "Subject claim of the JWT assertion."),
        define(
            "sasl.oauthbearer.assertion.file", .string, nil, .any, .medium, .readOnly,
            "File that contains a pre-generated JWT assertion."),
        define(
            "sasl.oauthbearer.assertion.private.key.file", .string, nil, .any, .medium, .readOnly,
            "PEM file with the private key that signs JWT assertions."),
        define(
            "sasl.oauthbearer.assertion.private.key.passphrase", .password, nil, .any, .medium,
            .readOnly,
            "Passphrase of the private key that signs JWT assertions."),
        define(
            "sasl.oauthbearer.assertion.template.file", .string, nil, .any, .medium, .readOnly,
            "Template file with the fixed headers and claims of the JWT assertion."),
        define(
            "sasl.oauthbearer.scope.claim.name", .string, "scope", .any, .low, .readOnly,
            "Name of the JWT claim that contains the scope."),
        define(
            "sasl.oauthbearer.sub.claim.name", .string, "sub", .any, .low, .readOnly,
            "Name of the JWT claim that contains the subject."),
        define(
            "sasl.oauthbearer.token.endpoint.url", .string, nil, .any, .medium, .readOnly,
            "URL of the identity provider's token endpoint."),
        define(
            "sasl.oauthbearer.jwks.endpoint.url", .string, nil, .any, .medium, .readOnly,
            "URL of the identity provider's JSON Web Key Set (JWKS): http, https or file."),
        define(
            "sasl.oauthbearer.jwks.endpoint.refresh.ms", .long, "3600000", .any, .low, .readOnly,
            "Milliseconds between refreshes of the JWKS."),
        define(
            "sasl.oauthbearer.jwks.endpoint.retry.backoff.ms", .long, "100", .any, .low, .readOnly,
            "Initial backoff in milliseconds after a failure to load the JWKS."),
        define(
            "sasl.oauthbearer.jwks.endpoint.retry.backoff.max.ms", .long, "10000", .any, .low,
            .readOnly,
            "Maximum backoff in milliseconds after a failure to load the JWKS."),
        define(
            "sasl.oauthbearer.clock.skew.seconds", .int, "30", .any, .low, .readOnly,
            "Allowed clock skew in seconds between the identity provider and the broker."),
        define(
            "sasl.oauthbearer.allow.unverified.audience", .boolean, "false", .any, .medium,
            .readOnly,
            "Accepts tokens without verifying their audience."),
        define(
            "sasl.oauthbearer.expected.audience", .list, "", .list(of: [], allowsEmpty: true),
            .high, .readOnly,
            "Accepted audiences. A token's `aud` claim must contain one of them."),
        define(
            "sasl.oauthbearer.allow.unverified.issuer", .boolean, "false", .any, .medium, .readOnly,
            "Accepts tokens without verifying their issuer."),
        define(
            "sasl.oauthbearer.expected.issuer", .string, nil, .any, .high, .readOnly,
            "Required value of a token's `iss` claim."),
    ]
}
