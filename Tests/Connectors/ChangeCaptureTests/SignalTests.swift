import ConnectCore
import KafkaText
import Testing

@testable import ChangeCapture

/// Tests incremental snapshots and transaction metadata without a database.
@Suite struct SignalTests {
    // MARK: Signals

    @Test func parsesDebeziumSignals() throws {
        let data = #"""
            {"data-collections": ["public.birds"], "type": "incremental",
             "additional-conditions": [{"data-collection": "public.birds", "filter": "id > 5"}]}
            """#
        let birds = try NamePattern("public.birds")
        #expect(
            try Signal(type: "execute-snapshot", data: data)
                == .execute([birds], [.init(tables: birds, filter: "id > 5")], surrogateKey: nil))
        #expect(try Signal(type: "stop-snapshot", data: nil) == .stop([]))
        #expect(
            try Signal(type: "stop-snapshot", data: #"{"data-collections": ["a.b"]}"#)
                == .stop([NamePattern("a.b")]))
        #expect(try Signal(type: "pause-snapshot", data: "{}") == .pause)
        #expect(try Signal(type: "log", data: #"{"message": "at {}"}"#) == .log("at {}"))
    }

    @Test(arguments: [
        ("execute-snapshot", "{}", "must name tables"),
        ("execute-snapshot", "{", "not valid JSON"),
        ("execute-snapshot", "[]", "not a JSON object"),
        ("execute-snapshot", #"{"data-collections": ["a("]}"#, "not a valid regular expression"),
        ("execute-snapshot", #"{"data-collections": ["a"], "type": "eager"}"#, "'eager'"),
        ("stop-snapshot", #"{"type": "blocking"}"#, "'blocking'"),
        (
            "execute-snapshot",
            #"{"data-collections": ["a"], "additional-conditions": [{"filter": "x"}]}"#, "filter"
        ),
        ("log", "{}", "message"), ("dance", "{}", "unknown signal type 'dance'"),
    ])
    func reportsInvalidSignals(type: String, data: String, words: String) throws {
        let error = #expect(throws: DataError.self) { try Signal(type: type, data: data) }
        #expect(try #require(error).description.contains(words))
    }

    // MARK: Progress

    @Test func aBlockingSnapshotIsStoredInTheOffset() throws {
        let table =
            #"[{"incremental_snapshot_collections_id":"d.t","#
            + #""incremental_snapshot_collections_additional_condition":"id > 1","#
            + #""incremental_snapshot_collections_surrogate_key":null,"#
            + #""incremental_snapshot_collections_correlation_id":"one"}]"#
        let stored: ConnectMap = ["martlet.blocking.snapshot": .string(table)]
        let progress = try #require(SnapshotProgress(stored))
        #expect(progress.blocking.map(\.filter) == ["id > 1"] && progress.tables.isEmpty)
        #expect(progress.entries == stored.entries)
    }

    /// The bytes that Java serialized for `new Object[] {1, 10L, "x", 1, 2L, null, "x"}`.
    private let java = """
        aced0005757200135b4c6a6176612e6c616e672e4f626a6563743b90ce589f1073296c02000078700000000773\
        7200116a6176612e6c616e672e496e746567657212e2a0a4f781873802000149000576616c7565787200106a61\
        76612e6c616e672e4e756d62657286ac951d0b94e08b0200007870000000017372000e6a6176612e6c616e672e\
        4c6f6e673b8be490cc8f23df0200014a000576616c75657871007e0003000000000000000a7400017871007e00\
        047371007e000500000000000000027071007e0007
        """

    @Test(arguments: [65_535, 65_536]) func longKeysSurviveARoundTrip(length: Int) throws {
        let values: [JavaValue] = [.text(String(repeating: "k", count: length)), .long(1)]
        #expect(try JavaArray.values(JavaArray.bytes(values)) == values)
    }

    @Test func keysUseModifiedUTF8AndReadStandardUTF8() throws {
        let values: [JavaValue] = [.text("\0é€😀")]
        let start = JavaArray.bytes([.text("")]).dropLast()
        let modified = try #require(Hex.decode("0dc080c3a9e282aceda0bdedb880".utf8))
        #expect(JavaArray.bytes(values) == Array(start) + modified)
        #expect(try JavaArray.values(Array(start) + modified) == values)
        #expect(try JavaArray.values(Array(start) + [10] + Array("\0é€😀".utf8)) == values)
    }

    @Test func keysAreReadAndWrittenAsInJava() throws {
        let bytes = try #require(Hex.decode(java.utf8))
        let values: [JavaValue] = [
            .integer(1), .long(10), .text("x"), .integer(1), .long(2), .null, .text("x"),
        ]
        #expect(try JavaArray.values(bytes) == values)
        #expect(try JavaArray.values(JavaArray.bytes(values)) == values)
        // Compares the bytes up to the first value that Java writes as a back-reference.
        let first = JavaArray.bytes(Array(values[..<3]))
        #expect(first.count == 176 && Array(first[44...]) == Array(bytes[44..<176]))
        #expect(try JavaArray.values(JavaArray.bytes(nil)) == nil)
        for count in 0..<bytes.count {
            #expect(throws: JavaArray.Unreadable.self) {
                try JavaArray.values(Array(bytes[..<count]))
            }
        }
    }

    @Test func deeplyNestedSuperclassesAreUnreadable() {
        let descriptor: [UInt8] = [0x72] + [UInt8](repeating: 0, count: 13) + [0x78]
        var bytes: [UInt8] = [0xac, 0xed, 0, 5, 0x75]
        for _ in 0..<100_000 { bytes += descriptor }
        #expect(throws: JavaArray.Unreadable.self) { try JavaArray.values(bytes) }
    }

    @Test func snapshotResumesFromStoredProgress() throws {
        var progress = SnapshotProgress()
        #expect(progress.entries.isEmpty)
        let birds = TableName(schema: "public", name: "birds")
        let notes = TableName(schema: "public", name: "notes")
        progress.add(
            [
                .init(name: birds, filter: "id > 5", signal: "one"),
                .init(name: notes, surrogateKey: "n"),
            ],
            signal: "one")
        progress.lastKey = [.integer(3)]
        progress.maximumKey = [.integer(9)]
        let offset = ConnectMap(uniqueEntries: progress.entries)
        #expect(SnapshotProgress(offset) == progress)
        #expect(
            offset["incremental_snapshot_collections"]?.string?.hasPrefix(
                #"[{"incremental_snapshot_collections_id":"public.birds","#) == true)
        progress.remove { $0 == birds }
        #expect(progress.tables.map(\.name) == [notes] && progress.lastKey == nil)
        progress.finishTable()
        #expect(progress.entries.isEmpty && SnapshotProgress(ConnectMap()) == nil)
    }

    @Test func chunksAreSelectedByTheirKeys() {
        let statement = ChunkStatement(
            table: #"ONLY "a"."b""#, columns: [#""id""#, #""part""#, #""text""#],
            key: [#""id""#, #""part""#],
            filter: "text <> ''")
        #expect(
            statement.maximum
                == #"SELECT "id", "part", "text" FROM ONLY "a"."b" WHERE (text <> '') "#
                + #"ORDER BY "id" DESC, "part" DESC LIMIT 1"#)
        #expect(
            statement.chunk(
                after: ["'1'", "'o'''"], upTo: ["'7'", "'z'"], count: 5)
                == #"SELECT "id", "part", "text" FROM ONLY "a"."b" "#
                + #"WHERE ROW("id", "part") > ROW('1', 'o''') "#
                + #"AND ROW("id", "part") <= ROW('7', 'z') AND (text <> '') "#
                + #"ORDER BY "id", "part" LIMIT 5"#)
    }

    /// A commit may be in the log before other sessions see it.
    @Test func detectsTransactionsInvisibleToChunk() throws {
        var recent = RecentTransactions()
        for number: UInt64 in 1...3000 { recent.add(number) }
        #expect(recent.areAll { $0 <= 3000 })
        #expect(!recent.areAll { $0 != 2990 })
        #expect(recent.areAll { $0 != 5 })
    }

    // MARK: Transactions

    @Test func recordsAreCountedByTransactionAndTable() throws {
        let schema = ConnectSchema.struct([
            "op": .string, "transaction": TransactionEvents.blockSchema,
        ])
        func record() -> ConnectRecord {
            ConnectRecord(
                topic: "", value: .init(schema, .struct(ConnectStruct(schema, ["c", .null]))))
        }
        var events = try #require(
            TransactionEvents(captureSettings(["provide.transaction.metadata": "true"])))
        #expect(events.begin(id: "7:0", time: 0).topic == "shop.transaction")
        let a = "s.a"
        let b = "s.b"
        var orders: [[ConnectValue]] = []
        for (place, table) in [a, b, a].enumerated() {
            var record = record()
            events.count(&record, in: table, id: "7:\(place)")
            let block = record.value.value.struct?["transaction"]?.struct
            orders.append(try #require(block).values)
        }
        var tombstone = ConnectRecord(topic: "", value: .null)
        events.count(&tombstone, in: a, id: "7:9")
        #expect(
            orders == [
                ["7:0", .int64(1), .int64(1)], ["7:1", .int64(2), .int64(1)],
                ["7:2", .int64(3), .int64(2)],
            ])
        let end = events.end(id: "7:9", time: 5_000_000)
        let value = try #require(end.value.value.struct)
        #expect(Array(value.values[..<3]) == ["END", "7:9", .int64(3)])
        let counts = try #require(value["data_collections"]?.array)
        #expect(
            counts.compactMap { $0.struct?.values } == [["s.b", .int64(1)], ["s.a", .int64(2)]])
    }
}
