public import MartletConnect

extension HTTPSinkSettings {
    public static let documentation: [SettingText] = requests + login + bodies + retries + network

    private static let requests: [SettingText] = [
        .init(
            "http.api.url", allowed: .nonEmptyString, importance: .high,
            "Where to send records, with ${topic}, ${key} and fields of the value: "
                + "http://shop/orders/${id}."),
        .init(
            "request.method", default: "POST",
            allowed: .oneOfIgnoringCase(["POST", "PUT", "PATCH"]), importance: .high,
            "The method of the requests."),
        .init(
            "headers", default: "", importance: .high,
            "Headers of all requests: Name: value|Other: value."),
        .init("header.separator", default: "|", "Stands between the headers."),
        .init(
            "behavior.on.null.values", default: "ignore",
            allowed: .oneOfIgnoringCase(["IGNORE", "DELETE", "LOG", "FAIL"]), importance: .low,
            "What a record without a value does; delete sends a DELETE for its key."),
        .init(
            "behavior.on.error", default: "fail",
            allowed: .oneOfIgnoringCase(["IGNORE", "LOG", "FAIL"]), importance: .low,
            "Handling of a record that the server rejects for its content: fail applies "
                + "errors.tolerance, log and ignore skip it."),
    ]

    private static let login: [SettingText] = [
        .init(
            "auth.type", default: "NONE",
            allowed: .oneOfIgnoringCase(["NONE", "BASIC", "OAUTH2"]), importance: .high,
            "How to log in: by connection.user, or by a token that oauth2.token.url gives."),
        .init("connection.user", default: "", "Who logs in."),
        .init("connection.password", default: "", "The password of connection.user."),
        .init("oauth2.token.url", default: "", "Where tokens are to be had."),
        .init("oauth2.client.id", default: "", "Who asks for tokens."),
        .init("oauth2.client.secret", default: "", "The secret of oauth2.client.id."),
        .init(
            "oauth2.client.auth.mode", default: "header",
            allowed: .oneOfIgnoringCase(["HEADER", "URL"]), importance: .low,
            "Whether id and secret are in a header or in the body."),
        .init("oauth2.client.scope", default: "any", importance: .low, "What tokens are for."),
        .init(
            "oauth2.token.property", default: "access_token",
            "The member of the answer that has the token."),
        .init(
            "oauth2.client.headers", default: "", importance: .low,
            "Further headers of requests for tokens, as in headers."),
        .init(
            "oauth2.jwt.enabled", default: "false", allowed: .oneOfIgnoringCase(["FALSE"]),
            importance: .low, "Requests for tokens that are signed are not supported."),
    ]

    private static let bodies: [SettingText] = [
        .init(
            "request.body.format", default: "string",
            allowed: .oneOfIgnoringCase(["STRING", "JSON"]), "How values are written."),
        .init(
            "batch.json.as.array", default: "true", importance: .high,
            "JSON is sent as an array, also of one value."),
        .init(
            "batch.max.size", default: "1", allowed: .between(1, 100_000), importance: .high,
            "The most records in a request."),
        .init(
            "batch.key.pattern", default: "someKey",
            "Records for which it is the same go together; with ${topic} and ${key}."),
        .init(
            "json.decimal.format", default: "BASE64",
            allowed: .oneOfIgnoringCase(["BASE64", "NUMERIC"]), importance: .low,
            "How JSON has decimals."),
        .init(
            "regex.patterns", default: "", importance: .low,
            "Replacements in bodies are not supported; transforms change records before."),
    ]

    private static let retries: [SettingText] = [
        .init(
            "max.retries", default: "5", allowed: .atLeast(0),
            "How often a request is tried again."),
        .init(
            "retry.backoff.ms", default: "3000", allowed: .atLeast(0),
            "The shortest wait before another attempt."),
        .init(
            "retry.on.status.codes", default: "400-",
            "Answers after which to try again, with ranges: 408,429,500-."),
    ]

    private static let network: [SettingText] = [
        .init(
            "http.connect.timeout.ms", default: "30000", allowed: .atLeast(1),
            "How long a connection may take."),
        .init(
            "http.request.timeout.ms", default: "30000", allowed: .atLeast(1),
            "How long an answer may take."),
        .init("http.proxy.host", default: "", "A proxy to go through."),
        .init("http.proxy.port", default: "0", allowed: .between(0, 65_535), "Its port."),
        .init("http.proxy.user", default: "", "User of the proxy."),
        .init("http.proxy.password", default: "", "The proxy user's password."),
        .init(
            "https.ssl.truststore.location", default: "",
            "Certificates to trust, in PEM, PKCS12 or JKS; without a file, those of the system."),
        .init("https.ssl.truststore.password", default: "", "Its password."),
        .init(
            "https.ssl.keystore.location", default: "",
            "The client's own key and certificates, in PEM, PKCS12 or JKS."),
        .init("https.ssl.keystore.password", default: "", "Its password."),
        .init(
            "https.ssl.key.password", default: "", "The key's password, where it has its own."),
        .init(
            "https.ssl.endpoint.identification.algorithm", default: "https", importance: .low,
            "Empty: the name in the server's certificate need not be that of the host."),
    ]
}
