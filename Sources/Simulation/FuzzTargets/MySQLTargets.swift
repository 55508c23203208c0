import KafkaText
import MySQLCore

/// Fuzz targets for the parsers of the MySQL source.
let mysqlTargets = [
    FuzzTarget("mysql-packets", fuzzPackets), FuzzTarget("mysql-binlog", fuzzBinlog),
    FuzzTarget("mysql-ddl", fuzzDDL),
]

/// Checks that splitting is independent of fragmentation, and passes the payloads to the parsers
/// of the handshake and of results.
private func fuzzPackets(_ bytes: RawSpan) {
    let bytes = bytes.toArray()
    var whole = PacketSplitter()
    var pieces = PacketSplitter()
    let payloads = (try? whole.take(bytes)) ?? []
    require(
        payloads == bytes.flatMap { (try? pieces.take([$0])) ?? [] },
        "the payloads depend on how the input was split")
    var handshake = MySQLHandshake(
        user: "u", password: "p", encryption: .preferred, retrievesPublicKey: true)
    var response = QueryResponse()
    for payload in payloads {
        _ = try? handshake.take(payload)
        guard let row = try? response.take(payload) else { continue }
        require(row.values.count == response.columns.count, "a row lacks columns")
    }
}

/// Decodes packets as a binlog stream, including the rows of its tables.
private func fuzzBinlog(_ bytes: RawSpan) {
    var splitter = PacketSplitter()
    var decoder = BinlogDecoder()
    var types: [StoredType] = []
    func take(_ event: BinlogEvent) throws(MySQLError) {
        switch event.body {
        case .tableMap(let map): types = try map.columns().map(\.type)
        case .rows(let rows):
            var images = try rows.images(types)
            while !images.isAtEnd {
                for case .json(let document) in try images.next() {
                    _ = try BinaryJSON.text(of: document)
                }
            }
        case .transactionPayload(let payload):
            let events = PayloadReader(payload, maxEventSize: 1 << 20)
            while let inner = try decoder.nextEvent(in: events, of: event) { try take(inner) }
        case .previousGTIDs(let set):
            require(GTIDSet(set.description) == set, "a GTID set changed in a round trip")
        default: break
        }
    }
    for payload in (try? splitter.take(bytes.toArray())) ?? [] {
        if let event = try? decoder.event(payload) { try? take(event) }
    }
}

/// Applies each line as a statement, and checks that the history restores each changed table.
private func fuzzDDL(_ bytes: RawSpan) {
    var catalog = SchemaCatalog()
    var temporary = TemporaryTables()
    let dialect = SQLDialect(isMariaDB: true)
    for line in bytes.toArray().split(separator: 10) {
        _ = StatementKind(line.utf8String, database: "d", dialect: dialect)
        temporary.note(line.utf8String, database: "d", dialect: dialect, thread: 1)
        if let stored = try? HistoryRecord(parsing: Array(line)) {
            try? catalog.adopt(stored, dialect: dialect)
            try? catalog.replay(stored, dialect: dialect)
        }
        for change in catalog.apply(line.utf8String, database: "d", dialect: dialect) {
            guard change.kind == .create, let table = change.table else { continue }
            var restored = SchemaCatalog()
            let record = HistoryRecord(
                change, server: "s", position: [:], milliseconds: 0, serverCharset: nil,
                includesComments: true)
            try? restored.replay(record, dialect: dialect)
            require(restored[table] == change.definition, "the history changed a definition")
        }
    }
}
