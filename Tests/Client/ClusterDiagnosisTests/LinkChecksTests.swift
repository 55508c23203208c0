import BlockingAdmin
import KafkaWire
import NodeStatus
import Testing

@testable import ClusterDiagnosis

/// Tests the checks of links, and the summary of a link that they read.
@Suite struct LinkChecksTests {
    static let plants = [
        DoctorChecksTests.Plant("link-stopped") { $0.links = [link(lagMs: 300_000, .diverged)] },
        DoctorChecksTests.Plant("link-lag") { $0.links = [link(lagMs: 300_000)] },
        DoctorChecksTests.Plant("link-failing") { $0.links = [link(lagMs: 299_999, .denied)] },
        DoctorChecksTests.Plant("link-incomplete") {
            $0.links = [link(lagMs: 0)]
            $0.links[0].verdict.settle(.init([LinkFinding(.denied, "g", "").about(.group("g"))]))
        },
    ]

    private static func link(lagMs: Int64, _ kind: LinkFinding.Kind? = nil) -> LinkOverview {
        var link = LinkOverview(name: "east", values: ["discovered": "true"])
        let state = LinkedTopic(
            link: "east", linkID: .zero, phase: .copying, sourceClusterID: "a", sourceTopicID: .zero
        )
        let partitions = (0..<Int32(2)).map { index in
            var status = PartitionLinkStatus(.init(topic: "t", partition: index), phase: .copying)
            status.leader = index + 1
            status.sourceEndOffset = 7
            status.lagMs = lagMs
            status.problem = kind.map { LinkFinding($0, "", "Correct it.") }
            return status
        }
        link.topics = [.init(name: "t", state: state, partitions: partitions)]
        link.collect([])
        return link
    }

    @Test func lagIsUnknownWhileALeaderIsSilent() {
        var link = Self.link(lagMs: 5)
        #expect(link.topics.lagRecords == 14 && link.condition == "copying")
        link.topics[0].partitions[1] = nil
        #expect(link.topics.lagRecords == nil && link.topics.lagMs == 5)
    }

    @Test func aFailedConnectionNamesItsBrokersUntilTheLinkIsFinished() {
        var snapshot = DoctorChecksTests.healthy
        snapshot.links = [Self.link(lagMs: 0, .unavailable)]
        #expect(snapshot.failingLinks().first?.cause.hasSuffix("broker 1 and broker 2") == true)
        snapshot.links[0].values["mode"] = "failover"
        snapshot.links[0].topics[0].state.phase = .promoted
        #expect(snapshot.failingLinks().isEmpty)
    }
}
