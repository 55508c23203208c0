import Logging
import MartletConnect
import Testing

@testable import MQTTConnector

@Suite struct MQTTSettingsTests {
    @Test(arguments: ["mqtt.username", "mqtt.password"], [65_535, 65_536])
    func limitsCredentials(key: String, length: Int) throws {
        let settings = try MQTTSettings(config: [
            "mqtt.server.uri": "tcp://localhost", "mqtt.topics": "t",
            key: String(repeating: "x", count: length),
        ])
        #expect(settings.check().map(\.key) == (length > 65_535 ? [key] : []))
        let context = TaskContext(id: TaskID("c", 0), log: Logger(label: "test"))
        #expect(((try? MQTTSource(settings, context)) == nil) == (length > 65_535))
    }

    @Test func aCleanSessionHasAUniqueClientID() {
        let ids = (0..<2).map { _ in MQTTSource.clientID(TaskID("c", 0), isCleanSession: true) }
        #expect(ids[0] != ids[1] && ids.allSatisfy { $0.wholeMatch(of: /[a-z0-9]{23}/) != nil })
        #expect(MQTTSource.clientID(TaskID("c", 1), isCleanSession: false) == "c-1")
    }
}
