import Foundation
import MartletStreams
import Testing

/// `.json()` writes equal bytes for equal values.
@Suite struct JSONFormatTests {
    private struct Point: Codable, Hashable { var y: Int, x: Int }
    private enum Shape: Codable, Hashable { case dots(Set<Point>, color: String) }
    private struct Drawing: Codable, Equatable {
        var tags: Set<String>
        var byName: [String: Set<Int>]
        var byNumber: [Int: Bool]
        var byPoint: [Point: String]
        var nested: [Set<Set<Int>>?]
        var shape: Shape
    }

    private func text(_ value: some Codable & SendableMetatype) throws -> String {
        String(decoding: try Format.json().bytes(value), as: UTF8.self)
    }

    @Test func sortsFieldsSetsAndDictionariesAtEveryDepth() throws {
        let points = (1...3).map { Point(y: 0, x: $0) }
        let expected = """
            {"byName":{"a":[1,2,3],"b":[]},"byNumber":{"1":true,"2":false,"3":true},\
            "byPoint":[{"x":1,"y":0},"p",{"x":2,"y":0},"p",{"x":3,"y":0},"p"],\
            "nested":[[[1,2],[3,4]],null],"shape":{"dots":{"_0":[{"x":1,"y":0},{"x":2,"y":0},\
            {"x":3,"y":0}],"color":"red"}},"tags":["a","b","c","d"]}
            """
        for _ in 0..<20 {
            let drawing = Drawing(
                tags: Set(["a", "b", "c", "d"].shuffled()), byName: ["b": [], "a": [3, 2, 1]],
                byNumber: [3: true, 2: false, 1: true],
                byPoint: Dictionary(uniqueKeysWithValues: points.shuffled().map { ($0, "p") }),
                nested: [[[4, 3], [2, 1]], nil], shape: .dots(Set(points.shuffled()), color: "red"))
            #expect(try text(drawing) == expected)
            #expect(try Format.json(Drawing.self).value(Array(expected.utf8)) == drawing)
        }
    }

    @Test func writesNegativeZeroAsZero() throws {
        #expect(try text([-0.0, 0.0, -1.5]) == "[0,0,-1.5]")
        #expect(try text(["x": -Float.zero]) == #"{"x":0}"#)
    }

    /// Keys with one field must keep their bytes, or they would move to other partitions.
    @Test func writesScalarsAsJSONEncoderDoes() throws {
        func check(_ value: some Codable & SendableMetatype) throws {
            #expect(try text(value) == String(decoding: JSONEncoder().encode(value), as: UTF8.self))
            let field = try JSONEncoder().encode(["f": [value]])
            #expect(try text(["f": [value]]) == String(decoding: field, as: UTF8.self))
        }
        try check("a/b \"é\"\n")
        try check(1e100)
        try check(Float(0.1))
        try check(UInt64.max)
        try check(Int128.max)
        try check(Decimal(string: "-12.50"))
        try check(Date(timeIntervalSince1970: 1.5))
        try check(Data([1, 2, 255]))
        try check(URL(string: "https://example.com/a"))
        try check(UUID())
        try check(Int?.none)
    }

    @Test func foreignKeyJoinProducesEveryResult() throws {
        struct Order: Codable { var customer: String, item: String, count: Int, total: Double }
        let orders = Topic("orders", key: .utf8, value: .json(Order.self))
        let names = Topic("names", key: .utf8, value: .utf8)
        let output = Topic("out", key: .utf8, value: .utf8)
        let topology = try Topology("app") { flow in
            let customers = flow.table(names, store: "names")
            flow.table(orders, store: "orders")
                .join("j", customers, by: { $1.customer }, as: .utf8) { "\($0.item) for \($1)" }
                .to(output)
        }
        let test = TopologyTest(topology, partitions: 3)
        try test.send("Ann", key: "c1", to: names)
        for number in 0..<200 {
            let order = Order(customer: "c1", item: "egg", count: number, total: 1)
            try test.send(order, key: "o\(number)", to: orders)
        }
        try test.send("Anne", key: "c1", to: names)
        #expect(try test.read(output).count == 400)
    }

    @Test(arguments: [false, true]) func countsStructKeysByBytes(usesStorage: Bool) throws {
        let input = Topic("in", key: .utf8, value: .utf8)
        let keys = Format.json(UpgradeFixture.Account.self)
        let output = Topic("out", key: keys, value: .int64)
        let topology = try Topology("app") { flow in
            flow.stream(input).rekey("by-name", as: keys) { .init(name: $0.value) }.count("n")
                .to(output)
        }
        for partitions: Int32 in [1, 4] {
            let test = TopologyTest(topology, partitions: partitions, usesStorage: usesStorage)
            for count: Int64 in 1...10 {
                for name in [UpgradeFixture.composed, UpgradeFixture.decomposed] {
                    try test.send(name, key: "k\(count)", to: input)
                }
                #expect(try test.read(output).map(\.value) == [count, count])
                if count == 5 { try test.restart() }
            }
        }
    }
}
