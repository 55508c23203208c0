import BrokerCore
import KafkaConfig
import KafkaSecurity
import Testing

@testable import MartletServer

@Suite struct RestrictionTests {
    private func start(_ lines: String) throws -> ServerConfiguration {
        let text = """
            process.roles=broker,controller
            node.id=7
            controller.quorum.voters=7@localhost:9093
            listeners=PLAINTEXT://:9092,CONTROLLER://:9093
            controller.listener.names=CONTROLLER
            log.dirs=/d

            """
        return try ServerConfiguration(
            BrokerConfig(file: PropertiesFile.parse(text + lines)), workingDirectory: "/")
    }

    /// A setting that restricts users must never be silently ignored.
    @Test(arguments: [
        "authorizer.class.name", "create.topic.policy.class.name",
        "alter.config.policy.class.name", "client.quota.callback.class",
    ])
    func restrictiveConfigIsEnforcedOrFailsStartup(key: String) throws {
        #expect {
            _ = try start("\(key)=com.example.Guard")
        } throws: {
            "\($0)".hasPrefix("\(key) is set to com.example.Guard")
                && "\($0)".lowercased().contains("remove \(key)")
        }
        _ = try start("\(key)=")
        _ = try start("\(key)= ")
    }

    /// Covers values as users write them: with whitespace, a trailing separator, and certificate
    /// subjects that contain commas.
    @Test func kafkaConfigsEnableACLs() throws {
        let authorizer = "authorizer.class.name=\(Authorizer.Settings.className)\n"
        #expect(try start("").authorization == nil)
        let plain = try #require(try start(authorizer).authorization)
        #expect(plain.superUsers.isEmpty && !plain.allowsWithoutRules)
        let settings = try start(
            authorizer + "super.users= User:admin ; User:CN=node,O=Birds;\n"
                + "allow.everyone.if.no.acl.found=TRUE "
        ).authorization
        #expect(
            settings?.superUsers == [Principal(user: "admin"), Principal(user: "CN=node,O=Birds")])
        #expect(settings?.allowsWithoutRules == true)
        for mistake in ["super.users=admin", "allow.everyone.if.no.acl.found=yes"] {
            #expect(throws: NodeError.self) { try start(authorizer + mistake) }
        }
    }

    @Test func controllerUsesTheConfiguredSessionTimeout() throws {
        for (lines, expected) in [("", Int64(9000)), ("broker.session.timeout.ms=18000", 18_000)] {
            let settings = try start(lines).controllerSettings(clusterID: "c")
            #expect(settings.brokerSessionTimeoutMs == expected)
        }
    }
}
