import BlockingAdmin
import KafkaWire
import MartletClient
import Testing
import ToolTestSupport

@testable import ClusterDiagnosis

/// Tests the partitions whose producers `doctor` requests.
@Suite struct HangingSearchScopeTests {
    /// The last stable offset of partition `p` is `100 + p`, and the broker has no partition 5.
    @Test func skipsPartitionsWithoutAnOpenTransaction() throws {
        let fake = try FakeBroker.cluster([("t", 5)]) { request in
            request.key == .listOffsets ? try FakeBroker.offsets(request) : nil
        }
        defer { fake.stop() }
        let cluster = try AdminSession(
            servers: fake.address, ["enable.metrics.push": "false"], id: "test")
        defer { cluster.close() }
        var snapshot = ClusterSnapshot()
        snapshot.topics["t"] = .init(isInternal: false)
        snapshot.topics["t"]?.minInSyncReplicas = 2
        let states: [(start: Int64, end: Int64, inSync: [Int32])] = [
            (0, 100, [1, 2]), (0, 90, [1, 2]), (0, 103, [1, 2]), (103, 103, [1, 2]), (0, 104, [1]),
            (0, 0, [1, 2]),
        ]
        for (number, state) in states.enumerated() {
            snapshot.now.partitions[TopicPartition(topic: "t", partition: Int32(number))] = .init(
                leader: 1, replicas: [1, 2, 3], inSync: state.inSync, start: state.start,
                end: state.end)
        }
        let queries = SnapshotQueries(
            session: TolerantSession(cluster), connection: "", metrics: [:], workers: .only([]),
            workerTLS: nil, usesTLS: false, interval: 0)
        #expect(try queries.partitionsToSearch(snapshot).map(\.partition) == [2, 3, 4, 5])
    }
}
