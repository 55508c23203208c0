/// The server's description of a result column.
public struct ResultColumn: Sendable, Equatable {
    public let name: String
    /// The `pg_class.oid` of the source table; 0 for a computed column.
    public let table: UInt32
    /// The column's `pg_attribute.attnum` in that table.
    public let number: Int16
    /// The `pg_type.oid`; for a domain, that of its base type.
    public let type: UInt32
    /// Length or precision, as `pg_attribute.atttypmod`.
    public let modifier: Int32

    public init(name: String, table: UInt32, number: Int16, type: UInt32, modifier: Int32) {
        self.name = name
        self.table = table
        self.number = number
        self.type = type
        self.modifier = modifier
    }

    /// Parses the columns of a RowDescription message.
    public static func columns(
        rowDescription body: [UInt8]
    ) throws(PostgresError) -> [ResultColumn] {
        var reader = MessageReader(body)
        var columns: [ResultColumn] = []
        for _ in 0..<max(0, try reader.integer(Int16.self)) {
            let name = try reader.text()
            let table = try reader.integer(UInt32.self)
            let number = try reader.integer(Int16.self)
            let type = try reader.integer(UInt32.self)
            _ = try reader.range(2)
            let modifier = try reader.integer(Int32.self)
            _ = try reader.range(2)
            columns.append(
                ResultColumn(
                    name: name, table: table, number: number, type: type, modifier: modifier))
        }
        return columns
    }
}
