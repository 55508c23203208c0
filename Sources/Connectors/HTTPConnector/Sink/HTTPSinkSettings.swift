public import MartletConnect

/// The keys of Confluent's HTTP sink.
public struct HTTPSinkSettings: ConnectorSettings {
    var url: String
    var method: String
    var headers: String
    var headerSeparator: String
    var onNull: String
    var onError: String

    var login: String
    var user: String
    var password: HiddenText
    var tokenURL: String
    var clientID: String
    var clientSecret: HiddenText
    var clientMode: String
    var scope: String
    var tokenProperty: String
    var tokenHeaders: String
    var tokenHeaderSeparator: String

    var bodyFormat: String
    var isArray: Bool
    var batchSize: Int
    var batchKey: String
    var decimalFormat: String
    var replacedPatterns: String
    var patternSeparator: String

    var retries: Int
    var backoff: Int64
    var retriedCodes: String
    var connectTimeout: Int64
    var requestTimeout: Int64

    var proxyHost: String
    var proxyPort: Int
    var proxyUser: String
    var proxyPassword: HiddenText
    var trustStore: String
    var trustStorePassword: HiddenText
    var keyStore: String
    var keyStorePassword: HiddenText
    var keyPassword: HiddenText
    var hostNameCheck: String

    /// The text before, after and between the records of a request body, and the replacements in
    /// it. These keys are read from the raw config, because decoding would trim their whitespace.
    var batchPrefix = ""
    var batchSuffix = ""
    var batchSeparator = ","
    var replacements = ""
    /// The `reporter.*` config entries, which configure the success and error topics.
    var reports: [String: String] = [:]

    enum CodingKeys: String, CodingKey {
        case url = "http.api.url"
        case method = "request.method"
        case headers
        case headerSeparator = "header.separator"
        case onNull = "behavior.on.null.values"
        case onError = "behavior.on.error"
        case login = "auth.type"
        case user = "connection.user"
        case password = "connection.password"
        case tokenURL = "oauth2.token.url"
        case clientID = "oauth2.client.id"
        case clientSecret = "oauth2.client.secret"
        case clientMode = "oauth2.client.auth.mode"
        case scope = "oauth2.client.scope"
        case tokenProperty = "oauth2.token.property"
        case tokenHeaders = "oauth2.client.headers"
        case tokenHeaderSeparator = "oauth2.client.header.separator"
        case bodyFormat = "request.body.format"
        case isArray = "batch.json.as.array"
        case batchSize = "batch.max.size"
        case batchKey = "batch.key.pattern"
        case decimalFormat = "json.decimal.format"
        case replacedPatterns = "regex.patterns"
        case patternSeparator = "regex.separator"
        case retries = "max.retries"
        case backoff = "retry.backoff.ms"
        case retriedCodes = "retry.on.status.codes"
        case connectTimeout = "http.connect.timeout.ms"
        case requestTimeout = "http.request.timeout.ms"
        case proxyHost = "http.proxy.host"
        case proxyPort = "http.proxy.port"
        case proxyUser = "http.proxy.user"
        case proxyPassword = "http.proxy.password"
        case trustStore = "https.ssl.truststore.location"
        case trustStorePassword = "https.ssl.truststore.password"
        case keyStore = "https.ssl.keystore.location"
        case keyStorePassword = "https.ssl.keystore.password"
        case keyPassword = "https.ssl.key.password"
        case hostNameCheck = "https.ssl.endpoint.identification.algorithm"
    }

    public mutating func take(_ config: [String: String]) {
        batchPrefix = Self.batchPrefixKey.verbatim(in: config)
        batchSuffix = Self.batchSuffixKey.verbatim(in: config)
        batchSeparator = Self.batchSeparatorKey.verbatim(in: config)
        replacements = Self.regexReplacementsKey.verbatim(in: config)
        reports = config.filter { $0.key.hasPrefix("reporter.") }
    }
}
