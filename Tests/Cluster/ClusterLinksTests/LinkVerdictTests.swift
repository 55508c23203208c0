import KafkaText
import KafkaWire
import NodeStatus
import Testing

@testable import ClusterLinks

/// Tests the stored form of a verdict, its limits, and the comparison of the source's ends.
@Suite struct LinkVerdictTests {
    /// A verdict as the first version with verdicts stores it. It must always load.
    private static let sample = """
        {"open":{"listed":[{"kind":"conflict","subject":"payments","message":"A local topic has \
        this name.","item":"topic:payments"}],"unlisted":0},"settled":{"listed":[{"kind":"denied",\
        "subject":"a:b","message":"Denied.","item":"group:a:b","topics":["orders"]},{"kind":\
        "unsupported","subject":"","message":"","item":"acls"}],"unlisted":3},"late":{"listed":\
        [{"kind":"source-written","subject":"orders","message":"Late.","item":"topic:orders",\
        "topics":["orders"]}],"unlisted":0},"accepted":["group:a:b","acls"],"isRecorded":true}
        """

    @Test func theSampleLoads() {
        let verdict = LinkVerdict(json: Self.sample)
        #expect(
            verdict.open.items == [.topic("payments")] && verdict.late.items == [.topic("orders")])
        #expect(verdict.settled.items == [.group("a:b"), .acls] && verdict.settled.count == 5)
        #expect(verdict.accepted == [.group("a:b"), .acls] && verdict.isRecorded)
        #expect(verdict.json == Self.sample)
    }

    @Test(arguments: ["", "topic", "topic:", "group", "acls:x", "orders"])
    func aMalformedItemIsRejected(text: String) { #expect(LinkItem(text) == nil) }

    @Test func theLargestVerdictFitsIntoAConfigValueAndCountsEveryItem() {
        let message = String(repeating: "\"", count: 400)
        let findings = (0..<2000).map {
            LinkFinding(.denied, "g\($0)", message).about(.group(UTF8Key("g\($0)")))
        }
        var verdict = LinkVerdict()
        verdict.open = .init(findings)
        verdict.late = verdict.open
        verdict.settle(verdict.open)
        verdict.accepted = (0..<LinkVerdict.maxAccepted).map {
            .topic(String(repeating: "t", count: 27) + "\($0)")
        }
        #expect(LinkVerdict.canAccept(verdict.accepted))
        #expect(LinkVerdict(json: verdict.json) == verdict && verdict.settled.count == 2000)
    }

    @Test func theAcceptedItemsAreLimited() {
        let items = (0...LinkVerdict.maxAccepted).map { LinkItem.topic("\($0)") }
        #expect(LinkVerdict.canAccept(items.dropLast()) && !LinkVerdict.canAccept(items))
        // The rest is ["topic:"].
        let name = String(repeating: "t", count: LinkVerdict.maxAcceptedBytes - 10)
        #expect(
            LinkVerdict.canAccept([.topic(name)]) && !LinkVerdict.canAccept([.topic(name + "t")]))
    }

    @Test func anOmittedTopicConcernsOnlyTheWholeLink() {
        let finding = LinkFinding(.conflict, "", "")
        #expect(!finding.about(.topic("a")).concerns(["b"], isWhole: false))
        #expect(finding.about(.topic("a")).concerns(["b"], isWhole: true))
        #expect(!finding.about(.group("g"), in: ["a"]).concerns(["b"], isWhole: false))
        #expect(finding.about(.acls).concerns(["b"], isWhole: false))
        let many = (0...10).map { "t\($0)" }
        #expect(finding.about(.group("g"), in: many).concerns(["b"], isWhole: false))
    }

    @Test func onlyOffsetsBeyondTheReportAreLate() {
        let report = LinkReport(
            uncopied: [
                .init(partition: 0, start: 5, end: 8, broker: 1),
                .init(partition: 1, start: 5, end: -1, broker: 1),
            ], aborted: [])
        func late(_ ends: [Int64]) -> [String] {
            SourceWatch.ranges(of: "t", ends: ends, beyond: report, sharedPartitions: 2)
        }
        #expect(late([8, 5, 0]).isEmpty)
        #expect(
            late([9, 6, 1]) == ["offsets 5-8 of t-0", "offsets 5-5 of t-1", "offsets 0-0 of t-2"])
    }
}
