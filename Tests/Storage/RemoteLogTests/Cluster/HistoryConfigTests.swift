import KafkaWire
import RemoteLog
import Testing

/// Tests samples of `martlet.remote.history` and of the marks' keys, which must stay readable.
@Suite struct HistoryConfigTests {
    private static let id = "qh3bXw0lRmOJ1n7sVQm2Zg"
    private static let otherID = "AAAAAAAAAAcAAAAAAAAACQ"

    @Test(arguments: [
        ("0000000002.00000000000000000900.\(otherID)", false),
        ("0000000003.00000000000000000039.\(id)", false),
        ("0000000003.00000000000000000040.\(id)", true),
        ("0000000003.00000000000000000007.\(otherID)", true),
        ("0000000004.00000000000000000007.\(otherID)", true),
    ])
    func closedTermIsBehindAnyMarkThatItDoesNotContain(name: String, isAhead: Bool) throws {
        let history = try #require(HistoryConfig("\(Self.id).3.1.40.42"))
        #expect(history.term == 3 && history.firstGeneration == 1 && history.closed == 40..<42)
        let key = "martlet/cluster/history/0000000001.\(Self.otherID)/\(name)"
        let objects = ClusterObjects([ListedObject(key: key, size: 0)])
        let mark = try #require(objects.marks.first)
        #expect(mark.key == key && history.isBehind(objects, owner: mark.owner) == isAhead)
    }

    @Test(arguments: ["", ".3", ".3.1.40", ".3.1.42.40", ".-3.1", ".3.2147483648", ".3.1.4.5.6"])
    func rejectsMalformedValue(numbers: String) { #expect(HistoryConfig(Self.id + numbers) == nil) }
}
