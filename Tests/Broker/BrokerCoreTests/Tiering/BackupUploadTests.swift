import KafkaProtocol
import KafkaRecords
import KafkaWire
import LogStorage
import RemoteLog
import Testing

@testable import BrokerCore

/// Tests the copy of a compacted topic in the store.
@Suite struct BackupUploadTests {
    private static let configs = [
        "cleanup.policy": "compact", "min.cleanable.dirty.ratio": "0", "delete.retention.ms": "0",
    ]

    private var test: UploadingNode

    init() throws { test = try UploadingNode(Self.configs) }

    /// Produces one segment for each key. A key that starts with `-` is a tombstone for the rest.
    private func produce(_ keys: String...) throws {
        let filler = String(repeating: "x", count: 600)
        for key in keys {
            let records: [(key: String?, value: String?)] =
                key.hasPrefix("-")
                ? [(String(key.dropFirst()), nil), ("filler", filler)] : [(key, filler)]
            let batch = try TestRecords.batch(records, timestamp: test.node.clock.now.wallMs)
            let request = TestClient.produceRequest(batch, to: "t")
            let response = try test.node.connect().call(request, version: 12)
            try #require(response.responses[0].partitionResponses[0].errorCode == 0)
        }
    }

    /// Returns the keys of the records in the newest catalog, with `-` before a tombstone.
    private func storedKeys() throws -> [String] {
        try test.catalog.segments.flatMap { segment in
            try TestRecords.decode(try #require(test.stores.objects[segment.logKey]))
        }.map { ($0.value == nil ? "-" : "") + String(decoding: $0.key ?? [], as: UTF8.self) }
    }

    @Test func uploadsButKeepsTheLogLocal() throws {
        try produce("a", "b", "a", "c")
        test.node.uploadAndTrim()
        #expect(try storedKeys() == ["a", "b", "a"] && test.starts == [0, 0])
        #expect(try test.catalog.isBackup)
    }

    @Test(arguments: [false, true]) func uploadsOnlyWhatTheCleanerChanged(restarts: Bool) throws {
        try produce("a", "b", "c", "d", "b", "e")
        test.run(seconds: 3)
        test.stores.requests = []
        test.clean()
        if restarts { try test.kill() }
        test.run(seconds: 8)
        #expect(try storedKeys() == ["a", "c", "d", "b", "e"] && test.uploaded == 0..<6)
        #expect((2...3).contains(test.segmentWrites))
        try test.stores.expectNoOrphans(test.topicID)
        test.stores.requests = []
        try produce("f", "g")
        test.run(seconds: 3)
        #expect(try test.uploaded == 0..<7 && test.segmentWrites == 1)
    }

    /// Backs up a to d, and removes the log from `offset` on. The store is down while the next
    /// leader gets the configs and the records x and y.
    private mutating func loseLog(from offset: Int, then configs: [String: String] = [:]) throws {
        test = try UploadingNode(Self.configs, broker: ["martlet.remote.resume.enable": "false"])
        try produce("a", "b", "c", "d", "e")
        test.run(seconds: 3)
        let disk = test.node.fileSystem
        for name in try disk.list("/data/t-0") where Int(name.prefix(20)) ?? -1 >= offset {
            try disk.remove("/data/t-0/" + name)
        }
        test.stores.fails = { _ in TestStores.down }
        try test.kill()
        if !configs.isEmpty { try test.alter(configs) }
        try produce("x", "y")
        test.run(seconds: 3)
        test.stores.fails = { _ in nil }
    }

    @Test(arguments: [0, 3]) mutating func cutWaitsForItsReplacementAndPausesTheCleaner(end: Int)
        throws
    {
        try loseLog(from: end)
        test.stores.holds = { $0.writes(".log") }
        test.run(seconds: 8)
        #expect(try storedKeys() == ["a", "b", "c", "d"])
        let cell = try test.cell
        #expect(cell.locked { _ in cell.holds.pausesCleaner })
        test.stores.holds = { _ in false }
        test.node.releaseHeld()
        test.run(seconds: 3)
        let replaced = try storedKeys()
        #expect(replaced == ["a", "b", "c"].prefix(end) + ["x", "y"])
    }

    @Test mutating func backupStaysWholeWhileCopyingIsDisabled() throws {
        try loseLog(
            from: 3, then: ["remote.log.copy.disable": "true", "local.retention.bytes": "-2"])
        test.run(seconds: 10)
        #expect(try storedKeys() == ["a", "b", "c", "d"])
        try test.alter(["remote.log.copy.disable": "false"])
        test.run(seconds: 10)
        #expect(try storedKeys() == ["a", "b", "c", "x", "y"])
    }

    @Test mutating func cutBackupIsUploadedAgainOnceCompactionIsOff() throws {
        try loseLog(from: 3, then: ["cleanup.policy": "delete"])
        let backup = try test.catalog.segments.map(\.key)
        test.run(seconds: 10)
        #expect(try storedKeys() == ["a", "b", "c", "x"])
        #expect(try Set(test.catalog.segments.map(\.key)).isDisjoint(with: backup))
        #expect(try Set(test.catalog.abandoned.flatMap(\.segments).map(\.key)) == Set(backup))
    }

    @Test mutating func cleanerWaitsForARetryThatIsInFlight() throws {
        try loseLog(from: 3)
        let cell = try test.cell
        test.stores.fails = { $0.writes(".log") ? TestStores.down : nil }
        test.run(seconds: 8)
        #expect(cell.locked { _ in !cell.holds.pausesCleaner })
        test.stores.fails = { _ in nil }
        test.stores.holds = { $0.writes(".log") }
        test.run(seconds: 3)
        #expect(cell.locked { _ in cell.holds.pausesCleaner })
    }

    /// The tombstone is compacted away before it is uploaded, so appending would restore its key.
    @Test func deletedKeyNeverComesBack() throws {
        try produce("a", "b", "c")
        test.run(seconds: 3)
        test.stores.fails = { _ in TestStores.down }
        try produce("-a")
        for key in ["d", "e", "f"] {
            try produce(key)
            test.clean()
            test.run(seconds: 1)
        }
        try test.kill()
        test.stores.fails = { _ in nil }
        test.stores.holds = { $0.writes(".log") || $0.writes("catalog-") }
        var states: Set<[String]> = []
        for _ in 0..<20 {
            test.node.releaseHeld()
            test.run(seconds: 1)
            states.insert(try storedKeys())
        }
        #expect(states == [["a", "b"], ["b", "c", "filler", "d", "e", "f"]])
    }
}
