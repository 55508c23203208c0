import KafkaProtocol
import Testing

@testable import BrokerCore

/// Tests which connection limits the configs give a listener.
@Suite struct ConnectionLimitsTests {
    @Test func readsLimitsFromConfigs() throws {
        let node = try TestNode {
            $0.staticConfigs["max.connections"] = "10"
            $0.staticConfigs["max.connection.creation.rate"] = "5"
            $0.staticConfigs["listener.name.plaintext.max.connections"] = "3"
            $0.staticConfigs["max.connections.per.ip"] = "4"
            $0.staticConfigs["max.connections.per.ip.overrides"] = "10.0.0.9: 1, fe80::1:2"
        }
        let quota = AlterClientQuotasRequest(entries: [
            .init(
                entity: [.init(entityType: "ip", entityName: "10.0.0.8")],
                ops: [.init(key: "connection_creation_rate", value: 7)])
        ])
        #expect(try node.connect().call(quota).entries.map(\.errorCode) == [0])
        let controller = node.controller.controller
        let limits = ConnectionLimits(
            controller, listener: "PLAINTEXT", brokerListeners: ["PLAINTEXT"])
        #expect(limits.total == 10 && limits.rate == 5)
        #expect(limits.listenerTotal == 3 && limits.listenerRate == 5)
        #expect(limits.perAddress == 4 && limits.overrides == ["10.0.0.9": 1, "fe80::1": 2])
        #expect(limits.addressRate("10.0.0.8") == 7 && limits.addressRate("10.0.0.9") == .max)
    }

    @Test func protectsInterBrokerAndControllerListeners() throws {
        let controller = try TestNode().controller.controller
        func isProtected(_ listener: String, _ brokers: [String]) -> Bool {
            ConnectionLimits(controller, listener: listener, brokerListeners: brokers).isProtected
        }
        #expect(isProtected("CONTROLLER", ["PLAINTEXT"]))
        #expect(!isProtected("PLAINTEXT", ["PLAINTEXT"]), "clients use this listener too")
        #expect(isProtected("PLAINTEXT", ["PLAINTEXT", "CLIENTS"]))
        #expect(!isProtected("CLIENTS", ["PLAINTEXT", "CLIENTS"]))
    }
}
