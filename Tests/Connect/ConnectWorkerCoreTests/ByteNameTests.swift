import ConnectCore
import Testing

@testable import ConnectWorkerCore

/// Connectors whose names are only canonically equivalent are separate, as in Kafka.
@Suite struct ByteNameTests {
    private let composed = "caf\u{E9}"
    private let decomposed = "cafe\u{301}"

    @Test func connectorsAreSeparate() {
        var worker = WorkerCore(share: WorkSet())
        var cluster = ClusterCore(workerID: "w")
        let records: [ConfigRecord] = [
            .connector(composed, ["n": "1"]), .task(TaskID(composed, 0), [:]),
            .commit(composed, tasks: 1),
            .connector(decomposed, ["n": "2"]), .task(TaskID(decomposed, 0), [:]),
            .commit(decomposed, tasks: 1),
        ]
        for record in records { cluster.read(record, at: 0, &worker) }
        #expect(
            cluster.configured.all.connectors.count == 2 && cluster.configured.all.tasks.count == 2)
        cluster.read(.connector(decomposed, nil), at: 1, &worker)
        #expect(worker.config(of: composed) == ["n": "1"] && worker.config(of: decomposed) == nil)
        #expect(cluster.configured.all.tasks == [TaskID(composed, 0)])
    }

    @Test func offsetsAreSeparateAndSurviveAReload() {
        var offsets = StoredOffsets([])
        offsets[composed, ["file": .string(composed)]] = ["n": .int64(1)]
        offsets[composed, ["file": .string(decomposed)]] = ["n": .int64(2)]
        offsets[decomposed, ["file": .string(composed)]] = ["n": .int64(3)]
        let reloaded = StoredOffsets(offsets.entries)
        #expect(reloaded.all(of: composed).map(\.offset) == [["n": .int64(1)], ["n": .int64(2)]])
        #expect(reloaded.all(of: decomposed).map(\.offset) == [["n": .int64(3)]])
    }

    /// The mark would join the dash of the key's prefix into one `Character`.
    @Test func storedNameMayStartWithACombiningMark() {
        #expect("connector-\u{301}a".rest(after: "connector-") == "\u{301}a")
        #expect(TaskID(text: "a\u{600}-1") == TaskID("a\u{600}", 1))
    }
}
