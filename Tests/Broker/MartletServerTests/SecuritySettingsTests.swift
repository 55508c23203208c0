import BrokerCore
import KafkaConfig
import KafkaSecurity
import KafkaText
import Testing

@testable import MartletServer

/// The TLS and SASL settings that result from a file and from dynamic configs.
@Suite struct SecuritySettingsTests {
    private static let kafka = "org.apache.kafka.common.security."
    private static let listeners = "P://:1,C://:2,S://:3,T://:4"

    private func file(_ lines: String) throws -> BrokerConfig {
        let text = """
            process.roles=broker,controller
            node.id=7
            controller.quorum.voters=7@localhost:2
            controller.listener.names=C
            inter.broker.listener.name=P
            listeners=\(Self.listeners)
            listener.security.protocol.map=P:PLAINTEXT,C:PLAINTEXT,S:SASL_SSL,T:SSL,U:SSL
            log.dirs=/d
            ssl.truststore.location=/file.pem
            sasl.enabled.mechanisms=OAUTHBEARER,PLAIN
            sasl.oauthbearer.jwks.endpoint.url=file:///keys
            sasl.oauthbearer.expected.audience=kafka
            sasl.oauthbearer.expected.issuer=provider
            listener.name.s.plain.sasl.jaas.config=a.PlainLoginModule required user_old="x";

            """
        return try BrokerConfig(
            file: PropertiesFile.parse(text + lines))
    }

    private func settings(
        _ lines: String = "", own: ConfigSet = [:], defaults: ConfigSet = [:]
    ) throws -> SecuritySettings {
        let file = try file(lines)
        let dynamic = DynamicSecurityConfigs(own: own, defaults: defaults, file: file.staticConfigs)
        return try SecuritySettings(file, overriddenBy: dynamic, isAlone: true)
    }

    private func failure(_ lines: String = "", own: ConfigSet = [:]) -> String {
        do {
            _ = try settings(lines, own: own)
            return "accepted"
        } catch { return "\(error)" }
    }

    @Test func mechanismPrefixOverridesListenerPrefix() throws {
        let lines = """
            listener.name.s.sasl.oauthbearer.expected.audience=listener
            listener.name.s.oauthbearer.sasl.oauthbearer.expected.audience=payments, orders
            listener.name.s.sasl.oauthbearer.sub.claim.name=email
            listener.name.s.oauthbearer.sasl.oauthbearer.clock.skew.seconds=1
            listener.name.s.oauthbearer.sasl.oauthbearer.jwks.endpoint.refresh.ms=5000
            listener.name.s.oauthbearer.sasl.oauthbearer.expected.issuer=
            listener.name.s.oauthbearer.sasl.oauthbearer.allow.unverified.issuer=true
            listener.name.s.oauthbearer.connections.max.reauth.ms=10
            listener.name.s.connections.max.reauth.ms=20
            listener.name.s.sasl.server.max.receive.size=1000
            """
        let logins = try settings(lines).logins
        let rules = try #require(logins.tokens["S"])
        #expect(rules.audiences == ["payments", "orders"] && rules.issuer == nil)
        #expect(rules.userClaim == "email" && rules.clockSkewSeconds == 1)
        #expect(rules.schedule.refresh == .seconds(5))
        #expect(logins.listeners["S"]?.sessionMs == [.oauthBearer: 10, .plain: 20])
        #expect(logins.frameBytes == ["S": 1000])
        #expect(try file(lines).warnings.isEmpty)
    }

    @Test(arguments: [
        (Int64(99), Int64(100)), (100, 100), (31_536_000_000, 31_536_000_000),
        (.max, 31_536_000_000),
    ])
    func limitsKeyRefreshInterval(given: Int64, used: Int64) throws {
        let logins = try settings("sasl.oauthbearer.jwks.endpoint.refresh.ms=\(given)").logins
        #expect(logins.tokens["S"]?.schedule.refresh == .milliseconds(used))
    }

