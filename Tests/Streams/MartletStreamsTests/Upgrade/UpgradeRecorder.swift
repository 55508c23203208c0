import DiskStates
import Foundation
import MartletClient
import MartletStreams
import MartletTesting
import TestSupport
import Testing

/// Records the data that this version stores for `UpgradeFixture`. See `Golden/README.md`.
@Suite struct UpgradeRecorder {
    private static let directory = ProcessInfo.processInfo.environment["RECORD_STREAMS_DATA"]

    @Test(.enabled(if: directory != nil)) func recordsStoredData() async throws {
        let directory = try #require(Self.directory)
        let martlet = try await Martlet.run { $0.directory = "\(directory)/node" }
        let admin = try Admin(bootstrap: martlet.bootstrap)
        for topic in UpgradeFixture.topics {
            try await admin.createTopic(topic, partitions: 1, configs: ["retention.ms": "-1"])
        }
        let topology = try UpgradeFixture.topology(leavesRecordInFlight: true)
        let application = try StreamsApplication(topology, bootstrap: martlet.bootstrap) {
            $0.commitInterval = .milliseconds(100)
            $0.states = DiskStates("\(directory)/states")
        }
        let work = Task { try await application.run() }
        try await eventually { application.tasks.count == topology.parts.count }
        // The fixture's timestamps are old, and the recording must outlive any retention.
        for changelog in topology.parts.flatMap(\.changelogs) {
            let resource = ConfigResource(.topic, changelog.name)
            let results = try await admin.alterConfigs([resource: ["retention.ms": .set("-1")]])
            for result in results.values { try result.get() }
        }
        for batch in try UpgradeFixture.inputBeforeUpgrade() {
            let before = processed(by: application)
            try await UpgradeFixture.produce(batch, to: martlet.bootstrap)
            try await eventually { processed(by: application) >= before + batch.count }
            try await waitUntilIdle(application)
        }
        application.stop()
        try await work.value
        await admin.close()
        try await martlet.stop()
    }

    private func processed(by application: StreamsApplication) -> Int {
        application.status.reduce(0) { $0 + $1.processed }
    }

    /// Returns when the application has processed no record for two seconds.
    private func waitUntilIdle(_ application: StreamsApplication) async throws {
        var last = -1
        while processed(by: application) != last {
            last = processed(by: application)
            try await Task.sleep(for: .seconds(2))
        }
    }
}
