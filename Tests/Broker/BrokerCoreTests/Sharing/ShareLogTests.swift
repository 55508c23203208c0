import BrokerMetrics
import KafkaProtocol
import KafkaWire
import LogStorage
import Testing

@testable import BrokerCore
@testable import ClusterPeers
@testable import PartitionCells

/// Share fetches from logs that are cold or compacted, and their metrics.
@Suite struct ShareLogTests {
    @Test(arguments: ["none", "key"]) func neverReadsFromDiskOnTheLoop(order: String) throws {
        let queue = try ShareFixture(["martlet.share.order": order])
        for _ in 0..<40 { try queue.produce(2) }
        let member = queue.member()
        for expected in ["0-1 #1", "2-3 #1"] {
            queue.node.fileSystem.dropCaches()
            let before = queue.node.fileSystem.readsFromDisk
            #expect(try member.fetch(2) == expected && member.records.count == 2)
            #expect(queue.node.fileSystem.readsFromDisk == before)
        }
    }

    @Test func skipsAReleasedRecordThatCompactionRemoved() throws {
        let queue = try ShareFixture(topic: ["cleanup.policy": "compact", "segment.ms": "1000"])
        let node = queue.node
        for key in ["a", "a", "b", "c"] {
            node.advance(ms: 2000)
            let now = node.clock.now.wallMs
            try queue.produce(batch: TestRecords.batch([(key: key, value: key)], timestamp: now))
        }
        let member = queue.member()
        #expect(try member.fetch(1) == "0-0 #1" && member.acknowledge(0...0, 2) == "")
        let cleaner = NodeCleaner(environment: node.controller.environment, seed: 1)
        var outcome = MaintenanceOutcome()
        #expect(cleaner.begin(node.view, now: node.clock.now.wallMs))
        while cleaner.step(&outcome) {}
        node.carryOut(outcome)
        #expect(try member.fetch(1) == "1-1 #1" && member.records.map(\.text) == ["a"])
    }

    @Test func reportsWaitingRecordsAndTheBlockingOffset() throws {
        let queue = try ShareFixture(["martlet.share.order": "key"])
        let node = queue.node
        try queue.produce(
            batch: TestRecords.batch(Array(repeating: (key: "k", value: nil), count: 5)))
        let member = queue.member()
        try member.fetch()
        #expect(try member.fetch(acknowledging: [(0...0, 1)]) == "1-1 #1")
        try queue.produce(2)
        node.advance(ms: 2000)
        let metrics = NodeMetrics(
            view: node.view, loops: node.loops.map { $0.report(now: node.clock.now.monotonicNs) },
            controllers: [], quorumTraffic: QuorumTraffic(), cleaner: nil, groups: [],
            scheme: .strimzi, now: node.clock.now)
        let text = MetricsText(metrics.sharePartitionFamilies(), .text, .strimzi).joined()
        let lines = String(decoding: Array(text), as: UTF8.self).split(separator: "\n")
        func value(_ name: String) -> Double? {
            let line = lines.first { $0.hasPrefix("\(name) ") }
            return line?.split(separator: " ").last.flatMap { Double($0) }
        }
        let labels = #"group="work:ers",topic="jobs",partition="0""#
        #expect(value("martlet_share_ready_records{\(labels)}") == 2)
        #expect(value("martlet_share_waiting_records{\(labels)}") == 3)
        #expect(value("martlet_share_oldest_record_age_seconds{\(labels)}") == 2)
        #expect(
            value(#"martlet_share_blocking_offset{\#(labels),reason="acquired",limit="none"}"#) == 1
        )
        #expect(
            value(#"kafka_server_sharegroupmetrics_recordacknowledgements_total{ackType="Accept"}"#)
                == 1)
        #expect(value("kafka_server_sharesessioncache_sharesessionscount") == 1)
    }
}
