import KafkaSecurity
import MartletClient
import NodeStatus
import Testing

@testable import AdminTools

/// The comparison of configs, groups and ACLs in `link verify`.
@Suite struct LinkMetadataComparisonTests {
    @Test(arguments: ["source", "own"]) func comparesTheCopiedConfigs(retention: String) throws {
        let link = try LinkSettings(
            name: "old", values: ["bootstrap.servers": "localhost:1", "retention": retention])
        let source = DescribedTopic(
            configs: [
                "retention.ms": "5", "min.cleanable.dirty.ratio": "0.50", "flush.ms": "1",
                "min.insync.replicas": "2",
            ], overrides: ["min.insync.replicas"])
        let copy = DescribedTopic(configs: [
            "retention.ms": "6", "min.cleanable.dirty.ratio": "0.5", "flush.ms": "2",
            "min.insync.replicas": "1",
        ])
        let state = LinkedTopic(
            link: "old", linkID: .zero, phase: .copying, sourceClusterID: "", sourceTopicID: .zero)
        let found = TopicPair(name: "t", source: source, copy: copy, state: state).findings(link)
        #expect(found.count { $0.weight == .note } == 1)
        #expect(
            found.filter { $0.weight == .difference }.map(\.message)
                == (retention == "own" ? [] : ["retention.ms: 5 at the source, 6 here."]))
    }

    private func weight(
        _ earlier: Int64, _ later: Int64, here: Int64?, mayHaveMoved: Bool = false
    ) -> VerificationFinding.Weight? {
        PositionComparison(
            earlier: CommittedOffset(Offset(earlier)), later: CommittedOffset(Offset(later)),
            copy: here.map { CommittedOffset(Offset($0)) }, start: 10, end: 100,
            mayHaveMoved: mayHaveMoved
        ).finding("g", TopicPartition(topic: "t", partition: 0))?.weight
    }

    @Test func acceptsThePositionsThatAGroupHasHad() {
        for here: Int64 in [40, 50, 60] { #expect(weight(40, 60, here: here) == nil) }
        for here: Int64? in [nil, 39, 61] { #expect(weight(40, 60, here: here) == .difference) }
        #expect(weight(40, 60, here: 61, mayHaveMoved: true) == .note)
        #expect(weight(40, 60, here: 39, mayHaveMoved: true) == .difference)
    }

    @Test func acceptsClampedPositions() {
        for here: Int64 in [3, 10] { #expect(weight(3, 3, here: here) == nil) }
        #expect(weight(3, 3, here: 11) == .difference)
        #expect(weight(120, 120, here: 100) == nil)
        #expect(weight(120, 120, here: 99) == .difference)
    }

    @Test func expectsALockoutOnlyAfterAPromotion() {
        let read = ACL(.allow, "User:app", .read, .topic, "orders")
        let write = ACL(.allow, "User:app", .write, .topic, "orders")
        let lockout = ACL(.deny, "User:app", .write, .topic, "ord", .prefixed)
        let own = ACL(.allow, "User:admin", .all, .topic, "*")
        var acls = ACLComparison(source: [read, lockout], copy: [write, own], promoted: ["other"])
        #expect(acls.findings.map(\.weight) == [.note, .difference, .difference, .difference])
        acls.promoted = ["orders"]
        #expect(acls.findings.map(\.weight) == [.note, .difference, .note, .note])
    }

    @Test func expectsTheLiteralPartsOfANarrowedDenial() {
        let whole = ACL(.deny, "User:app", .read, .topic, "*")
        let parts = [ACLOperation.read, .write].map { ACL(.deny, "User:app", $0, .topic, "b") }
        let acls = ACLComparison(source: [whole], copy: Set(parts), promoted: ["a"])
        #expect(acls.findings.map(\.weight) == [.note, .note, .difference])
    }
}
