import ConnectCore
import KafkaText

/// The remaining work of incremental snapshots. It is stored in the offset, with the same field
/// names as in Debezium.
package struct SnapshotProgress: Sendable, Equatable {
    /// A table that a signal requested.
    package struct Table: Sendable, Equatable {
        package let name: TableName
        /// An SQL condition that selects the rows to read.
        package var filter: String?
        /// The column by which to order the rows instead of the key.
        package var surrogateKey: String?
        /// The id of the signal that requested the table.
        var signal: String?

        /// Returns the columns by which to order the rows.
        ///
        /// - Throws: `DataError` if the table does not exist or has no such columns.
        package func order(
            columns: [String], primaryKey: [String], _ filters: CaptureFilters
        ) throws(DataError) -> [String] {
            guard !columns.isEmpty else { throw DataError("the table does not exist") }
            if let surrogateKey {
                if columns.containsBytes(of: surrogateKey) { return [surrogateKey] }
                throw DataError("the table has no column \(surrogateKey) (surrogate-key)")
            }
            let key = filters.messageKey(of: name, columns: columns) ?? primaryKey
            guard key.isEmpty else { return key }
            throw DataError(
                "the table has no primary key, which an incremental snapshot needs to read rows in "
                    + "order")
        }
    }

    /// The remaining tables; the first is being read.
    package private(set) var tables: [Table] = []
    /// The tables of blocking snapshots, which start again after a restart.
    package internal(set) var blocking: [Table] = [] {
        didSet { blockingText = Self.text(blocking) }
    }
    private var blockingText = ""
    /// The key of the last emitted row; nil before the first.
    var lastKey: [JavaValue]?
    /// The largest key when the table's snapshot started. Later rows are captured from the WAL.
    var maximumKey: [JavaValue]?
    /// The ID of the last signal that added tables to the snapshot.
    private(set) var signal: String?
    /// The serialized table list, cached because every row's offset includes it.
    private var tablesText = ""

    init() {}

    mutating func add(_ new: [Table], signal: String) {
        tables += new
        self.signal = signal
        tablesText = text
    }

    /// Advances to the next table.
    mutating func finishTable() {
        lastKey = nil
        maximumKey = nil
        tables.removeFirst()
        tablesText = text
        if tables.isEmpty { signal = nil }
    }

    /// Removes tables from the snapshot.
    mutating func remove(where isUnwanted: (TableName) -> Bool) {
        guard let first = tables.first else { return }
        tables = [first] + tables.dropFirst().filter { !isUnwanted($0.name) }
        tablesText = text
        if isUnwanted(first.name) { finishTable() }
    }

    // MARK: Storage

    private static let prefix = "incremental_snapshot"
    private static let idKey = prefix + "_collections_id"
    private static let filterKey = prefix + "_collections_additional_condition"
    private static let surrogateKey = prefix + "_collections_surrogate_key"
    private static let signalKey = prefix + "_collections_correlation_id"

    /// The field with the tables of blocking snapshots, which Debezium ignores.
    private static let blockingKey = "martlet.blocking.snapshot"

    /// The entries to append to an offset; empty if no tables remain.
    package var entries: [ConnectMap.Entry] {
        let own: [ConnectMap.Entry] =
            blocking.isEmpty ? [] : [.init(.string(Self.blockingKey), .string(blockingText))]
        guard !tables.isEmpty else { return own }
        return own + [
            .init(.string(Self.prefix + "_primary_key"), Self.stored(lastKey)),
            .init(.string(Self.prefix + "_maximum_key"), Self.stored(maximumKey)),
            .init(.string(Self.prefix + "_collections"), .string(tablesText)),
            .init(
                .string(Self.prefix + "_correlation_id"), signal.map { .string($0) } ?? .null),
        ]
    }

    /// Restores the progress from a source offset. Returns nil if it has no snapshot in progress.
    init?(_ offset: ConnectMap) {
        tables = Self.tables(offset[Self.prefix + "_collections"])
        blocking = Self.tables(offset[Self.blockingKey])
        guard !tables.isEmpty || !blocking.isEmpty else { return nil }
        if !blocking.isEmpty { blockingText = Self.text(blocking) }
        tablesText = self.text
        signal = offset[Self.prefix + "_correlation_id"]?.string
        maximumKey = Self.key(offset[Self.prefix + "_maximum_key"])
        // Without a maximum key, the table is read again from the start.
        if maximumKey != nil { lastKey = Self.key(offset[Self.prefix + "_primary_key"]) }
    }

    private static func tables(_ stored: ConnectValue?) -> [Table] {
        let found = stored?.string.flatMap { PlainJSON.value(Array($0.utf8))?.array } ?? []
        return found.compactMap { entry in
            guard let table = entry.map, let name = table[idKey]?.string else { return nil }
            return Table(
                name: TableName(name), filter: table[filterKey]?.string,
                surrogateKey: table[surrogateKey]?.string, signal: table[signalKey]?.string)
        }
    }

    private var text: String { Self.text(tables) }

    private static func text(_ tables: [Table]) -> String {
        let entries = tables.map { table -> ConnectValue in
            .map([
                Self.idKey: .string(table.name.description),
                Self.filterKey: table.filter.map { .string($0) } ?? .null,
                Self.surrogateKey: table.surrogateKey.map { .string($0) } ?? .null,
                Self.signalKey: table.signal.map { .string($0) } ?? .null,
            ])
        }
        return String(decoding: PlainJSON.bytes(.array(entries)), as: UTF8.self)
    }

    private static func stored(_ key: [JavaValue]?) -> ConnectValue {
        .string(Hex.encode(JavaArray.bytes(key)))
    }

    /// Decodes a stored key. Returns nil if it is missing or has values of unsupported types.
    private static func key(_ stored: ConnectValue?) -> [JavaValue]? {
        guard let text = stored?.string, let bytes = Hex.decode(text.utf8) else { return nil }
        do throws(JavaArray.Unreadable) {
            return try JavaArray.values(bytes)
        } catch { return nil }
    }
}
