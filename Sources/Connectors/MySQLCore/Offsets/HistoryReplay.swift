import ConnectCore
import KafkaText

/// Rebuilds the catalog at an offset from the records of a schema history.
package struct HistoryReplay {
    package private(set) var catalog: SchemaCatalog
    /// Whether any record has been applied.
    package private(set) var isFound = false
    /// The position of the last snapshot; nil if the history has none.
    package private(set) var snapshot: BinlogOffset?
    private let server: String
    private let dialect: SQLDialect
    private let start: BinlogOffset?
    private let end: BinlogOffset
    private let isRelevant: (String) -> Bool
    /// The positions and statements of Debezium's records, which it repeats after a crash.
    private var adopted: Set<[UTF8Key]> = []

    /// - Parameters:
    ///   - server: the connector's `topic.prefix`.
    ///   - start: an offset up to which records are ignored.
    ///   - isRelevant: whether the transactions of a GTID's origin are read.
    package init(
        _ empty: SchemaCatalog, server: String, dialect: SQLDialect,
        after start: BinlogOffset? = nil,
        upTo end: BinlogOffset, isRelevant: @escaping (String) -> Bool
    ) {
        catalog = empty
        self.server = server
        self.dialect = dialect
        self.start = start
        self.end = end
        self.isRelevant = isRelevant
    }

    /// Applies the next record, unless its statement will be streamed again.
    ///
    /// - Throws: `DataError` if the record is invalid.
    package mutating func take(_ record: HistoryRecord) throws(DataError) {
        guard record.server.hasSameBytes(as: server) else { return }
        let fields = record.position.flatMap { PlainJSON.value(JSONValue.object($0).bytes)?.map }
        guard let fields, let position = BinlogOffset(fields) else {
            throw DataError("its position is not a binlog offset")
        }
        let gtid = fields[BinlogOffset.gtidKey]?.string.flatMap { GTIDSet($0) }
        guard end.includes(position, gtid: gtid, isRelevant),
            start?.includes(position, gtid: gtid, isRelevant) != true
        else { return }
        isFound = true
        if record.startsSnapshot {
            snapshot = position
            adopted = []
        }
        // Martlet's positions in the stream have an identity. Its snapshots have the server's own
        // statements, for which both methods have the same result.
        guard position.identity == nil else { return try catalog.replay(record, dialect: dialect) }
        let key = [position.description, record.statement, record.tableNames].map { UTF8Key($0) }
        guard fields["snapshot"] != nil || adopted.insert(key).inserted else { return }
        try catalog.adopt(record, dialect: dialect)
    }
}
