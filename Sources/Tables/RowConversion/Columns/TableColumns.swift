import Iceberg

/// The parts of a table's metadata and configs that decide how its columns can change.
package struct TableColumns: Equatable {
    package var schema: IcebergSchema
    /// The highest field ID that the table has ever used.
    package var lastID: Int
    /// The names of partition fields, which a column must not take.
    package var reservedNames: [String] = []
    /// The first ID of the columns that the writer may rename or give another type. Those below it
    /// are from the user, or from a version that changed no column.
    package var firstOwnID = Int.max
    /// The columns that keep their names and types in any case, such as those of the partitioning.
    package var fixedIDs: Set<Int> = []
    /// The dotted paths that the partitioning needs as dates or timestamps.
    package var timePaths: [String] = []
    /// Whether the rows are those of a database table.
    var isChange = false

    package init(schema: IcebergSchema, lastID: Int = 0) {
        self.schema = schema
        self.lastID = max(lastID, schema.highestFieldID)
    }

    /// Returns whether the writer may rename a column or change its type.
    func isOwn(_ id: Int) -> Bool { id >= firstOwnID && !fixedIDs.contains(id) }

    /// The number of primitive columns that `RowLimits.columns` still allows.
    var remainingColumns: Int {
        func leaves(_ field: IcebergField) -> Int {
            field.type.isPrimitive ? 1 : field.type.children.reduce(0) { $0 + leaves($1) }
        }
        return schema.fields.reduce(RowLimits.columns) {
            KafkaColumns.contains($1.name) ? $0 : $0 - leaves($1)
        }
    }

    /// Adds `KafkaColumns.overflow`, unless the table has it.
    mutating func addOverflow() {
        guard !schema.fields.contains(where: { $0.name == KafkaColumns.overflow }) else { return }
        lastID += 1
        schema.fields.append(IcebergField(id: lastID, name: KafkaColumns.overflow, type: .string))
    }
}
