import KafkaSecurity
import KafkaText
import MartletHTTPClient
import Synchronization
import Testing

@testable import KafkaCredentials

@Suite(.timeLimit(.minutes(5))) struct TokenCacheTests {
    /// Returns a cache whose provider returns the lifetimes in turn and fails for `nil`; the last
    /// repeats. Each token is the number of its request.
    private func cache(factor: String, lifetimes: Int64?...) throws -> TokenCache {
        let values = SaslValues { $0.hasSuffix("factor") ? factor : "0" }
        let requests = Counter()
        return TokenCache(try TokenRefreshPolicy(values), reportFailure: { _ in }) {
            let index = requests.value.add(1, ordering: .relaxed).oldValue
            guard let lifetime = lifetimes[min(index, lifetimes.count - 1)] else {
                return .failure(.unusableCredentials("unavailable"))
            }
            return .success(RetrievedToken(token: Secret("\(index)"), lifetimeMs: lifetime))
        }
    }

    private final class Counter: Sendable { let value = Atomic(0) }
    private static let day: Int64 = 86_400_000

    @Test func connectionsShareOneToken() async throws {
        let cache = try cache(factor: "0.8", lifetimes: Self.day)
        await withTaskGroup { group in
            for _ in 0..<20 { group.addTask { await cache.token() } }
            for await token in group { #expect(token == .success("0")) }
        }
    }

    @Test func neverReusesAnExpiredToken() async throws {
        let cache = try cache(factor: "0.8", lifetimes: 0, 0, nil)
        #expect(await cache.token() == .success("0"))
        #expect(await cache.token() == .success("1"))
        #expect(await cache.token() == .failure(.unusableCredentials("unavailable")))
    }

    @Test func keepsValidTokenDuringOutage() async throws {
        let cache = try cache(factor: "0", lifetimes: Self.day, nil)
        for _ in 0..<3 { #expect(await cache.token() == .success("0")) }
    }

    /// With Kafka's defaults: 80% to 85% of the lifetime, but 5 minutes before the expiry.
    @Test(arguments: [(10, 0, 8), (100, 1, 85), (3600, 0, 2880), (600, 0, 300), (360, 0, 60)])
    func refreshTime(lifetime: Int, random: Int, expected: Int) throws {
        let delay = try TokenRefreshPolicy(SaslValues { _ in nil })
            .delayMs(lifetimeMs: Int64(lifetime) * 1000, random: Double(random))
        #expect(delay == Int64(expected) * 1000)
    }
}

@Suite struct ProviderAddressTests {
    @Test(
        arguments: [
            ("-Dhttps.proxyHost=p -Dhttps.proxyPort=3128", "https://a.example/", "p:3128"),
            ("-Dhttps.proxyHost=p", "https://a.example/", "p:443"),
            ("-Dhttps.proxyHost=p", "http://a.example/", nil),
            ("-Dhttp.proxyHost=p", "http://a.example/", "p:80"),
            ("-Dhttp.proxyHost=p", "https://a.example/", nil),
            ("-Dhttp.proxyHost=p -Dhttp.nonProxyHosts=b|*.EXAMPLE", "http://a.example/", nil),
            ("-Dhttp.proxyHost=p -Dhttp.nonProxyHosts=b", "http://127.0.0.1/", nil),
            ("-Dhttp.proxyHost=p", "http://[::1]/", nil),
            ("-Dhttp.proxyHost=p -Dhttp.nonProxyHosts=", "http://localhost/", "p:80"),
        ] as [(String, String, String?)])
    func selectsJavasProxy(options: String, url: String, expected: String?) throws {
        let properties = JavaSystemProperties(environment: ["KAFKA_OPTS": options])
        #expect(properties.proxy(for: try #require(HTTPEndpoint(url)))?.description == expected)
    }

    @Test(
        arguments: [
            ("/k", "https://a:1/k"), ("k#f", "https://a:1/x/k"), ("?q", "https://a:1/x/y?q"),
            ("//b/k", "https://b:443/k"), ("http://b/k", "http://b:80/k"), ("file:///k", nil),
        ] as [(String, String?)])
    func resolvesRedirects(location: String, expected: String?) throws {
        let base = try #require(HTTPEndpoint("https://a:1/x/y?z=/"))
        #expect(base.resolving(location)?.description == expected)
    }
}

@Suite struct JSONWebTokenLimitTests {
    private func token(_ claims: String, signature: String = "") -> JSONWebToken? {
        JSONWebToken("e30.\(Base64.encode(Array(claims.utf8), as: .urlSafeUnpadded)).\(signature)")
    }

    @Test(arguments: [JSONWebToken.depthLimit, JSONWebToken.depthLimit + 1])
    func limitsDepth(depth: Int) {
        let claims = String(repeating: #"{"a":"#, count: depth) + "1"
        let isParsed = token(claims + String(repeating: "}", count: depth)) != nil
        #expect(isParsed == (depth <= JSONWebToken.depthLimit))
    }

    @Test(arguments: [0, 4])
    func limitsSize(excess: Int) {
        let signature = String(repeating: "A", count: JSONWebToken.sizeLimit - 8 + excess)
        #expect((token("{}", signature: signature) != nil) == (excess == 0))
    }
}
