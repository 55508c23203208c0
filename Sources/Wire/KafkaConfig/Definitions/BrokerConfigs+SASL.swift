extension BrokerConfigs {
    /// Keys of SASL, including OAuth.
    static let sasl: [ConfigDefinition] = [
        implemented(
            "connections.max.reauth.ms", .long, "0", .any, .medium, .readOnly,
            "Milliseconds after which a SASL client must re-authenticate; 0 disables "
                + "re-authentication."),
        implemented(
            "sasl.server.max.receive.size", .int, "524288", .any, .medium, .readOnly,
            "Maximum size in bytes of a message received before SASL authentication completes."),
        implemented(
            "sasl.mechanism.inter.broker.protocol", .string, "GSSAPI", .any, .medium, .perBroker,
            "SASL mechanism between brokers."),
        implemented(
            "sasl.enabled.mechanisms", .list, "GSSAPI", .list(of: [], allowsEmpty: true), .medium,
            .perBroker,
            "SASL mechanisms that are enabled."),
        implemented(
            "sasl.server.callback.handler.class", .class, nil, .any, .medium, .readOnly,
            "Callback handler class that verifies SASL credentials. The key needs a listener and "
                + "mechanism prefix."),
        implemented(
            "sasl.kerberos.principal.to.local.rules", .list, "DEFAULT",
            .list(of: [], allowsEmpty: true), .medium, .perBroker,
            "Rules that map a Kerberos principal to a user name."),
        implemented(
            "sasl.jaas.config", .password, nil, .any, .medium, .perBroker,
            "Login module and its options, in JAAS notation."),
        implemented(
            "sasl.client.callback.handler.class", .class, nil, .any, .medium, .readOnly,
            "Callback handler class that supplies SASL client credentials."),
        implemented(
            "sasl.login.class", .class, nil, .any, .medium, .readOnly,
            "Class that implements the SASL login."),
        implemented(
            "sasl.login.callback.handler.class", .class, nil, .any, .medium, .readOnly,
            "Callback handler class for the SASL login."),
        implemented(
            "sasl.kerberos.service.name", .string, nil, .any, .medium, .perBroker,
            "Kerberos service name of the brokers."),
        irrelevant(
            "sasl.kerberos.kinit.cmd", .string, "/usr/bin/kinit", .any, .medium, .perBroker,
            "Path of kinit."),
        irrelevant(
            "sasl.kerberos.ticket.renew.window.factor", .double, "0.8", .any, .medium, .perBroker,
            "Fraction of a Kerberos ticket's lifetime after which it is renewed."),
        irrelevant(
            "sasl.kerberos.ticket.renew.jitter", .double, "0.05", .any, .medium, .perBroker,
            "Random jitter added to the ticket renewal time, as a fraction of the ticket's "
                + "lifetime."),
        irrelevant(
            "sasl.kerberos.min.time.before.relogin", .long, "60000", .any, .medium, .perBroker,
            "Minimum milliseconds between attempts to renew a Kerberos ticket."),
        implemented(
            "sasl.login.refresh.window.factor", .double, "0.8", .any, .medium, .perBroker,
            "Fraction of a token's lifetime after which it is refreshed."),
        implemented(
            "sasl.login.refresh.window.jitter", .double, "0.05", .any, .medium, .perBroker,
            "Maximum random jitter added to the refresh time, as a fraction of the token's "
                + "lifetime."),
        implemented(
            "sasl.login.refresh.min.period.seconds", .short, "60", .any, .medium, .perBroker,
            "Minimum seconds between token refreshes."),
        implemented(
            "sasl.login.refresh.buffer.seconds", .short, "300", .any, .medium, .perBroker,
            "Minimum seconds before its expiry at which a token is refreshed."),
        implemented(
            "sasl.login.connect.timeout.ms", .int, nil, .any, .low, .readOnly,
            "Timeout in milliseconds for connecting to the identity provider."),
        implemented(
            "sasl.login.read.timeout.ms", .int, nil, .any, .low, .readOnly,
            "Timeout in milliseconds for reading from the identity provider."),
        implemented(
            "sasl.login.retry.backoff.max.ms", .long, "10000", .any, .low, .readOnly,
            "Maximum backoff in milliseconds between token requests to the identity provider."),
        implemented(
            "sasl.login.retry.backoff.ms", .long, "100", .any, .low, .readOnly,
            "Initial backoff in milliseconds between token requests to the identity provider."),
        implemented(
            "sasl.oauthbearer.jwt.retriever.class", .class,
            "org.apache.kafka.common.security.oauthbearer.DefaultJwtRetriever", .any, .medium,
            .readOnly,
            "Class that retrieves JWTs from the identity provider."),
        implemented(
            "sasl.oauthbearer.jwt.validator.class", .class,
            "org.apache.kafka.common.security.oauthbearer.DefaultJwtValidator", .any, .medium,
            .readOnly,
            "Class that validates JWTs."),
        implemented(
            "sasl.oauthbearer.scope", .string, nil, .any, .medium, .readOnly,
            "OAuth scope of token requests."),
        implemented(
            "sasl.oauthbearer.client.credentials.client.id", .string, nil, .any, .medium, .readOnly,
            "OAuth client ID for the client credentials grant."),
        implemented(
            "sasl.oauthbearer.client.credentials.client.secret", .password, nil, .any, .medium,
            .readOnly,
            "OAuth client secret for the client credentials grant."),
        implemented(
            "sasl.oauthbearer.assertion.algorithm", .string, "RS256",
            .oneOfIgnoringCase(["ES256", "RS256"]), .medium, .readOnly,
            "Algorithm used to sign the JWT assertion."),
        implemented(
            "sasl.oauthbearer.assertion.claim.aud", .string, nil, .any, .medium, .readOnly,
            "Audience claim of the JWT assertion."),
        implemented(
            "sasl.oauthbearer.assertion.claim.exp.seconds", .int, "300", .between(0, 86400), .low,
            .readOnly,
            "Seconds until the JWT assertion expires."),
        implemented(
            "sasl.oauthbearer.assertion.claim.iss", .string, nil, .any, .medium, .readOnly,
            "Issuer claim of the JWT assertion."),
        implemented(
            "sasl.oauthbearer.assertion.claim.jti.include", .boolean, "false", .any, .medium,
            .readOnly,
            "Adds a unique ID (the `jti` claim) to the JWT assertion."),
        implemented(
            "sasl.oauthbearer.assertion.claim.nbf.seconds", .int, "60", .between(0, 3600), .low,
            .readOnly,
            "Seconds before its creation from which the JWT assertion is valid (the `nbf` claim)."),
        implemented(
            "sasl.oauthbearer.assertion.claim.sub", .string, nil, .any, .medium, .readOnly,
            "Subject claim of the JWT assertion."),
        implemented(
            "sasl.oauthbearer.assertion.file", .string, nil, .any, .medium, .readOnly,
            "File that contains a pre-generated JWT assertion."),
        implemented(
            "sasl.oauthbearer.assertion.private.key.file", .string, nil, .any, .medium, .readOnly,
            "PEM file with the private key that signs JWT assertions."),
        implemented(
            "sasl.oauthbearer.assertion.private.key.passphrase", .password, nil, .any, .medium,
            .readOnly,
            "Passphrase of the private key that signs JWT assertions."),
        implemented(
            "sasl.oauthbearer.assertion.template.file", .string, nil, .any, .medium, .readOnly,
            "Template file with the fixed headers and claims of the JWT assertion."),
        implemented(
            "sasl.oauthbearer.scope.claim.name", .string, "scope", .any, .low, .readOnly,
            "Name of the JWT claim that contains the scope."),
        implemented(
            "sasl.oauthbearer.sub.claim.name", .string, "sub", .any, .low, .readOnly,
            "Name of the JWT claim that contains the subject."),
        implemented(
            "sasl.oauthbearer.token.endpoint.url", .string, nil, .any, .medium, .readOnly,
            "URL of the identity provider's token endpoint."),
        implemented(
            "sasl.oauthbearer.jwks.endpoint.url", .string, nil, .any, .medium, .readOnly,
            "URL of the identity provider's JSON Web Key Set (JWKS): http, https or file."),
        implemented(
            "sasl.oauthbearer.jwks.endpoint.refresh.ms", .long, "3600000", .any, .low, .readOnly,
            "Milliseconds between refreshes of the JWKS."),
        implemented(
            "sasl.oauthbearer.jwks.endpoint.retry.backoff.ms", .long, "100", .any, .low, .readOnly,
            "Initial backoff in milliseconds after a failure to load the JWKS."),
        implemented(
            "sasl.oauthbearer.jwks.endpoint.retry.backoff.max.ms", .long, "10000", .any, .low,
            .readOnly,
            "Maximum backoff in milliseconds after a failure to load the JWKS."),
        implemented(
            "sasl.oauthbearer.clock.skew.seconds", .int, "30", .any, .low, .readOnly,
            "Allowed clock skew in seconds between the identity provider and the broker."),
        implemented(
            "sasl.oauthbearer.allow.unverified.audience", .boolean, "false", .any, .medium,
            .readOnly,
            "Accepts tokens without verifying their audience."),
        implemented(
            "sasl.oauthbearer.expected.audience", .list, "", .list(of: [], allowsEmpty: true),
            .high, .readOnly,
            "Accepted audiences. A token's `aud` claim must contain one of them."),
        implemented(
            "sasl.oauthbearer.allow.unverified.issuer", .boolean, "false", .any, .medium, .readOnly,
            "Accepts tokens without verifying their issuer."),
        implemented(
            "sasl.oauthbearer.expected.issuer", .string, nil, .any, .high, .readOnly,
            "Required value of a token's `iss` claim."),
    ]
}