    @Test(arguments: [
        "principal.builder.class", "listener.name.p.principal.builder.class",
        "ssl.engine.factory.class", "listener.name.t.ssl.engine.factory.class",
        "security.providers", "ssl.provider", "ssl.trustmanager.algorithm",
        "ssl.keymanager.algorithm", "sasl.login.class", "listener.name.s.plain.sasl.login.class",
        "listener.name.s.plain.sasl.server.callback.handler.class",
        "sasl.oauthbearer.jwt.validator.class",
        "listener.name.s.oauthbearer.sasl.oauthbearer.jwt.validator.class",
    ])
    func rejectsCustomClasses(key: String) {
        #expect(failure("\(key)=com.example.Guard").hasPrefix("\(key) is set to com.example.Guard"))
        #expect(failure("\(key)=") == "accepted")
    }

    @Test(arguments: [
        ("principal.builder.class", "authenticator.DefaultKafkaPrincipalBuilder"),
        ("ssl.engine.factory.class", "ssl.DefaultSslEngineFactory"),
        ("sasl.oauthbearer.jwt.validator.class", "oauthbearer.BrokerJwtValidator"),
        (
            "listener.name.s.plain.sasl.server.callback.handler.class",
            "plain.internals.PlainServerCallbackHandler"
        ),
    ])
    func acceptsKafkasClasses(key: String, name: String) {
        #expect(failure("\(key)=\(Self.kafka)\(name)") == "accepted")
    }

    @Test func mappingRulesApplyPerListenerAndNotWithSASL() throws {
        let tls = try settings(
            "ssl.principal.mapping.rules=RULE:^none$/x/\n"
                + "listener.name.t.ssl.principal.mapping.rules=RULE:^CN=(?<n>.*)$/${n}/"
        ).tls
        #expect(tls.map(\.listener) == ["S", "T"])
        #expect(tls.map { $0.principalRules.name(of: "CN=a") } == ["CN=a", "a"])
    }

    @Test func dynamicStoreOverridesFileForItsListener() throws {
        let key = "listener.name.t.ssl.truststore.location"
        #expect(try settings(own: [key: "/new"]).tls.map(\.files) == [["/file.pem"], ["/new"]])
        let inline = try settings("ssl.truststore.certificates=PEM", own: [key: "/new"])
        #expect(inline.tls.map(\.files) == [[], ["/new"]])
        #expect(
            failure("listener.name.t.ssl.truststore.certificates=PEM", own: [key: "/new"])
                .contains("are both set"))
    }

    /// Apache Kafka ignores the first two as well.
    @Test func skipsDefaultLevelUnprefixedAndIgnoredStores() throws {
        let key = "listener.name.t.ssl.truststore.location"
        for settings in [
            try settings(defaults: [key: "/new"]),
            try settings(own: ["ssl.truststore.location": "/new"]),
            try settings("martlet.dynamic.configs.ignored=\(key)", own: [key: "/new"]),
        ] {
            #expect(settings.tls.map(\.files) == [["/file.pem"], ["/file.pem"]])
        }
    }

    @Test func dynamicSASLConfigsOverrideFile() throws {
        let jaas = "a.PlainLoginModule required user_\u{E9}=\"1\" user_e\u{301}=\"2\";"
        let logins = try settings(own: [
            "sasl.enabled.mechanisms": "PLAIN", "listener.name.s.plain.sasl.jaas.config": jaas,
        ]).logins
        let rules = try #require(logins.listeners["S"])
        #expect(rules.mechanisms == [.plain] && logins.tokens.isEmpty)
        #expect(rules.passwords["old"] == nil)
        #expect(rules.passwords["\u{E9}"] == "1" && rules.passwords["e\u{301}"] == "2")
    }

    @Test func rejectsDynamicConfigsThatCannotBeApplied() {
        #expect(
            failure(own: ["principal.builder.class": "a.B"]).hasPrefix("principal.builder.class"))
        #expect(failure(own: ["listeners": "P://:1,C://:2,S://:3"]).contains("the listener T"))
        let map = "P:SSL,C:PLAINTEXT,S:SASL_SSL,T:SSL"
        #expect(failure(own: ["listener.security.protocol.map": map]).contains("the listener P"))
        #expect(failure(own: ["listeners": Self.listeners + ",U://${a:b}:5"]).contains("variable"))
    }

    @Test func readsSettingsOfAnAddedListener() throws {
        let settings = try settings(own: ["listeners": Self.listeners + ",U://:5"])
        #expect(settings.addedListeners.map(\.name) == ["U"])
        #expect(settings.tls.map(\.listener) == ["S", "T", "U"])
        #expect(settings.source.listeners.count == 4, "add-ons use only the file's listeners")
    }
}
