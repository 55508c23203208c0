import ConnectCore
import KafkaWire
import Testing

@testable import MySQLCore

/// Kills a reader at random records, and restarts it from a random offset that was stored.
@Suite struct KillTests {
    /// The layouts of a binlog.
    enum Flavor: CaseIterable { case anonymous, gtids, compressed, mariaDB }

    /// An event, with the number of records for each of its rows or for its statement.
    private struct Entry {
        let file: String
        let event: BinlogEvent
        var gtid: GTID?
        var records: [Int] = []
        /// The number of columns that the table has after the event.
        var columns = 1
    }

    /// A record by its event, its row and its index among the row's records.
    private struct Record: Equatable {
        let entry: Int
        var row = 0
        var part = 0
    }

    /// Generates transactions, DDL statements and rotations.
    private struct Binlog {
        var entries: [Entry] = []
        let flavor: Flavor
        private var random: SplitMix64
        private var file = 1
        private var position = Int64(4)
        private var columns = 1
        private var gtid: GTID?

        init(_ flavor: Flavor, _ random: SplitMix64) {
            self.flavor = flavor
            self.random = random
            for number in 1...UInt64(12) {
                if Int.random(in: 0..<5, using: &self.random) == 0 { rotate() }
                addTransaction(number)
            }
        }

        private mutating func rotate() {
            file += 1
            position = 4
            gtid = nil
            for body in [
                BinlogEvent.Body.rotate(file: "b.\(file)", position: 4), .formatDescription,
            ] {
                entries.append(Entry(file: "b.\(file)", event: KillTests.event(body)))
            }
        }

        private mutating func add(
            _ body: BinlogEvent.Body, _ records: [Int] = [], advances: Bool = true
        ) {
            let event = KillTests.event(body, position..<position + 10)
            entries.append(
                Entry(
                    file: "b.\(file)", event: event, gtid: gtid, records: records, columns: columns)
            )
            if advances { position += 10 }
        }

        private mutating func addTransaction(_ number: UInt64) {
            let kind = Int.random(in: 0..<6, using: &random)
            if flavor == .mariaDB {
                let own = GTID(source: "0", serverID: 1, number: number)
                gtid = own
                add(.mariaDBGTID(own, isStandalone: kind < 2))
            } else {
                gtid = flavor == .anonymous ? nil : GTID(source: KillTests.uuid, number: number)
                add(.gtid(gtid, commitTime: nil))
            }
            let advances = flavor != .compressed
            if kind >= 2, flavor != .mariaDB { add(KillTests.query("BEGIN"), advances: advances) }
            if kind < 3 {
                // The third kind is CREATE TABLE … SELECT, the only DDL within a transaction.
                columns += 1
                let all = (1...columns).map { "c\($0) INT" }.joined(separator: ", ")
                let statement = KillTests.query(
                    kind < 2
                        ? "ALTER TABLE t ADD c\(columns) INT" : "CREATE OR REPLACE TABLE t (\(all))"
                )
                add(
                    statement, [Int.random(in: 1...2, using: &random)],
                    advances: advances || kind < 2)
                if kind < 2 { return }
            }
            for _ in 0..<Int.random(in: 0...3, using: &random) {
                if Bool.random(using: &random) { add(.rowsQuery([]), advances: advances) }
                let rows = (0...Int.random(in: 0...2, using: &random)).map { _ in
                    Int.random(in: 0...3, using: &random)
                }
                add(.other, rows, advances: advances)
            }
            add(kind == 5 ? KillTests.query("COMMIT") : .commit)
        }

        /// Returns the indexes of the events that a server sends after an offset.
        func stream(from offset: BinlogOffset) -> [Int] {
            guard let read = offset.gtids else {
                let first = entries.firstIndex {
                    $0.file == offset.file && $0.event.range?.lowerBound ?? -1 >= offset.position
                        || Int($0.file.dropFirst(2)) ?? 0 > Int(offset.file.dropFirst(2)) ?? 0
                }
                return Array((first ?? entries.count)..<entries.count)
            }
            return entries.indices.filter { entries[$0].gtid.map(read.contains) != true }
        }
    }

    private static let uuid = "3e11fa47-71ca-11e1-9e33-c80aa9429562"
    private let table = TableID(database: "d", name: "t")

    private static func event(_ body: BinlogEvent.Body, _ range: Range<Int64>? = nil) -> BinlogEvent
    {
        BinlogEvent(timestamp: 1, serverID: 1, range: range, body: body)
    }

    private static func query(_ text: String) -> BinlogEvent.Body {
        .query(.init(thread: 1, database: "d", statement: Array(text.utf8)[...]))
    }

