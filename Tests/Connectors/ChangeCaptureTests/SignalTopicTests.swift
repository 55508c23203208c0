import ConnectCore
import Logging
import MartletClient
import MartletTesting
import TestSupport
import Testing

@testable import ChangeCapture

@Suite(.martlet) struct SignalTopicTests {
    @Test func aSignalThatFailsIsDeliveredAgain() async throws {
        let bootstrap = try #require(Martlet.current).bootstrap
        try await withProducer(bootstrap: bootstrap) { producer in
            _ = try await producer.send(#"{"id":"s","type":"log"}"#, key: "db", to: "db-signal")
        }
        var values = PluginConfig(
            collectingErrors: ["topic.prefix": "db", "signal.kafka.bootstrap.servers": bootstrap],
            SignalTopic.keys + [CaptureKeys.topicPrefix.untyped])
        let topic = try SignalTopic(.init(&values), Logger(label: "test")) { _ in }
        await #expect(throws: DataError.self) {
            try await eventually {
                try await topic.poll { _ in throw DataError("the database is down") }
                return false
            }
        }
        var ids: [String] = []
        try await eventually {
            try await topic.poll { ids.append($0.id) }
            return !ids.isEmpty
        }
        #expect(ids == ["s"])
        await topic.close()
    }
}
