import MartletClient
import MartletStreams
import MartletTesting
import Synchronization
import TestSupport
import Testing

/// Final results of windows that `idleTime` closes.
@Suite struct IdleFinalResultTests {
    @Test(.martlet) func doesNotEmitAgainAfterRestart() async throws {
        let martlet = try #require(Martlet.current)
        let admin = try Admin(bootstrap: martlet.bootstrap)
        try await admin.createTopic("in", partitions: 1)
        let emitted = Mutex<[String]>([])
        let topology = try Topology("idle") { flow in
            flow.stream(Topic("in", key: .utf8, value: .utf8))
                .windows(.sessions(gap: .milliseconds(200))).count("n", emit: .onClose).changes()
                .forEach { record in emitted.withLock { $0.append(record.key?.key ?? "") } }
        }
        for key in ["a", "b"] {
            let application = try StreamsApplication(topology, bootstrap: martlet.bootstrap) {
                $0.commitInterval = .milliseconds(20)
                $0.idleTime = .milliseconds(300)
            }
            // The second record is not late, however far idle time has advanced.
            let record = ProducerRecord(
                topic: "in", key: Array(key.utf8), value: [],
                timestamp: key == "a" ? 1_000 : 100_000_000)
            try await UpgradeFixture.produce([record], to: martlet.bootstrap)
            let work = Task { try await application.run() }
            try await eventually { emitted.withLock { $0.contains(key) } }
            application.stop()
            try await work.value
        }
        #expect(emitted.withLock { $0 } == ["a", "b"])
        await admin.close()
    }
}
