import Foundation
import KafkaProtocol
import KafkaWire
import MartletClient
import Synchronization
import Testing
import ToolTestSupport

@testable import AdminTools

/// Tests `--command-config`.
@Suite struct CommandConfigTests {
    @Test func authenticatesWithCommandConfig() throws {
        let proofs = Mutex<[String]>([])
        let broker = try FakeBroker.cluster([("t", 1)]) { request in
            switch request.key {
            case .saslHandshake:
                return try request.respond(SaslHandshakeResponse(mechanisms: ["PLAIN"]))
            case .saslAuthenticate:
                let asked = try request.decoded(SaslAuthenticateRequest.self)
                proofs.withLock { $0.append(String(decoding: asked.authBytes, as: UTF8.self)) }
                return try request.respond(SaslAuthenticateResponse())
            default: return nil
            }
        }
        defer { broker.stop() }
        let directory = try TemporaryDirectory()
        let settings = """
            security.protocol=SASL_PLAINTEXT
            sasl.mechanism=PLAIN
            sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required \
            username="alice" password="sesame";

            """
        let file = try directory.write("client.properties", Array(settings.utf8))
        let listed = tools.capture(
            "topics", "--list", "--bootstrap-server", broker.address, "--command-config", file)
        #expect(listed == (0, "t\n", ""))
        #expect(Set(proofs.withLock { $0 }) == ["\0alice\0sesame"])
    }

    @Test func rejectsInvalidClientConfigs() throws {
        let directory = try TemporaryDirectory()
        for wrong in ["security.protocol=SASL_SSL", "request.timeout.ms=soon"] {
            let file = try directory.write("client.properties", Array(wrong.utf8))
            let refused = tools.capture(
                "topics", "--list", "--bootstrap-server", "127.0.0.1:1", "--command-config", file)
            #expect(refused.code == 1 && !refused.errors.contains("127.0.0.1:1"))
        }
    }
}
