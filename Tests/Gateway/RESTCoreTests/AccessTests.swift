import KafkaText
import Testing

@testable import RESTCore

@Suite struct AccessTests {
    @Test func parsesCredentials() throws {
        let login = try BasicCredentials(header: "Basic YWxpY2U6YTpi")
        #expect(login.user == "alice" && login.password.text == "a:b")
        #expect(try login == BasicCredentials(header: "basic YWxpY2U6YTpi"))
        #expect(try login != BasicCredentials(header: "Basic YWxpY2U6YTpj"))
        for header in ["Bearer x", "Basic", "Basic @@", "Basic YWxpY2U="] {
            let error = #expect(throws: RESTError.self) { try BasicCredentials(header: header) }
            #expect(error?.code == 40101)
        }
    }

    private func login(_ text: String) throws -> BasicCredentials {
        try BasicCredentials(header: "Basic \(Base64.encode(Array(text.utf8)))")
    }

    @Test func canonicallyEquivalentCredentialsAreDistinct() throws {
        let texts = ["\u{e9}:\u{e9}", "e\u{301}:\u{e9}", "\u{e9}:e\u{301}"]
        let logins = try texts.map(login)
        #expect(logins[0] != logins[1] && logins[0] != logins[2])
        #expect(Set(logins + logins).count == 3)
    }

    @Test func passwordMayStartWithCombiningMark() throws {
        let login = try login("alice:\u{301}a:b")
        #expect(login.user == "alice" && login.password.text == "\u{301}a:b")
    }

    @Test(arguments: [
        ("POST", "localhost:8082", nil, true),
        ("POST", "localhost:8082", "http://localhost:8082", true),
        ("POST", "localhost:8082", "http://evil.example", false),
        ("POST", "localhost:8082", "null", false),
        ("GET", "localhost:8082", "http://evil.example", true),
        ("DELETE", "127.0.0.1:8082", "https://console.example", true),
        // DNS rebinding: a foreign host name resolves to this machine and is also the page's
        // origin.
        ("POST", "evil.example:8082", "http://evil.example:8082", false),
        ("GET", "evil.example:8082", nil, false), ("GET", "127.evil.example", nil, false),
        ("GET", "[::1]:8082", nil, true), ("GET", "console.example", nil, true),
    ])
    func rejectsCrossOriginChanges(
        _ method: String, _ host: String, _ origin: String?, _ isAllowed: Bool
    ) {
        let rules = OriginRules(allowed: ["https://console.example"], isLocal: true)
        do throws(RESTError) {
            try rules.check(method, host: host, origin: origin)
            #expect(isAllowed)
        } catch {
            #expect(!isAllowed && error.status == 403)
            #expect(error.message.contains("martlet.gateway.allowed.origins"))
        }
    }

    @Test func nonLoopbackGatewayAcceptsAnyHost() throws {
        let rules = OriginRules(allowed: [], isLocal: false)
        try rules.check("POST", host: "kafka.example", origin: "http://kafka.example")
        #expect(!rules.allows("http://kafka.example"))
        #expect(OriginRules(allowed: ["*"], isLocal: true).allows("http://a"))
    }
}
