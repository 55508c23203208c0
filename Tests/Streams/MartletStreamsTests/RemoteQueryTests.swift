import Foundation
import MartletClient
import MartletTesting
import TestSupport
import Testing

@testable import MartletStreams

/// Tests queries that are routed to the instance that owns the key.
@Suite struct RemoteQueryTests {
    private let words = Topic("words", key: .utf8, value: .utf8)
    private let counts = Store("counts", key: .utf8, value: .int64)
    private let perSecond = Store("per-second", key: .utf8, value: .int64)
    private let latest = Store("latest", key: .utf8, value: .utf8)

    private func application(_ martlet: Martlet, _ secret: Secret) throws -> StreamsApplication {
        let topology = try Topology("app") { flow in
            let stream = flow.stream(words)
            _ = stream.count("counts")
            _ = stream.windows(.tumbling(.seconds(1), grace: .seconds(9))).count("per-second")
            _ = stream.table("latest", history: .seconds(60))
        }
        return try StreamsApplication(topology, bootstrap: martlet.bootstrap) {
            $0.commitInterval = .milliseconds(50)
            $0.server = QueryServer(host: "127.0.0.1", port: 0, secret: secret)
        }
    }

    /// Returns the result of a query once the group has stabilized.
    private func settled<Value>(_ query: () async throws -> Value) async throws -> Value? {
        var found: Value?
        try await eventually {
            do { found = try await query() } catch is QueryError { return false }
            return true
        }
        return found
    }

    @Test func anyInstanceServesAllKeys() async throws {
        let martlet = try await Martlet.run { $0.defaultPartitions = 4 }
        let admin = try Admin(bootstrap: martlet.bootstrap)
        try await admin.createTopic("words", partitions: 4)
        await admin.close()
        let first = try application(martlet, "a")
        let second = try application(martlet, "a")
        await #expect(throws: QueryError.notReady) {
            _ = try await first.value(of: "k1", in: counts, from: .owner)
        }
        let work = [Task { try await first.run() }, Task { try await second.run() }]
        let keys = (0..<20).map { "k\($0)" }
        let producer = try Producer(bootstrap: martlet.bootstrap)
        for (time, value) in [(1000, "a"), (3000, "c"), (2000, "b")] {
            for key in keys {
                try await producer.enqueue(
                    ProducerRecord(
                        topic: "words", key: Array(key.utf8), value: Array(value.utf8),
                        timestamp: Int64(time)))
            }
        }
        try await producer.close()
        try await eventually { first.owned.count == 2 && second.owned.count == 2 }
        for application in [first, second] {
            for key in keys {
                try await eventually {
                    try await settled {
                        try await application.value(of: key, in: counts, from: .owner)
                    } == 3
                }
                #expect(
                    try await application.value(of: key, in: latest, asOf: 2500, from: .owner)
                        == "b")
                #expect(try await application.value(of: key, in: latest, from: .owner) == "c")
                let windows = try await application.windows(of: key, in: perSecond, from: .owner)
                #expect(windows.map(\.window.start) == [1000, 2000, 3000])
                #expect(windows.map(\.value) == [1, 1, 1])
            }
            #expect(try await application.value(of: "none", in: counts, from: .owner) == nil)
            await #expect(throws: StateStorageError.self) {
                let other = Store("others", key: .utf8, value: .int64)
                _ = try await application.value(of: "k1", in: other, from: .owner)
            }
        }
        // Standbys also serve queries once they have caught up with the committed state.
        try await eventually {
            second.registry.all.allSatisfy { $0.isFresh(enough: .seconds(10)) }
                && second.registry.all.count == 4
        }
        let away = try #require(first.peers.own)
        first.stop()
        try await work[0].value
        let error = await #expect(throws: QueryError.self) {
            _ = try await PeerCall(address: away, secret: nil).ask(
                .value(key: []), in: "counts", of: TaskID(part: 0, partition: 0), staleness: nil)
        }
        #expect(error?.description.hasPrefix("the instance at \(away) is unreachable") == true)
        for key in keys {
            try await eventually {
                try await settled {
                    try await second.value(of: key, in: counts, from: .copy(behind: .seconds(30)))
                } == 3
            }
        }
        second.stop()
        try await work[1].value
        try await martlet.stop()
    }

    @Test func rejectsWrongSecret() async throws {
        let martlet = try await Martlet.run { $0.defaultPartitions = 2 }
        let admin = try Admin(bootstrap: martlet.bootstrap)
        try await admin.createTopic("words", partitions: 2)
        await admin.close()
        let first = try application(martlet, "a")
        let second = try application(martlet, "b")
        let work = [Task { try await first.run() }, Task { try await second.run() }]
        try await eventually { first.owned.count == 1 && second.owned.count == 1 }
        let other = try #require(second.peers.own)
        var refused: QueryError?
        for key in 0..<20 {
            try await eventually {
                do {
                    _ = try await first.value(of: "\(key)", in: counts, from: .owner)
                } catch QueryError.refused(let address, let reason) {
                    refused = .refused(address, reason: reason)
                } catch is QueryError { return false }
                return true
            }
        }
        #expect(
            refused
                == .refused(other, reason: "the bearer token does not match this instance's secret")
        )
        for application in [first, second] { application.stop() }
        for task in work { try await task.value }
        try await martlet.stop()
    }
}

extension StreamsApplication {
    /// The active tasks of this instance.
    fileprivate var owned: [TaskID] { status.filter { $0.role == .running }.map(\.id) }
}
