import BrokerCore
import Foundation
import KafkaConfig
import KafkaSecurity
import KafkaText
import Testing

@testable import MartletServer

/// A node's SASL settings from a JAAS file, as in Kafka's `JaasContext`.
@Suite struct ListenerJAASTests {
    private func options(
        jaas: String, _ lines: String = "", roles: String = "broker,controller"
    ) throws -> SaslOptions {
        let file = FileManager.default.temporaryDirectory.appendingPathComponent("\(UUID()).conf")
        try Data(jaas.utf8).write(to: file)
        defer { try? FileManager.default.removeItem(at: file) }
        let text = """
            process.roles=\(roles)
            node.id=7
            controller.quorum.voters=7@localhost:2
            controller.listener.names=C
            inter.broker.listener.name=IN
            listeners=\(roles == "controller" ? "" : "IN://:1,OUT://:3,")C://:2
            listener.security.protocol.map=IN:SASL_PLAINTEXT,C:SASL_PLAINTEXT,OUT:SASL_PLAINTEXT
            log.dirs=/d
            sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-256
            sasl.mechanism.inter.broker.protocol=SCRAM-SHA-256
            sasl.mechanism.controller.protocol=PLAIN

            """
        let variables = ["KAFKA_OPTS": "-Djava.security.auth.login.config=\(file.path) -Dword=w"]
        return try SaslOptions(
            try BrokerConfig(file: PropertiesFile.parse(text + lines)), isAlone: false,
            properties: JavaSystemProperties(environment: variables))
    }

    @Test func propertyOverridesListenerEntryWhichOverridesKafkaServer() throws {
        let options = try options(
            jaas: """
                KafkaServer {
                    x.ScramLoginModule required username="node" password="${word}";
                    x.PlainLoginModule required username="second" password="2" user_a="1";
                    x.PlainLoginModule required user_a="2" user_b="3";
                };
                out.KafkaServer { x.PlainLoginModule required user_c="4"; };
                Client { org.apache.zookeeper.server.auth.DigestLoginModule required; };
                """,
            "listener.name.c.plain.sasl.jaas.config=x.PlainLoginModule required "
                + "username=c password=p user_d=\"5\" /* user_e=\"6\" */;")
        #expect(options.listeners["IN"]?.passwords == ["a": "1", "b": "3"])
        #expect(options.listeners["OUT"]?.passwords == ["c": "4"])
        #expect(options.listeners["C"]?.passwords == ["d": "5"])
        guard case .scram(.sha256, "node", "w")? = options.broker,
            case .plain("c", "p")? = options.controller
        else {
            Issue.record("wrong credentials for other nodes")
            return
        }
    }

    @Test func dedicatedControllerNeedsNoCredentialsForBrokers() throws {
        let jaas = "c.KafkaServer { x.PlainLoginModule required username=c password=p; };"
        let options = try options(jaas: jaas, roles: "controller")
        #expect(options.broker == nil && options.controller != nil)
    }

    @Test(arguments: [
        ("KafkaServer {\n x.PlainLoginModule required user_a=sesame }", "line 2"),
        ("other { x.PlainLoginModule required user_a=sesame; };", "defines no users"),
        ("KafkaServer { x.PlainLoginModule required user_a=sesame; };", "username and password"),
        ("KafkaServer { x.PlainLoginModule required; x.Ldap required a=sesame; };", "x.Ldap"),
    ])
    func errorsNameTheFileButNoPassword(jaas: String, words: String) throws {
        let error = try #require(throws: NodeError.self) { try options(jaas: jaas) }.description
        #expect(error.contains(words) && error.contains(".conf") && !error.contains("sesame"))
    }
}
