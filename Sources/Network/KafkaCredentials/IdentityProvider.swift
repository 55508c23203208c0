import KafkaSecurity
import KafkaTLS
import KafkaText
import MartletHTTPClient
import NIOCore
import NIOSSL

/// An endpoint of an OAuth provider, reached as Kafka's JVM reaches it: with the `ssl.*` options of
/// the JAAS entry, through the proxy of the system properties, and following redirects.
package struct IdentityProvider: Sendable {
    /// The maximum number of redirects for one request, as in Java.
    package static let redirectLimit = 20

    package let endpoint: HTTPEndpoint
    package var connectTimeout = TimeAmount.seconds(10)
    /// The limit on each request, including its connection attempt.
    package var timeout = TimeAmount.seconds(10)
    private let properties: JavaSystemProperties
    /// `nil` for the system's certificate authorities.
    private let tls: ClientTLS?

    /// Loads the stores.
    ///
    /// - Parameter options: the options of the login module.
    /// - Throws: `SaslSettingError` for an unusable store or an unsupported setting.
    package init(
        _ endpoint: HTTPEndpoint, options: UTF8Dictionary<Secret>,
        _ properties: JavaSystemProperties
    ) throws(SaslSettingError) {
        if let host = properties["socksProxyHost"], !host.isEmpty {
            throw SaslSettingError(
                key: "socksProxyHost", value: host,
                "SOCKS proxies are not supported: use https.proxyHost and https.proxyPort")
        }
        self.endpoint = endpoint
        self.properties = properties
        do {
            tls = endpoint.isEncrypted ? try Self.context(options, properties) : nil
        } catch {
            throw .jaas("cannot set up TLS for \(endpoint): \(error.reason)")
        }
    }

    /// Java verifies the host name of an HTTPS server whatever
    /// `ssl.endpoint.identification.algorithm` is.
    private static func context(
        _ options: UTF8Dictionary<Secret>, _ properties: JavaSystemProperties
    ) throws -> ClientTLS {
        func text(_ name: String) -> String? {
            options["ssl." + name].map(\.text.javaTrimmed).flatMap { $0.isEmpty ? nil : $0 }
        }
        func source(_ location: String, inline: String) -> StoreSource? {
            text(inline).map { .text($0) } ?? text(location).map { .file($0) }
        }
        for name in ["engine.factory.class", "provider"] {
            guard let value = text(name), !value.hasSuffix(".DefaultSslEngineFactory") else {
                continue
            }
            throw DataError("ssl.\(name) is \(value), but Java classes cannot be loaded: remove it")
        }
        let trusted =
            try source("truststore.location", inline: "truststore.certificates").map {
                try TrustStore($0, password: text("truststore.password"))
            }
            ?? TrustStore(
                path: properties["javax.net.ssl.trustStore"],
                password: properties["javax.net.ssl.trustStorePassword"])
        let identity = try source("keystore.location", inline: "keystore.certificate.chain").map {
            try KeyStore(
                $0, key: text("keystore.key").map { .text($0) },
                password: text("keystore.password"), keyPassword: text("key.password"))
        }
        let policy = try TLSPolicy(
            protocols: ["TLSv1.2", "TLSv1.3"], suites: [], contextProtocol: text("protocol"))
        return try ClientTLS(
            .client(identity: identity, trusted: trusted), identity: identity,
            policy: policy.forClients)
    }

    /// Sends a request and returns the final response, whatever its status.
    ///
    /// A redirect never leaves TLS. A request with a body has credentials, so it follows only
    /// redirects that keep the method and the server.
    package func send(
        _ method: String, headers: [(String, String)] = [], body: [UInt8] = []
    ) async throws(HTTPFailure) -> HTTPReply {
        var target = endpoint
        for _ in 0...Self.redirectLimit {
            var call = HTTPCall(method, target, headers: headers, body: body)
            call.timeout = timeout
            call.connectTimeout = connectTimeout
            call.tls = tls
            call.proxy = properties.proxy(for: target)
            let reply = try await call.send()
            let redirects = body.isEmpty ? [301, 302, 303, 307, 308] : [307, 308]
            guard redirects.contains(reply.status), let location = reply.header("Location") else {
                return reply
            }
            guard let next = target.resolving(location), next.isEncrypted == target.isEncrypted,
                body.isEmpty || (next.host, next.port) == (target.host, target.port)
            else {
                throw HTTPFailure(
                    .invalidResponse,
                    "the redirect to \(SaslRejection.quoted(location)) changes the protocol or "
                        + "the recipient of credentials: configure the final URL")
            }
            target = next
        }
        throw HTTPFailure(.invalidResponse, "more than \(Self.redirectLimit) redirects")
    }
}

extension JavaSystemProperties {
    /// Returns the proxy that Java uses for a URL (`http.proxyHost`, `https.proxyHost`), or `nil`
    /// for a direct connection.
    package func proxy(for endpoint: HTTPEndpoint) -> HostPort? {
        let prefixes = [endpoint.isEncrypted ? "https.proxy" : "http.proxy", "proxy"]
        guard let prefix = prefixes.first(where: { self[$0 + "Host"]?.isEmpty == false }),
            let host = self[prefix + "Host"], !bypassesProxy(endpoint.host)
        else { return nil }
        let port = self[prefix + "Port"].flatMap { UInt16($0) }.map { Int($0) }
        return HostPort(host: host, port: port ?? (endpoint.isEncrypted ? 443 : 80))
    }

    /// Loopback addresses bypass the proxy unless `http.nonProxyHosts` is set and empty.
    private func bypassesProxy(_ host: String) -> Bool {
        let given = self["http.nonProxyHosts"]
        guard given != "" else { return false }
        let host = (host.contains(":") ? "[\(host)]" : host).lowercased()
        let patterns = ((given ?? "") + "|localhost|127.*|[::1]|0.0.0.0|[::0]").lowercased()
        return patterns.split(separator: "|").contains { pattern in
            switch (pattern.first == "*", pattern.last == "*") {
            case (true, true): pattern.count <= 2 || host.contains(pattern.dropFirst().dropLast())
            case (true, false): host.hasSuffix(pattern.dropFirst())
            case (false, true): host.hasPrefix(pattern.dropLast())
            case (false, false): host == pattern
            }
        }
    }
}
