import Foundation
import KafkaConfig
import KafkaCredentials
import KafkaSASL
import KafkaTLS
import KafkaText
import MartletHTTPClient
import NIOCore
import ObjectStoreCore

/// How to reach an external REST catalog, from properties with the names of Iceberg's Java client.
package struct RESTSettings: Sendable {
    /// The keys that are read here, besides `header.*`. The `ssl.*` keys are Kafka's.
    private static let keys: Set = [
        "uri", "prefix", "warehouse", "token", "credential", "scope", "audience", "resource",
        "oauth2-server-uri", "rest.auth.type", "rest.auth.basic.username",
        "rest.auth.basic.password", "rest.sigv4-enabled", "rest.signing-region",
        "rest.signing-name", "rest.access-key-id", "rest.secret-access-key", "rest.session-token",
        "rest.client.socket-timeout-ms", "ssl.truststore.location", "ssl.truststore.password",
    ]
    private static let reservedHeaders = [
        "host", "connection", "content-length", "content-type", "transfer-encoding",
    ]

    let properties: [String: String]
    /// The catalog's URL, without a trailing slash.
    package let uri: String
    let tokenEndpoint: String
    /// The `header.*` keys and Basic credentials, with lowercase names.
    let headers: [String: String]
    /// The region and service for which requests are signed; nil without SigV4.
    let signing: (region: String, service: String)?
    let timeout: TimeAmount
    let tls: ClientTLS?
    let proxy: @Sendable (HTTPEndpoint) -> HostPort?

    /// Returns whether a key, without `martlet.table.catalog.`, is one of these settings.
    package static func reads(_ key: String) -> Bool {
        keys.contains(key) || key.hasPrefix("header.")
    }

    /// Parses properties whose keys lack `martlet.table.catalog.`.
    package init(_ properties: [String: String]) throws(ConfigError) {
        self.properties = properties
        uri = try Self.url("uri", properties["uri"] ?? "")
        tokenEndpoint = try Self.url(
            "oauth2-server-uri", properties["oauth2-server-uri"] ?? uri + "/v1/oauth/tokens")
        let type = properties["rest.auth.type"]?.lowercased()
        if let type, !["none", "basic", "oauth2", "sigv4"].contains(type) {
            throw Self.invalid("rest.auth.type", type, "expected none, basic, oauth2 or sigv4")
        }
        for key in ["token", "credential"] where properties[key] != nil {
            guard let type, type == "none" || type == "basic" else { continue }
            throw Self.invalid("rest.auth.type", type, "it contradicts \(key); remove one of them")
        }
        headers = try Self.headers(properties, isBasic: type == "basic")
        let flag = properties["rest.sigv4-enabled"] ?? "false"
        guard let isSigned = Bool(flag.lowercased()) else {
            throw Self.invalid("rest.sigv4-enabled", flag, "expected true or false")
        }
        guard
            (properties["rest.access-key-id"] == nil)
                == (properties["rest.secret-access-key"] == nil)
        else {
            throw .conflict(
                "\(TableConfigs.catalogPrefix)rest.access-key-id and rest.secret-access-key must "
                    + "be set together")
        }
        let environment = ProcessInfo.processInfo.environment
        if isSigned || type == "sigv4" {
            let region = properties["rest.signing-region"] ?? properties["client.region"]
            guard let region = region ?? environment["AWS_REGION"] else {
                throw .missing(name: TableConfigs.catalogPrefix + "rest.signing-region")
            }
            signing = (region, properties["rest.signing-name"] ?? "execute-api")
        } else {
            signing = nil
        }
        let milliseconds = properties["rest.client.socket-timeout-ms"] ?? "30000"
        guard let limit = Int32(milliseconds), limit > 0 else {
            throw Self.invalid(
                "rest.client.socket-timeout-ms", milliseconds, "expected a positive number")
        }
        timeout = .milliseconds(Int64(limit))
        tls = try Self.tls(properties)
        let system = JavaSystemProperties(environment: environment)
        proxy = { system.proxy(for: $0) }
    }

    private static func invalid(_ key: String, _ value: String, _ reason: String) -> ConfigError {
        .invalidValue(name: TableConfigs.catalogPrefix + key, value: value, reason: reason)
    }

    /// Returns a URL without its trailing slash.
    static func url(_ key: String, _ text: String) throws(ConfigError) -> String {
        let mayBeSecret = text.contains("@") || text.contains("?")
        guard HTTPEndpoint(text) != nil, !mayBeSecret else {
            throw invalid(
                key, mayBeSecret ? "[hidden]" : text,
                "expected a URL such as https://host:port/path, without credentials or a query")
        }
        return key == "uri" && text.hasSuffix("/") ? String(text.dropLast()) : text
    }

    private static func headers(_ properties: [String: String], isBasic: Bool) throws(ConfigError)
        -> [String: String]
    {
        var headers: [String: String] = [:]
        for (key, value) in properties {
            guard let name = key.droppingBytePrefix("header.")?.lowercased() else { continue }
            guard !name.isEmpty, PercentEncoding.encode(name) == name,
                !reservedHeaders.contains(name), !value.utf8.contains(where: { $0 < 0x20 })
            else { throw invalid(key, "[hidden]", "this header cannot be sent; remove it") }
            headers[name] = value
        }
        let keys = ["rest.auth.basic.username", "rest.auth.basic.password"]
        let parts = keys.compactMap { properties[$0] }
        guard parts.count == (isBasic ? 2 : 0) else {
            throw .conflict(
                "\(TableConfigs.catalogPrefix)rest.auth.type=basic, \(keys[0]) and \(keys[1]) must "
                    + "be set together")
        }
        if isBasic {
            headers["authorization"] =
                "Basic " + Base64.encode(Array(parts.joined(separator: ":").utf8))
        }
        return headers
    }

    private static func tls(_ properties: [String: String]) throws(ConfigError) -> ClientTLS? {
        guard let path = properties["ssl.truststore.location"] else { return nil }
        do {
            let store = try TrustStore(.file(path), password: properties["ssl.truststore.password"])
            return try ClientTLS(.client(trusted: store))
        } catch { throw invalid("ssl.truststore.location", path, "\(error)") }
    }

    /// The source of the credentials for SigV4.
    var signingProvider: CredentialProvider {
        guard let key = properties["rest.access-key-id"] else { return .defaultChain }
        return .keys(
            AWSCredentials(
                accessKey: key, secretKey: properties["rest.secret-access-key"] ?? "",
                sessionToken: properties["rest.session-token"]))
    }

    /// The values that no message may contain, even if a server repeats them.
    var secrets: [String] {
        let keys = [
            "token", "rest.auth.basic.password", "rest.secret-access-key", "rest.session-token",
        ]
        let secret = properties["credential"]?.split(separator: ":", maxSplits: 1).last
        let values = keys.compactMap { properties[$0] } + [secret.map(String.init) ?? ""]
        // A short header value, such as `true`, is not a secret and occurs in ordinary text.
        return (values + headers.values.filter { $0.count >= 8 })
            .flatMap { [$0, PercentEncoding.encode($0)] }.filter { !$0.isEmpty }
    }
}
