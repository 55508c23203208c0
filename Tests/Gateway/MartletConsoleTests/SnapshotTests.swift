import KafkaText
import Logging
import MartletClient
import MartletTesting
import Testing

@testable import MartletConsole

/// Tests the cached view of the cluster, and the lag that is computed from its offsets.
@Suite(.martlet, .serialized) struct SnapshotTests {
    private let birds = TopicPartition(topic: "birds", partition: 0)

    private func withClients(_ body: (ClusterClients) async throws -> Void) async throws {
        let bootstrap = try BrokerAddress.list(try #require(Martlet.current).bootstrap)
        let quiet = Logger(label: "console") { _ in SwiftLogNoOpLogHandler() }
        let clients = try ClusterClients(NetworkSettings(bootstrap: bootstrap), log: quiet)
        do {
            try await clients.admin.createTopic("birds", partitions: 1)
            try await produce(10, clients)
            try await body(clients)
        } catch { Issue.record(error) }
        await clients.close()
    }

    private func produce(_ count: Int, _ clients: ClusterClients) async throws {
        for _ in 0..<count {
            _ = try await clients.send(ProducerRecord(topic: "birds", key: nil, value: [1]))
        }
    }

    private func commit(_ offset: Int64, _ admin: Admin) async throws {
        try await admin.alterGroupOffsets("g", [birds: CommittedOffset(Offset(offset))])
            .result(birds)
    }

    @Test func lagExcludesDeletedRecords() async throws {
        try await withClients { clients in
            try await commit(2, clients.admin)
            _ = try await clients.admin.deleteRecords(before: [birds: Offset(7)]).result(birds)
            let groups = try await clients.admin.listGroups()
            #expect(await GroupLag(clients: clients).summaries(groups)["g"]?.lag == 3)
        }
    }

    @Test func lagExcludesTheFinishedRecordsOfAShareGroup() async throws {
        try await withClients { clients in
            let progress = GroupProgress(offsets: [birds: 2], shareLags: [birds: 5])
            let bounds = await GroupLag(clients: clients).bounds([progress.offsets])
            #expect(bounds.rows(progress).rows.map(\.lag) == [5])
        }
    }

    @Test func failedOffsetsAreUnknownRatherThanZero() async throws {
        try await withClients { clients in
            let layout = try await ClusterSnapshot.layout(clients.admin)
            await clients.admin.close()
            let topic = await layout.measured(clients.admin, since: nil).topic("birds")
            #expect(topic?.records == nil && topic?.problem?.contains("birds-0") == true)
            let (rows, problem) = await GroupLag(clients: clients).bounds([[birds: 2]])
                .rows(GroupProgress(offsets: [birds: 2]))
            #expect(rows.map(\.lag) == [nil] && problem != nil)
        }
    }

    @Test func requestsToALargeClusterDoNotWaitForFigures() async throws {
        try await withClients { clients in
            let small = ClusterSnapshotCache(clients, maxAwaitedPartitions: 1)
            #expect(try await small.current().topic("birds")?.records == 10)
            let large = ClusterSnapshotCache(clients, maxAwaitedPartitions: 0)
            let first = try #require(try await large.current().topic("birds"))
            #expect(first.records == nil)
            _ = try await large.measuredNow()
            #expect(try await large.current().topic("birds")?.records == 10)
            try await clients.admin.createTopic("new", partitions: 1)
            await large.forget()
            #expect(try await large.current().topics.map(\.records) == [10, nil])
        }
    }

    @Test func samplesWritesCommitsAndLag() async throws {
        try await withClients { clients in
            let sampler = TrafficSampler(
                clients, ClusterSnapshotCache(clients),
                isAuthenticated: { true }, log: Logger(label: "console"))
            try await commit(2, clients.admin)
            await sampler.sample()
            try await produce(6, clients)
            try await commit(5, clients.admin)
            await sampler.sample()
            let points = await sampler.history.points(
                topics: { $0 == "birds" }, groups: { _ in true })
            let point = try #require(points.last)
            #expect(points.count == 1 && point.lag == 11 && point.bytes ?? 0 > point.records ?? 0)
            #expect(point.records == point.consumed.map { $0 * 2 })
        }
    }

    @Test func largeClustersAreSampledRarely() {
        #expect(TrafficSampler.pause(size: 10, isViewed: true) == .seconds(5))
        #expect(TrafficSampler.pause(size: 10, isViewed: false) == .seconds(30))
        #expect(TrafficSampler.pause(size: 100_000, isViewed: true) == .seconds(30))
        #expect(TrafficSampler.pause(size: 100_000, isViewed: false) == .seconds(300))
    }
}
