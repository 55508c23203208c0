import KafkaProtocol
import KafkaWire
import LogStorage
import Testing

@testable import BrokerCore
@testable import PartitionCells

/// Kills the process during a cleaner round over several logs whose checkpoints predate the round.
@Suite struct CompactionKillTests {
    private static let partitions: Int32 = 3

    /// Returns a node whose logs have many small segments that compaction almost empties.
    private func makeNode() throws -> TestNode {
        let node = try TestNode()
        let client = node.connect()
        try client.createTopic(
            "words", partitions: Self.partitions,
            configs: [
                "cleanup.policy": "compact", "internal.segment.bytes": "300",
                "min.cleanable.dirty.ratio": "0.01",
            ])
        try write(0..<60, on: node)
        return node
    }

    /// Writes records with the same key to the partitions in turn.
    private func write(_ numbers: Range<Int>, on node: TestNode) throws {
        let client = node.connect()
        for number in numbers {
            let batch = try TestRecords.batch(
                [(key: "key", value: "\(number)")], timestamp: node.clock.now.wallMs)
            let request = TestClient.produceRequest(
                batch, to: "words", partition: Int32(number) % Self.partitions)
            let response = try client.call(request, version: 12)
            #expect(response.responses[0].partitionResponses[0].errorCode == 0)
        }
    }

    private func ends(_ node: TestNode) -> [Offset] {
        (node.view.topic(named: "words")?.partitions.compactMap { $0 } ?? []).map { cell in
            cell.locked { $0.log.logEndOffset }
        }
    }

    /// Kills the process after `calls` file system calls and returns the log end offsets before and
    /// after. `after` is empty if the restarted node warns about the logs. Returns `nil` if the
    /// round makes fewer calls.
    private func endsAfterKill(at calls: Int) throws -> (before: [Offset], after: [Offset])? {
        let node = try makeNode()
        let cleaner = NodeCleaner(environment: node.controller.environment, seed: 1)
        #expect(cleaner.begin(node.view, now: node.clock.now.wallMs))
        var outcome = MaintenanceOutcome()
        // The logs grow while the first one is compacted.
        for _ in 0..<4 { #expect(cleaner.step(&outcome)) }
        try write(60..<120, on: node)
        let before = ends(node)
        node.fileSystem.fail(.init(after: calls, isPermanent: true))
        while cleaner.step(&outcome) {}
        guard node.fileSystem.callsToFailure == nil else { return nil }
        let next = try node.restartedAfterKill()
        let isCut = next.reports.all.contains { $0.contains("set-aside") }
        return (before, isCut ? [] : ends(next))
    }

    @Test func logIsIntactAfterKillAtAnyCall() throws {
        var tried = 0
        while let (before, after) = try endsAfterKill(at: tried * 5) {
            #expect(before == after, "after \(tried * 5) calls")
            tried += 1
        }
        #expect(tried > 10, "a compaction round makes more calls")
    }

    #if DEBUG
        /// Reproduces the released bug, which truncated data that the checkpoints did not yet
        /// cover.
        @Test func reproducesPlantedCompactionBug() throws {
            try PlantedBug.$active.withValue(.unexplainedGap) {
                var hasLost = false
                var calls = 0
                while !hasLost, let (before, after) = try endsAfterKill(at: calls) {
                    hasLost = before != after
                    calls += 5
                }
                #expect(hasLost)
            }
        }
    #endif
}
