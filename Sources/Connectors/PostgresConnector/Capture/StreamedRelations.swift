import ChangeCapture
import ConnectCore
import Logging
import PostgresWire

/// The tables that the replication stream has announced, with the formats of their rows.
struct StreamedRelations {
    private let settings: PostgresSourceSettings
    private let control: PostgresConnection
    private let log: Logger
    private var types: PostgresTypes
    private var formats: [UInt32: RelationFormat] = [:]
    /// The key columns of each captured relation, for changes that are read after it was dropped.
    private var keys: [UInt32: [String]] = [:]
    /// Partitions whose changes are produced under the name of a partitioned table.
    private var routedPartitions: Set<UInt32> = []
    /// The relation id of the signal table, once the stream has announced it.
    private(set) var signalTable: UInt32?

    /// - Parameter control: the connection for catalog queries.
    init(_ settings: PostgresSourceSettings, _ control: PostgresConnection, _ log: Logger)
        async throws
    {
        self.settings = settings
        self.control = control
        self.log = log
        types = try await PostgresTypes(control)
    }

    /// The format of a relation; nil if it is not captured.
    subscript(id: UInt32) -> RelationFormat? { formats[id] }

    /// Builds the format of a relation, from its message and the current catalog.
    ///
    /// - Returns: the table under whose name its changes are produced, if that table is copied.
    ///   Such a relation has no format here.
    mutating func register(_ relation: LogicalMessage.Relation) async throws -> TableName? {
        let name = TableName(schema: relation.schema, name: relation.name)
        if name == settings.capture.signalTable { signalTable = relation.id }
        let ancestors = try await control.ancestors(ofRelation: relation.id)
        routedPartitions.remove(relation.id)
        let destination = settings.destination(of: [name] + ancestors)
        guard let table = destination, !settings.capture.isCopied(table) else {
            formats[relation.id] = nil
            return destination
        }
        if table != name { routedPartitions.insert(relation.id) }
        if !relation.columns.allSatisfy({ types.has($0.type) }) {
            types = try await PostgresTypes(control)
        }
        let known = try await TableColumns(table, control)
        let identity = relation.hasFullIdentity ? [] : relation.columns.filter(\.isKey).map(\.name)
        let key =
            known.columns.isEmpty
            ? keys[relation.id] ?? identity : try await known.recordKey(of: table, control)
        let new = try RelationFormat(
            table, streamed: relation.columns, known: known,
            ancestors: Array(ancestors.drop { table != name && $0 != table }), key: key, settings,
            types, log)
        if formats[relation.id]?.format.envelope != new.format.envelope {
            new.format.warnOfUnmaskedColumns()
        }
        formats[relation.id] = new
        keys[relation.id] = key
        return nil
    }

    /// Returns the captured tables that a TRUNCATE affects. A partitioned table counts as truncated
    /// only if all of its partitions were.
    func truncatedTables(_ ids: [UInt32]) async throws -> [TableFormat] {
        var tables: [TableFormat] = []
        var parents: Set<TableName> = []
        for id in ids {
            guard let format = formats[id]?.format else { continue }
            if routedPartitions.contains(id) {
                guard parents.insert(format.table).inserted,
                    Set(try await control.leafPartitions(of: format.table)).isSubset(of: ids)
                else { continue }
            }
            tables.append(format)
        }
        return tables
    }
}