    /// Reads from an offset until `limit` events have been processed. Returns the records, with nil
    /// for an offset without a record, and appends to the history.
    private func run(
        _ binlog: Binlog, from offset: BinlogOffset, limit: Int, _ history: inout [HistoryRecord]
    ) throws -> [(record: Record?, offset: BinlogOffset)] {
        var first = SchemaCatalog()
        _ = first.apply("CREATE TABLE t (c1 INT)", database: "d")
        var replay = HistoryReplay(first, server: "s", dialect: SQLDialect(), upTo: offset) { _ in
            true
        }
        for record in history { try replay.take(record) }
        var catalog = replay.catalog
        var cursor = BinlogCursor(
            from: offset, tracksGTIDs: offset.gtids != nil, isMariaDB: binlog.flavor == .mariaDB)
        let file = offset.gtids == nil ? offset.file : "b.1"
        for body in [BinlogEvent.Body.rotate(file: file, position: 4), .formatDescription] {
            _ = cursor.enter(Self.event(body), nil)
            _ = cursor.leave(Self.event(body), nil)
        }
        var found: [(record: Record?, offset: BinlogOffset)] = []
        for index in binlog.stream(from: offset).prefix(limit) {
            let entry = binlog.entries[index]
            var text: String?
            if case .query(let query) = entry.event.body { text = query.statement.utf8String }
            let kind = text.map { StatementKind($0, database: "d", dialect: SQLDialect()) }
            if cursor.enter(entry.event, kind), let offset = cursor.offsetOfBegin {
                found.append((Record(entry: index), offset))
            }
            if kind == .definition, let text {
                let position = try cursor.historyPosition.historyPosition(gtid: cursor.gtid)
                history += catalog.apply(text, database: "d").map {
                    HistoryRecord(
                        $0, server: "s", position: position, milliseconds: 0, serverCharset: nil,
                        includesComments: false)
                }
            }
            for (row, count) in entry.records.enumerated() where !cursor.wasEmitted(row: Int64(row))
            {
                #expect(catalog[table]?.columns.count == entry.columns)
                for part in 0..<count {
                    let offset =
                        kind == nil
                        ? cursor.offset(ofRow: Int64(row), isLast: part == count - 1)
                        : cursor.offsetOfStatement(isLast: part == count - 1)
                    found.append((Record(entry: index, row: row, part: part), offset))
                }
            }
            if cursor.leave(entry.event, kind) != nil {
                found.append((Record(entry: index), cursor.committed))
            }
            if !cursor.isInTransaction { found.append((nil, cursor.committed)) }
        }
        return found
    }

    @Test(arguments: Flavor.allCases, 0..<UInt64(25))
    func aRestartRepeatsAtMostOneRowAndLosesNothing(flavor: Flavor, seed: UInt64) throws {
        var random = SplitMix64(seed: seed)
        let binlog = Binlog(flavor, SplitMix64(seed: random.next()))
        var offset = BinlogOffset(file: "b.1", position: 4)
        if flavor != .anonymous {
            offset.gtids = GTIDSet(flavor == .mariaDB ? "1-1-1" : "\(Self.uuid):99")
        }
        var history = [HistoryRecord]()
        var unused = [HistoryRecord]()
        let all = try run(binlog, from: offset, limit: .max, &unused).compactMap(\.record)
        try #require(all.count > 12)
        var next = 0
        for kill in 0...12 {
            let limit = kill == 12 ? .max : Int.random(in: 0..<30, using: &random)
            let found = try run(binlog, from: offset, limit: limit, &history)
            let records = found.compactMap(\.record)
            // The run starts with the first row that is not completely stored.
            if next < all.count { next -= all[next].part }
            try #require(all[next...].starts(with: records), "after \(offset)")
            let stored = found.prefix(
                kill == 12 ? .max : Int.random(in: 0...found.count, using: &random))
            next += stored.count { $0.record != nil }
            if let last = stored.last {
                offset = try #require(
                    PlainJSON.value(PlainJSON.bytes(.map(last.offset.map())))?.map.flatMap {
                        BinlogOffset($0)
                    })
            }
        }
        #expect(next == all.count)
    }

    @Test func reportsOnlyTheCommitOfAnUnseenXATransaction() {
        var prepared = PreparedTransactions()
        let bodies: [BinlogEvent.Body] = [
            .gtid(nil, commitTime: nil), .prepare(xid: "x'61',x'',1"),
            Self.query("XA COMMIT X'61',X'',1"), Self.query("XA ROLLBACK X'62',X'',1"),
            Self.query("XA COMMIT X'61',X'',1"), .prepare(xid: "x'63',x'',1"),
        ]
        let unseen = bodies.map { prepared.take(Self.event($0, 50..<60), in: "b.2") }
        #expect(unseen == [nil, nil, nil, nil, "x'61',x'',1", nil])
        let start = prepared.starts["x'63',x'',1"]
        #expect(start?.precedes(BinlogOffset(file: "b.2", position: 50)) == false)
        #expect(start?.precedes(BinlogOffset(file: "b.2", position: 90)) == true)
    }
}
