import KafkaSecurity
import Testing

@testable import ClientCore

@Suite struct SecurityPropertiesTests {
    private func settings(
        _ properties: [String: String], sasl: SaslSettings? = nil
    ) throws -> NetworkSettings {
        var settings = NetworkSettings(bootstrap: [])
        settings.sasl = sasl
        try settings.apply(properties)
        return settings
    }

    private func refusal(_ properties: [String: String]) -> (key: String, text: String)? {
        do { _ = try settings(properties) } catch let error as ClientError {
            guard case .invalidSetting(let key, let value, let reason) = error else { return nil }
            return (key, "\(value) \(reason)")
        } catch {}
        return nil
    }

    @Test func securityProtocolEnablesTLSAndSASL() throws {
        let plain = try settings(["security.protocol": "plaintext"])
        #expect(plain.tls == nil && plain.sasl == nil)
        let ssl = try settings(["security.protocol": "SSL"])
        #expect(ssl.tls?.trusted == nil && ssl.tls?.verifiesHostName == true && ssl.sasl == nil)
        #expect(refusal(["security.protocol": "TLS"])?.key == "security.protocol")
    }

    @Test func readsVersionsAndSuites() throws {
        let tls = try #require(
            settings([
                "security.protocol": "SSL", "ssl.enabled.protocols": "TLSv1.2, TLSv1.1",
                "ssl.cipher.suites": "A, B", "ssl.protocol": "TLSv1.2",
            ]).tls)
        #expect(tls.allowsTLS12 && !tls.allowsTLS13)
        #expect(tls.cipherSuites == ["A", "B"] && tls.contextProtocol == "TLSv1.2")
        let key = "ssl.engine.factory.class"
        #expect(refusal(["security.protocol": "SSL", key: "com.example.Engines"])?.key == key)
    }

    @Test func acceptsEveryStoreType() throws {
        let tls = try #require(
            settings([
                "security.protocol": "SSL", "ssl.truststore.type": "PEM",
                "ssl.truststore.location": "/ca.pem", "ssl.keystore.type": "pem",
                "ssl.keystore.certificate.chain": "chain", "ssl.keystore.key": "key",
                "ssl.key.password": "sesame", "ssl.endpoint.identification.algorithm": "",
                "ssl.enabled.protocols": "TLSv1.3",
            ]).tls)
        guard case .file("/ca.pem")? = tls.trusted, case .text("chain")? = tls.certificateChain,
            case .text("key")? = tls.privateKey
        else { return #expect(Bool(false), "\(tls)") }
        #expect(tls.keyPassword == "sesame" && !tls.verifiesHostName && !tls.allowsTLS12)
        let one = try settings([
            "security.protocol": "SSL", "ssl.keystore.type": "PEM",
            "ssl.keystore.location": "/both.pem",
        ])
        guard case .file("/both.pem")? = one.tls?.privateKey else {
            return #expect(Bool(false), "\(one)")
        }
        let java = try settings([
            "security.protocol": "SSL", "ssl.truststore.location": "/a.jks",
            "ssl.truststore.password": "open", "ssl.keystore.password": "sesame",
        ])
        guard case .file("/a.jks")? = java.tls?.trusted else {
            return #expect(Bool(false), "\(java)")
        }
        #expect(java.tls?.trustedPassword == "open" && java.tls?.keyStorePassword == "sesame")
        #expect(
            refusal([
                "security.protocol": "SSL", "ssl.endpoint.identification.algorithm": "ldap",
            ]) != nil)
        #expect(refusal(["security.protocol": "SSL", "ssl.enabled.protocols": "TLSv1"]) != nil)
    }

    @Test(arguments: [
        ("PLAIN", "plain.PlainLoginModule"), ("SCRAM-SHA-256", "scram.ScramLoginModule"),
        ("SCRAM-SHA-512", "scram.ScramLoginModule"),
    ])
    func readsCredentialsFromJAASConfig(mechanism: String, module: String) throws {
        let sasl = try settings([
            "security.protocol": "SASL_PLAINTEXT", "sasl.mechanism": mechanism,
            "sasl.jaas.config":
                "org.apache.kafka.common.security.\(module) required\n username=\"al\\\"ice\""
                + " password='se;s=ame';",
        ]).sasl
        #expect(sasl?.mechanism.rawValue == mechanism)
        switch sasl {
        case .plain(let name, let password), .scram(_, let name, let password):
            #expect(name == "al\"ice" && password == "se;s=ame")
        default: #expect(Bool(false), "\(String(describing: sasl))")
        }
    }

    @Test(arguments: [
        "", "x.PlainLoginModule", "x.PlainLoginModule required", "x.PlainLoginModule maybe a=b;",
        "x.PlainLoginModule required username=\"a\" password=\"b\"",
        "x.PlainLoginModule required username=\"a\" password=\"b;",
        "x.LdapLoginModule required username=a password=b;",
        "x.PlainLoginModule required username=\"a\";", "x.PlainLoginModule required a==;",
        "x.PlainLoginModule required username=a password=b; more", "x.ScramLoginModule required;",
    ])
    func malformedJAASErrorOmitsPassword(text: String) {
        let refused = refusal([
            "security.protocol": "SASL_PLAINTEXT", "sasl.mechanism": "PLAIN",
            "sasl.jaas.config": text,
        ])
        #expect(refused?.key == "sasl.jaas.config" && refused?.text.contains("(hidden)") == true)
    }

    private func credentials(_ properties: [String: String]) throws -> CredentialSettings? {
        let all = properties.merging(["security.protocol": "SASL_PLAINTEXT"]) { $1 }
        guard case .configured(let configuration)? = try settings(all).sasl,
            case .settings(let settings) = configuration.origin
        else { return nil }
        return settings
    }

    @Test func kerberosIsTheDefault() throws {
        let jaas = """
            x.Krb5LoginModule required useTicketCache=true useKeyTab=true keyTab="FILE:/k"
                principal="a@R" serviceName=kafka;
            """
        guard case .kerberos(let kerberos)? = try credentials(["sasl.jaas.config": jaas]) else {
            Issue.record("no Kerberos settings")
            return
        }
        #expect(kerberos.sources == [.ticketCache(nil), .keytab("/k")])
        #expect(kerberos.principal == "a@R" && kerberos.serviceName == "kafka")
    }

    @Test func createsKerberosAndTokenSettingsInCode() throws {
        let all: [SaslSettings] = [
            .kerberos(principal: "a@R", keytab: "/k"), .kerberos(serviceName: "other"),
            .delegationToken(.sha256, id: "id", hmac: [0xFF]),
        ]
        #expect(all.map(\.mechanism) == [.gssapi, .gssapi, .scramSHA256])
        let origins = all.compactMap { sasl -> SaslConfiguration.Origin? in
            if case .configured(let configuration) = sasl { configuration.origin } else { nil }
        }
        guard case .settings(.kerberos(let keytab)) = origins[0],
            case .settings(.kerberos(let cache)) = origins[1],
            case .settings(.delegationToken(.sha256, "id", "/w==")) = origins[2]
        else {
            Issue.record("wrong settings: \(origins)")
            return
        }
        #expect(keytab == .init(serviceName: "kafka", principal: "a@R", sources: [.keytab("/k")]))
        #expect(cache == .init(serviceName: "other", principal: nil, sources: [.ticketCache(nil)]))
    }

    @Test func readsDelegationToken() throws {
        let jaas = "x.ScramLoginModule required username=id password=hmac tokenauth=TRUE;"
        let found = try credentials(["sasl.mechanism": "SCRAM-SHA-512", "sasl.jaas.config": jaas])
        guard case .delegationToken(.sha512, "id", "hmac")? = found else {
            Issue.record("no delegation token")
            return
        }
    }

    @Test(arguments: [
        ("GSSAPI", "sasl.kerberos.service.name", "other"), ("GSSAPI", "sasl.login.class", "a.B"),
        ("GSSAPI", "sasl.client.callback.handler.class", "a.B"),
        ("OAUTHBEARER", "sasl.login.callback.handler.class", "a.B"),
        ("OAUTHBEARER", "sasl.oauthbearer.jwt.retriever.class", "a.B"),
        ("OAUTHBEARER", "sasl.oauthbearer.jwt.validator.class", "a.B"),
        ("OAUTHBEARER", "sasl.oauthbearer.token.endpoint.url", ""),
        ("OAUTHBEARER", "sasl.oauthbearer.header.urlencode", "yes"),
        ("OAUTHBEARER", "sasl.login.refresh.window.factor", "2"),
        ("OAUTHBEARER", "sasl.login.read.timeout.ms", "-1"),
    ])
    func rejectsInvalidKeyByName(mechanism: String, key: String, value: String) {
        var properties = [
            "security.protocol": "SASL_PLAINTEXT", "sasl.mechanism": mechanism,
            "sasl.oauthbearer.token.endpoint.url": "https://provider.example/token",
            "sasl.jaas.config": mechanism == "GSSAPI"
                ? "x.Krb5LoginModule required useTicketCache=true serviceName=kafka;"
                : "x.OAuthBearerLoginModule required clientId=a clientSecret=b;",
        ]
        #expect(refusal(properties) == nil)
        properties[key] = value
        #expect(refusal(properties)?.key == key)
    }

    @Test func rejectsUnsupportedMechanisms() throws {
        let refused = refusal(["security.protocol": "SASL_SSL", "sasl.mechanism": "DIGEST-MD5"])
        #expect(refused?.key == "sasl.mechanism")
        #expect(refused?.text.contains("SCRAM-SHA-512") == true)
        let oauth = ["security.protocol": "SASL_PLAINTEXT", "sasl.mechanism": "OAUTHBEARER"]
        let source = SaslSettings.oauthBearer(OAuthTokenSource { $0(.success(OAuthToken("t"))) })
        #expect(try settings(oauth, sasl: source).sasl?.mechanism == .oauthBearer)
    }

    @Test func keepsSettingsFromCodeWithoutJAASConfig() throws {
        let known = SaslSettings.scram(.sha512, username: "a", password: "b")
        let same = try settings(["security.protocol": "SASL_PLAINTEXT"], sasl: known)
        #expect(same.sasl?.mechanism == .scramSHA512)
        #expect(throws: ClientError.self) {
            try settings(
                ["security.protocol": "SASL_PLAINTEXT", "sasl.mechanism": "PLAIN"], sasl: known)
        }
    }
}
