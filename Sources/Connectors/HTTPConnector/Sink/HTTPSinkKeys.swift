public import MartletConnect

extension HTTPSinkSettings {
    public static let documentation: [SettingText] = requests + login + bodies + retries + network

    private static let requests: [SettingText] = [
        .init(
            "http.api.url", allowed: .nonEmptyString, importance: .high,
            "The URL to send records to. It can contain ${topic}, ${key} and fields of the value, "
                + "as in http://shop/orders/${id}."
        ),
        .init(
            "request.method", default: "POST",
            allowed: .oneOfIgnoringCase(["POST", "PUT", "PATCH"]), importance: .high,
            "The HTTP method of the requests."),
        .init(
            "headers", default: "", importance: .high,
            "The headers to add to every request, as in Name: value|Other: value."),
        .init("header.separator", default: "|", "The separator between the entries of `headers`."),
        .init(
            "behavior.on.null.values", default: "ignore",
            allowed: .oneOfIgnoringCase(["IGNORE", "DELETE", "LOG", "FAIL"]), importance: .low,
            "How to handle a record with a null value. With delete, a DELETE request is sent for "
                + "its key."
        ),
        .init(
            "behavior.on.error", default: "fail",
            allowed: .oneOfIgnoringCase(["IGNORE", "LOG", "FAIL"]), importance: .low,
            "How to handle a record that the server rejects because of its content: fail applies "
                + "errors.tolerance; log and ignore skip it."
        ),
    ]

    private static let login: [SettingText] = [
        .init(
            "auth.type", default: "NONE",
            allowed: .oneOfIgnoringCase(["NONE", "BASIC", "OAUTH2"]), importance: .high,
            "The authentication type: none, basic authentication with connection.user, or an OAuth "
                + "2 token from oauth2.token.url."
        ),
        .init("connection.user", default: "", "The username for basic authentication."),
        .init("connection.password", default: "", "The password for basic authentication."),
        .init("oauth2.token.url", default: "", "The URL of the OAuth 2 token endpoint."),
        .init("oauth2.client.id", default: "", "The OAuth 2 client id."),
        .init("oauth2.client.secret", default: "", "The OAuth 2 client secret."),
        .init(
            "oauth2.client.auth.mode", default: "header",
            allowed: .oneOfIgnoringCase(["HEADER", "URL"]), importance: .low,
            "Whether the client id and secret are sent in a header or in the body of the token "
                + "request."
        ),
        .init(
            "oauth2.client.scope", default: "any", importance: .low,
            "The scope to request for OAuth 2 tokens."),
        .init(
            "oauth2.token.property", default: "access_token",
            "The field of the token response that contains the access token."),
        .init(
            "oauth2.client.headers", default: "", importance: .low,
            "Additional headers for token requests, in the same format as `headers`."),
        .init(
            "oauth2.client.header.separator", default: "|", importance: .low,
            "The separator between the entries of oauth2.client.headers."),
    ]

    private static let bodies: [SettingText] = [
        .init(
            "request.body.format", default: "string",
            allowed: .oneOfIgnoringCase(["STRING", "JSON"]),
            "The format of record values in the request body."),
        .init(
            "batch.json.as.array", default: "true", importance: .high,
            "Whether a JSON body is an array even if the batch has only one record."),
        .init(
            "batch.max.size", default: "1", allowed: .between(1, 100_000), importance: .high,
            "The maximum number of records in a request."),
        .init(
            "batch.key.pattern", default: "someKey",
            "The pattern that groups records into batches: records with the same result share a "
                + "request. It can contain ${topic} and ${key}."
        ),
        .init(
            "json.decimal.format", default: "BASE64",
            allowed: .oneOfIgnoringCase(["BASE64", "NUMERIC"]), importance: .low,
            "Whether decimals are serialized to JSON as Base64 bytes or as numbers."),
        .init(
            "regex.patterns", default: "", importance: .low,
            "The regular expressions whose matches are replaced in each record's value, in order."),
        .init(
            "regex.separator", default: "~", allowed: .nonEmptyString, importance: .low,
            "The separator between the entries of regex.patterns and of regex.replacements."),
    ]

    private static let retries: [SettingText] = [
        .init(
            "max.retries", default: "5", allowed: .atLeast(0),
            "The maximum number of retries of a failed request."),
        .init(
            "retry.backoff.ms", default: "3000", allowed: .atLeast(0),
            "The initial backoff in milliseconds before a retry."),
        .init(
            "retry.on.status.codes", default: "400-",
            "The HTTP status codes to retry, as codes and ranges such as 408,429,500-."),
    ]

    private static let network: [SettingText] = [
        .init(
            "http.connect.timeout.ms", default: "30000", allowed: .atLeast(1),
            "The connection timeout in milliseconds."),
        .init(
            "http.request.timeout.ms", default: "30000", allowed: .atLeast(1),
            "The maximum time in milliseconds to wait for a response."),
        .init("http.proxy.host", default: "", "The host of the HTTP proxy to connect through."),
        .init(
            "http.proxy.port", default: "0", allowed: .between(0, 65_535),
            "The port of the HTTP proxy."),
        .init("http.proxy.user", default: "", "The username for proxy authentication."),
        .init("http.proxy.password", default: "", "The password for proxy authentication."),
        .init(
            "https.ssl.truststore.location", default: "",
            "The trust store file, in PEM, PKCS12 or JKS format. Defaults to the system's trusted "
                + "certificates."
        ),
        .init("https.ssl.truststore.password", default: "", "The password of the trust store."),
        .init(
            "https.ssl.keystore.location", default: "",
            "The key store file with the client's certificate and private key, in PEM, PKCS12 or "
                + "JKS format."
        ),
        .init("https.ssl.keystore.password", default: "", "The password of the key store."),
        .init(
            "https.ssl.key.password", default: "",
            "The password of the private key, if it differs from the key store's password."),
        .init(
            "https.ssl.endpoint.identification.algorithm", default: "https", importance: .low,
            "Set to an empty string to disable verification of the server's host name."),
    ]
}
