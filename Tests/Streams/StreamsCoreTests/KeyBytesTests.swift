import StreamsCore
import Synchronization
import Testing

/// State stores compare keys by their serialized bytes.
@Suite struct KeyBytesTests {
    private struct Name: Hashable { var text: String }

    /// Canonically equivalent pairs: short, too long to be stored inline, and of equal length.
    private static let pairs = [
        ["caf\u{e9}", "cafe\u{301}"], ["a rather long caf\u{e9}", "a rather long cafe\u{301}"],
        ["q\u{307}\u{323}", "q\u{323}\u{307}"],
    ]
    private let names = Format<Name>(
        write: { try Format.utf8.write($0.text, &$1) },
        read: { Name(text: try Format.utf8.read($0)) })

    private func values<Key>(_ test: TopologyTest, _ topic: Topic<Key, Int64>) throws -> [Int64?] {
        try test.read(topic).map(\.value)
    }

    @Test(arguments: pairs, [false, true])
    func countsEquivalentKeysSeparately(keys: [String], usesStorage: Bool) throws {
        let named = Topic("named", key: names, value: .int64)
        let windows = Topic("windows", key: .session(.utf8), value: .int64)
        let twice = Topic("twice", key: .session(.utf8), value: .int64)
        let topology = try Topology("app") { flow in
            let stream = flow.stream(input)
            stream.count("plain").to(counts)
            stream.rekey("by-name", as: names) { $0.key.map(Name.init) }.count("named").to(named)
            let windowed = stream.windows(.tumbling(.seconds(1))).count("windows")
            windowed.to(windows)
            windowed.changes().count("twice").to(twice)
        }
        let test = TopologyTest(topology, usesStorage: usesStorage)
        for key in keys + keys { try test.send("v", key: key, to: input) }
        try test.restart()
        try test.send("v", key: keys[1], to: input)
        let expected: [Int64?] = [1, 1, 2, 2, 3]
        #expect(try values(test, counts) == expected)
        #expect(try values(test, named) == expected)
        #expect(try values(test, windows) == expected)
        #expect(try values(test, twice) == expected)
    }

    @Test(arguments: pairs) func emitsBothKeysOnCommit(keys: [String]) throws {
        let topology = try Topology("app") {
            $0.stream(input).count("n", emit: .onCommit).to(counts)
        }
        let test = TopologyTest(topology, commitsAlways: false)
        for key in keys { try test.send("v", key: key, to: input) }
        try test.commit()
        #expect(try values(test, counts) == [1, 1])
    }

    @Test(arguments: pairs) func joinsOnlyIdenticalKeys(keys: [String]) throws {
        let topology = try Topology("app") { flow in
            let stream = flow.stream(input)
            stream.join(flow.table(other, store: "t")) { _, _ in "table" }.to(texts)
            stream.join(flow.table(other, store: "v", history: .seconds(1))) { _, _ in "versioned" }
                .to(texts)
            stream.join(flow.globalTable(other, store: "g"), by: { $0.key }) { _, _ in "global" }
                .to(texts)
            stream.join("s", flow.stream(other), .within(.seconds(1))) { _, _ in "stream" }.to(
                texts)
        }
        let test = TopologyTest(topology)
        try test.send("row", key: keys[0], to: other)
        try test.send("v", key: keys[1], to: input)
        #expect(try test.read(texts).isEmpty)
        try test.send("v", key: keys[0], to: input)
        #expect(try test.read(texts).count == 4)
    }

    @Test(arguments: pairs) func movesRowBetweenEquivalentKeys(keys: [String]) throws {
        let joined = Topic("joined", key: .utf8, value: .utf8)
        let topology = try Topology("app") { flow in
            let rows = flow.table(input, store: "rows")
            rows.regroup("by-value", as: .utf8) { $1 }.count("n").to(counts)
            rows.join("j", flow.table(other, store: "t"), by: { $1 }, as: .utf8) { $1 }.to(joined)
        }
        let test = TopologyTest(topology)
        try test.send("row", key: keys[0], to: other)
        for key in keys { try test.send(key, key: "k", to: input) }
        #expect(try values(test, counts) == [1, 0, 1])
        #expect(try test.read(joined).map(\.value) == ["row", nil])
    }

    @Test func comparesDoubleKeysAsJavaDoes() throws {
        let numbers = Topic("in", key: .double, value: .utf8)
        let output = Topic("out", key: .double, value: .int64)
        let test = TopologyTest(try Topology("app") { $0.stream(numbers).count("n").to(output) })
        for key in [0.0, -0.0, .nan, .nan] { try test.send("v", key: key, to: numbers) }
        #expect(try values(test, output) == [1, 1, 1, 2])
    }

    // MARK: Non-deterministic formats

    /// Returns a format that writes a different first byte each time.
    private func unstable() -> Format<String> {
        let counter = Mutex<UInt8>(0)
        return Format(
            write: { text, bytes in
                counter.withLock { count in
                    count &+= 1
                    bytes.append(count)
                }
                bytes += text.utf8
            },
            read: { try Format.utf8.read($0.extracting(1...)) })
    }

    @Test func findsKeysOfUnstableFormatInMemory() throws {
        let topic = Topic("in", key: unstable(), value: .utf8)
        let test = TopologyTest(try Topology("app") { $0.stream(topic).count("n").to(counts) })
        for key in Self.pairs[1] + Self.pairs[1] { try test.send("v", key: key, to: topic) }
        try test.restart()
        try test.send("v", key: Self.pairs[1][0], to: topic)
        #expect(try values(test, counts) == [1, 1, 2, 2, 3])
    }

    @Test func joinsRowsOfUnstableFormatByForeignKey() throws {
        let rows = Topic("rows", key: .utf8, value: unstable())
        let topology = try Topology("app") { flow in
            // Both updates are applied before the response to the first one arrives.
            flow.stream(rows).flatMapValues { $0.split(separator: " ").map(String.init) }
                .table("rows")
                .join("j", flow.table(other, store: "t"), by: { $1 }, as: .utf8) { $0 + $1 }
                .to(texts)
        }
        let test = TopologyTest(topology, partitions: 3)
        for key in ["a", "b"] { try test.send("1", key: key, to: other) }
        try test.send("a b", key: "k", to: rows)
        try test.restart()
        for key in ["a", "b"] { try test.send("2", key: key, to: other) }
        #expect(try test.read(texts).map(\.value) == ["b1", "b2"])
    }
}
