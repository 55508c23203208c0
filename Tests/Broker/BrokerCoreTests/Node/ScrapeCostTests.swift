import BrokerMetrics
import KafkaReplication
import KafkaWire
import LogStorage
import PartitionCells
import Testing

@testable import BrokerCore
@testable import ClusterPeers
@testable import KafkaCoordinators

extension GroupLags {
    /// Returns the lags as a scrape of a single node computes them.
    func scrape(_ node: TestNode, _ detail: MetricsDetail = .full) -> [GroupLag] {
        let groups = node.view.groupMetrics()
        #expect(watch(groups, in: node.view, wasSampling: true, now: node.clock.now).isEmpty)
        return lags(of: groups, in: node.view, detail, now: node.clock.now)
    }
}

/// The work that lag metrics cause during and between scrapes, and the levels of detail.
@Suite struct ScrapeCostTests {
    /// Logs that count their reads. The topic `local` is on this node; broker 2 leads all others.
    private final class Logs: ConsumedLogs {
        var end: Int64 = 10
        var isAdvancing = false
        var endReads = 0
        var timestampReads = 0

        func localEnd(of partition: TopicPartition) -> (offset: Int64, isAdvancing: Bool)? {
            endReads += 1
            return partition.topic == "local" ? (end, isAdvancing) : nil
        }
        func leader(of partition: TopicPartition) -> BrokerID? { BrokerID(2) }
        func localTimestamp(at offset: Offset, in partition: TopicPartition) -> Int64? {
            timestampReads += 1
            return partition.topic == "local" ? 0 : nil
        }
    }

    private let logs = Logs()
    private let lags = GroupLags()

    private func time(_ seconds: Int64) -> ClockReading {
        ClockReading(wallMs: seconds * 1_000, monotonicMs: seconds * 1_000)
    }

    private func group(_ topic: String, partitions: Int32 = 1, offset: Int64 = 10) -> GroupMetrics {
        GroupMetrics(
            groupID: "g", state: "Empty", memberCount: 0, isShare: false,
            positions: (0..<partitions).map {
                .init(partition: TopicPartition(topic: topic, partition: $0), offset: offset)
            })
    }

    @discardableResult
    private func watch(_ groups: [GroupMetrics], at seconds: Int64) -> [EndOffsetQuery] {
        lags.watch(groups, in: logs, wasSampling: true, now: time(seconds))
    }

    @Test(arguments: [1, 2_000])
    func samplingVisitsPartitionsOnceAndThenStops(groupCount: Int) {
        watch(Array(repeating: group("local", partitions: 10), count: groupCount), at: 0)
        #expect(logs.endReads == 10)
        let (queries, hasMore) = lags.sample(logs, now: time(1))
        #expect(logs.endReads == 20 && queries.isEmpty && !hasMore)
    }

    @Test func samplingContinuesWhileRecordsAreUncommitted() {
        watch([group("local")], at: 0)
        logs.isAdvancing = true
        #expect(lags.sample(logs, now: time(1)).hasMore)
    }

    @Test(arguments: [true, false])
    func datesTheFirstRecordAfterAPause(wasSampling: Bool) {
        watch([group("local")], at: 0)
        logs.end = 11
        _ = lags.watch([group("local")], in: logs, wasSampling: wasSampling, now: time(600))
        let partition = TopicPartition(topic: "local", partition: 0)
        #expect(lags.readableSince(10, in: partition) == (wasSampling ? 599_500 : 300_000))
        watch([], at: 601)
        #expect(lags.readableSince(10, in: partition) == nil)
    }

    @Test func queriesOnlyTheRemotePartitionsThatChange() {
        let groups = [group("remote", partitions: 100)]
        let all = watch(groups, at: 0).flatMap(\.partitions)
        var ends = Dictionary(uniqueKeysWithValues: all.map { ($0, Int64(10)) })
        lags.note(remote: ends, now: time(0))
        #expect(all.count == 100 && !lags.sample(logs, now: time(1)).hasMore)
        watch(groups, at: 30)
        ends[all[7]] = 12
        lags.note(remote: ends, now: time(30))
        #expect(lags.lags(of: groups, in: logs, .full, now: time(30))[0].positions[7].lag == 2)
        let (queries, hasMore) = lags.sample(logs, now: time(89))
        #expect(queries.flatMap(\.partitions) == [all[7]] && hasMore)
        #expect(!lags.sample(logs, now: time(90)).hasMore)
    }

