import ConnectWorkerCore
import KafkaConfig
import KafkaSecurity
import KafkaText
import Testing

private struct Files: ConfigFiles {
    let texts: [String: String]

    func text(of path: String) throws(ConfigError) -> String {
        guard let text = texts[path] else { throw .conflict("\(path) cannot be read") }
        return text
    }
    func realPath(_ path: String) -> String? { path }
    func isFile(_ path: String) -> Bool { texts[path] != nil }
}

private let module =
    "org.apache.kafka.connect.rest.basic.auth.extension.PropertyFileLoginModule required"

@Suite struct RESTSecurityTests {
    private func authenticator(
        _ entry: String, options: String = "-Djava.security.auth.login.config=/jaas"
    ) throws(ConfigError) -> BasicAuthenticator {
        let texts = [
            "/jaas": entry, "/users": "alice=old\nalice=a:b\ncaf\u{E9}=caf\u{E9}\nx\\:y=z",
            "/more": "bob: b", "/empty": "# no users",
        ]
        return try BasicAuthenticator(
            environment: ["KAFKA_OPTS": options], files: Files(texts: texts))
    }

    private func settings(_ more: [String: String]) throws(ConfigError) -> WorkerSettings {
        var properties = ["bootstrap.servers": "b:1", "group.id": "g"]
        for kind in ["key", "value"] { properties["\(kind).converter"] = "JsonConverter" }
        for kind in ["config", "offset", "status"] { properties["\(kind).storage.topic"] = kind }
        return try WorkerSettings(properties.merging(more) { $1 }, .distributed)
    }

    @Test func acceptsOnlyExactCredentials() throws {
        let users = try authenticator(
            #"KafkaConnect { \#(module) file="/users"; \#(module) file="/more"; };"#)
        func accepts(_ credentials: String) -> Bool {
            users.accepts("Basic " + Base64.encode(Array(credentials.utf8)))
        }
        for valid in ["alice:a:b", "bob:b", "caf\u{E9}:caf\u{E9}"] { #expect(accepts(valid)) }
        for invalid in [
            "alice:old", "alice:a", "alice:", "alice", "Alice:a:b", ":", "", "x:y:z", "bob:a:b",
            "cafe\u{301}:caf\u{E9}", "caf\u{E9}:cafe\u{301}",
        ] { #expect(!accepts(invalid), "\(invalid)") }
        #expect(users.accepts("bAsIc Ym9iOmI"), "Java needs no padding")
        for header in [nil, "", "Basic", "Basic !", "Bearer Ym9iOmI="] {
            #expect(!users.accepts(header))
        }
    }

    @Test(arguments: [
        (#"KafkaConnect { com.example.Ldap required; };"#, "com.example.Ldap"),
        (#"KafkaServer { \#(module) file="/users"; };"#, "no KafkaConnect entry"),
        (#"KafkaConnect { \#(module); };"#, "option file"),
        (#"KafkaConnect { \#(module) file="/gone"; };"#, "/gone cannot be read"),
        (#"KafkaConnect { \#(module) file="/empty"; };"#, "no users"),
        (#"KafkaConnect { \#(module) file="/users" };"#, "line 1"),
    ])
    func rejectsAnUnusableJAASFile(text: String, message: String) {
        let error = #expect(throws: ConfigError.self) { try authenticator(text) }
        #expect(error?.description.contains(message) == true)
    }

    @Test func requiresJAASFile() {
        let error = #expect(throws: ConfigError.self) { try authenticator("", options: "-Xmx1g") }
        #expect(error?.description.contains("KAFKA_OPTS") == true)
    }

    @Test(arguments: [
        ("rest.extension.classes", "BasicAuthSecurityRestExtension,com.example.Rbac"),
        ("connect.protocol", "compatible"),
        ("connector.client.config.override.policy", "com.example.Policy"),
        ("inter.worker.signature.algorithm", "HmacSHA512"),
        ("inter.worker.key.generation.algorithm", "HmacSHA512"),
        ("inter.worker.verification.algorithms", "HmacSHA512"),
        ("response.http.headers.config", "setDate Expires: 5"),
    ])
    func rejectsUnsupportedSecuritySettings(key: String, value: String) {
        let basic = ["rest.extension.classes": "BasicAuthSecurityRestExtension"]
        let error = #expect(throws: ConfigError.self) {
            try settings(basic.merging([key: value]) { $1 })
        }
        #expect(error?.description.contains(key) == true)
    }

    @Test func parsesSecuritySettings() throws {
        let given = try settings([
            "admin.listeners": "", "inter.worker.key.size": "512",
            "response.http.headers.config": #""add Cache-Control: a, b", set X-A:1"#,
        ])
        #expect(try given.adminListeners() == [] && given.keyLength == 64 && given.unused.isEmpty)
        #expect(given.responseHeaders.map(\.value) == ["a, b", "1"])
        #expect(try settings([:]).adminListeners() == nil)
    }

    @Test(arguments: [
        ("All", 0), ("None", 3), ("Principal", 2), ("Allowlist", 1),
        ("org.apache.kafka.connect.connector.policy.NoneConnectorClientConfigOverridePolicy", 3),
    ])
    func overridePolicyLimitsConnectors(name: String, violations: Int) throws {
        let policy = try settings([
            "connector.client.config.override.policy": name,
            "connector.client.config.override.allowlist": "acks, group.id",
        ]).overridePolicy
        let config = [
            "topics": "t", "producer.override.acks": "1", "consumer.override.group.id": "g",
            "admin.override.sasl.jaas.config": "secret",
        ]
        #expect(policy.violations(in: config).count == violations)
    }
}
