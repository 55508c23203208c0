import ChangeCapture
import ConnectCore
import KafkaText
import PostgresWire

/// A row event of the replication stream.
struct StreamedChange {
    let relation: UInt32
    /// The previous row or its replica identity; nil for an insert, or an unchanged identity.
    let old: RowText?
    /// Nil for a delete.
    let new: RowText?
    let operation: ChangeOperation

    /// Returns nil for other messages.
    init?(_ message: LogicalMessage) {
        switch message {
        case .insert(let id, let row): self.init(id, old: nil, new: row, .create)
        case .update(let id, let old, let row): self.init(id, old: old?.row, new: row, .update)
        case .delete(let id, let old): self.init(id, old: old.row, new: nil, .delete)
        default: return nil
        }
    }

    private init(_ relation: UInt32, old: RowText?, new: RowText?, _ operation: ChangeOperation) {
        self.relation = relation
        self.old = old
        self.new = new
        self.operation = operation
    }

    /// Returns a value of the new row. An unchanged large value is taken from the old row, if
    /// that has it.
    fileprivate func newValue(at index: Int) -> RowText.Value {
        let value = new?[index] ?? .null
        guard value == .unchanged, let previous = old?[index], previous != .null else {
            return value
        }
        return previous
    }
}

/// The positions of a copied table's columns in the rows of one announced relation.
struct StreamedLayout {
    let table: CopiedTable
    /// The index in streamed rows of each of the table's columns.
    private let indexes: [Int?]
    /// Whether streamed rows have the table's columns, and no two rows can have one key even
    /// within a transaction.
    private let isExact: Bool
    /// Whether updates and deletes report the previous key.
    private let reportsOldKeys: Bool

    init(_ relation: LogicalMessage.Relation, _ table: CopiedTable) {
        let entry = table.entry
        let indexes = entry.columns.map { column in
            relation.columns.firstIndex {
                $0.name.hasSameBytes(as: column.name) && $0.type == column.type
                    && $0.modifier == column.modifier
            }
        }
        let present = indexes.compactMap { $0 }
        self.table = table
        self.indexes = indexes
        // Only a partition may order its columns differently; otherwise names were swapped.
        isExact =
            present.count == relation.columns.count
            && (relation.id != entry.id || present == present.sorted())
            && indexes.indices.allSatisfy { indexes[$0] != nil || !table.format.usesColumn(at: $0) }
            && entry.members.contains { $0.id == relation.id } && entry.key?.isDeferrable != true
        reportsOldKeys = table.key.allSatisfy {
            indexes[$0].map { relation.columns[$0].isKey } ?? false
        }
    }

    /// Returns the records of a change; nil if they would not describe the row exactly.
    func records(of change: StreamedChange, _ records: ChangeRecords, source: ConnectValue)
        -> [ConnectRecord]?
    {
        guard isExact, reportsOldKeys || change.operation == .create else { return nil }
        let format = table.format
        do throws(DataError) {
            var old: TableFormat.Row?
            if let text = change.old { old = try row { text[$0] } }
            if change.new == nil { return old.map { records.delete(format, $0, source: source) } }
            let new = try row(change.newValue)
            return change.operation == .create
                ? records.create(format, new, source: source)
                : records.update(format, old: old, new: new, source: source)
        } catch { return nil }
    }

    /// Returns the keys whose rows a change affects; nil if the stream does not identify them.
    func keys(of change: StreamedChange) -> [[RowText.Value]]? {
        let key = table.key.compactMap { indexes[$0] }
        guard key.count == table.key.count, reportsOldKeys || change.operation == .create else {
            return nil
        }
        var keys: [[RowText.Value]] = []
        if let old = change.old { keys.append(key.map { old[$0] }) }
        if change.new != nil { keys.append(key.map(change.newValue)) }
        return keys.contains { $0.contains(.unchanged) } ? nil : keys
    }

    private func row(_ value: (Int) -> RowText.Value) throws(DataError) -> TableFormat.Row {
        try table.relation.row { indexes[$0].map(value) ?? .null }
    }
}
