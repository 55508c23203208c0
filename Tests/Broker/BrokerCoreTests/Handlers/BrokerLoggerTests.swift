import BrokerMetrics
import KafkaProtocol
import KafkaWire
import Testing

@testable import BrokerCore

/// Tests changing log levels at run time, as Kafka's tools do with `configs --entity-type
/// broker-loggers`.
@Suite struct BrokerLoggerTests {
    private func change(
        _ node: TestNode, _ name: String, to value: String?, operation: Int8 = 0,
        node id: String = "1", validateOnly: Bool = false
    ) throws -> (error: KafkaError?, message: String?) {
        let response = try node.connect().call(
            IncrementalAlterConfigsRequest(
                resources: [
                    .init(
                        resourceType: 8, resourceName: id,
                        configs: [.init(name: name, configOperation: operation, value: value)])
                ], validateOnly: validateOnly))
        let result = try #require(response.responses.first)
        return (KafkaError(rawValue: result.errorCode), result.errorMessage)
    }

    private func levels(_ node: TestNode) throws -> [String: String?] {
        let response = try node.connect().call(
            DescribeConfigsRequest(resources: [
                .init(resourceType: 8, resourceName: "1", configurationKeys: nil)
            ]))
        let result = try #require(response.results.first)
        #expect(result.errorCode == 0 && result.configs.allSatisfy { $0.configSource == 6 })
        return Dictionary(uniqueKeysWithValues: result.configs.map { ($0.name, $0.value) })
    }

    @Test func altersAndDescribesLevels() throws {
        let node = try TestNode()
        #expect(try levels(node).count == EventComponent.allCases.count)
        #expect(try levels(node)["martlet.storage"] == "INFO")
        #expect(try change(node, "martlet.storage", to: "debug").error == KafkaError.none)
        #expect(node.view.logLevels.value[.storage] == .debug)
        #expect(try change(node, "root", to: "ERROR").error == KafkaError.none)
        #expect(try levels(node)["martlet.storage"] == "DEBUG")
        #expect(try levels(node)["martlet.quorum"] == "ERROR")
        #expect(try change(node, "martlet.storage", to: nil, operation: 1).error == KafkaError.none)
        #expect(try levels(node)["martlet.storage"] == "ERROR")
    }

    @Test func rejectsInvalidChanges() throws {
        let node = try TestNode()
        let unknown = try change(node, "kafka.server", to: "DEBUG")
        #expect(unknown.error == .invalidConfig)
        #expect(unknown.message?.contains("martlet.storage") == true)
        let level = try change(node, "root", to: "LOUD")
        #expect(level.error == .invalidConfig && level.message?.contains("LOUD") == true)
        #expect(try change(node, "root", to: "WARN", operation: 2).error == .invalidRequest)
        #expect(try change(node, "root", to: nil, operation: 1).error == .invalidRequest)
        #expect(try change(node, "root", to: "WARN", node: "2").error == .invalidRequest)
        #expect(try change(node, "root", to: "WARN", validateOnly: true).error == KafkaError.none)
        #expect(node.view.logLevels.value == EventLevels())
    }
}