    @Test(arguments: [MetricsDetail.full, .summary])
    func anUnknownLagHasNoSeries(detail: MetricsDetail) {
        let groups = [group("remote", offset: 4)]
        func lines(_ name: String) -> [String] {
            let families = lags.lags(of: groups, in: logs, detail, now: time(0))
                .families(label: "consumergroup")
            let bytes = Array(MetricsText(families, .text, .strimzi).joined())
            return String(decoding: bytes, as: UTF8.self).split(separator: "\n").map(String.init)
                .filter { $0.hasPrefix("kafka_consumergroup_" + name) }
        }
        let remote = watch(groups, at: 0)[0].partitions[0]
        #expect(lines("lag").isEmpty && lines("max_lag").isEmpty && lines("members").count == 1)
        #expect(lines("current_offset").count == (detail == .full ? 1 : 0))
        lags.note(remote: [remote: 10], now: time(0))
        #expect(lines("lag_sum") == [#"kafka_consumergroup_lag_sum{consumergroup="g"} 6"#])
    }

    @Test(arguments: [(1_000, [1_000]), (1_001, [1_000, 1])])
    func splitsLargeQueries(count: Int, sizes: [Int]) {
        #expect(
            watch([group("remote", partitions: Int32(count))], at: 0).map(\.partitions.count)
                == sizes
        )
    }

    @Test func readsEachTimestampOnce() {
        logs.end = 1_000
        let groups = (0..<1_000).map { group("local", offset: $0 % 500) }
        for second in Int64(1)...3 {
            watch(groups, at: second)
            let found = lags.lags(of: groups, in: logs, .full, now: time(second))
            #expect(found.allSatisfy { $0.positions.map(\.lagMs) == [second * 1_000] })
        }
        #expect(logs.timestampReads == 500)
    }

    @Test func snapshotIsIndependentOfLaterCommits() throws {
        let node = try GroupNodeTests.node()
        let client = node.connect()
        try client.commit(2, group: "g-1")
        let shard = try #require(node.view.groupShard(of: "g-1"))
        let snapshot = try #require(shard.read { $0.metricsSnapshot() })
        try client.commit(5, group: "g-1")
        #expect(snapshot.measures().flatMap(\.positions).map(\.offset) == [2])
    }

    @Test func summaryKeepsTheSeriesOfShareAlerts() throws {
        let queue = try ShareFixture(["martlet.share.order": "key"])
        let node = queue.node
        try queue.produce(
            batch: TestRecords.batch(Array(repeating: (key: "k", value: nil), count: 5)))
        try queue.member().fetch()
        var metrics = NodeMetrics(
            view: node.view, loops: [], controllers: [], quorumTraffic: QuorumTraffic(),
            cleaner: nil, groups: [], scheme: .strimzi, now: node.clock.now)
        metrics.detail = .summary
        let bytes = Array(MetricsText(metrics.sharePartitionFamilies(), .text, .strimzi).joined())
        let lines = String(decoding: bytes, as: UTF8.self).split(separator: "\n")
        let labels = #"{group="work:ers",topic="jobs"}"#
        #expect(lines.contains("martlet_share_waiting_records\(labels) 4"))
        #expect(lines.contains("martlet_share_pending_dead_letters\(labels) 0"))
        let partitions = lines.filter { $0.contains("partition=") }
        #expect(partitions.map { $0.hasPrefix("martlet_share_blocking_offset{") } == [true])
    }

    @Test func summaryKeepsTotalsAndOmitsPartitions() throws {
        let node = try GroupNodeTests.node()
        let client = node.connect()
        try client.produce(["a", "b", "c"], to: "words")
        try client.commit(1, group: "g-1")
        func lines(_ detail: MetricsDetail) -> Set<Substring> {
            var metrics = NodeMetrics(
                view: node.view, loops: [], controllers: [], quorumTraffic: QuorumTraffic(),
                cleaner: nil, groups: GroupLags().scrape(node, detail), scheme: .strimzi,
                now: node.clock.now)
            metrics.detail = detail
            let bytes = Array(MetricsText(metrics.families(), .text, .strimzi).joined())
            let lines = String(decoding: bytes, as: UTF8.self).split(separator: "\n")
            return Set(lines.filter { !$0.hasPrefix("#") })
        }
        let totals = lines(.full).filter { !$0.contains("partition=\"") }
        let summary = lines(.summary)
        #expect(totals.contains(#"kafka_consumergroup_lag_sum{consumergroup="g-1"} 2"#))
        #expect(summary.filter { !$0.hasPrefix("kafka_log_log_size{") } == totals)
        let size = try #require(node.view.topic(named: "words")?[0]).locked { $0.log.sizeInBytes }
        #expect(summary.contains(#"kafka_log_log_size{topic="words"} \#(size)"#))
    }
}
