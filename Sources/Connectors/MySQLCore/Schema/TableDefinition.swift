import KafkaText

/// The qualified name of a table. Names are compared by their bytes.
package struct TableID: Sendable, Hashable, CustomStringConvertible {
    @ComparedByBytes package var database: String
    @ComparedByBytes package var name: String

    package init(database: String, name: String) {
        self.database = database
        self.name = name
    }

    package var description: String { "\(database).\(name)" }
    /// The name as it is written in SQL.
    package var quoted: String { "\(database.quotedName).\(name.quotedName)" }
}

/// A column, described as in Debezium's schema history.
package struct ColumnDefinition: Sendable, Equatable {
    package var name: String
    /// The type in upper case as it was declared, without its length, such as `INT UNSIGNED`.
    package var typeName: String
    /// Nil unless the type is a character type.
    package var charset: String?
    /// The length, the precision, or the number of fractional digits of a time.
    package var length: Int?
    package var scale: Int?
    package var isOptional = true
    /// Whether the column has AUTO_INCREMENT or ON UPDATE.
    package var isGenerated = false
    package var comment: String?
    /// The default's literal without its quotes, and with its escapes as they were written.
    package var defaultExpression: String?
    /// The members of an ENUM or SET, as quoted literals.
    package var members: [String] = []

    /// The family of the type; nil if the type is unknown.
    package var kind: TypeKind? { TypeKind(typeName) }
    package var isUnsigned: Bool { typeName.split(separator: " ").contains("UNSIGNED") }

    /// Whether the column has this name. Column names are not case-sensitive.
    package func isNamed(_ other: String) -> Bool {
        name.hasSameBytes(as: other) || name.lowercased().hasSameBytes(as: other.lowercased())
    }
}

/// A table, described as in Debezium's schema history.
package struct TableDefinition: Sendable, Equatable {
    /// The maximum number of columns, which is also the server's.
    package static let maxColumns = 4096

    package var columns: [ColumnDefinition] = []
    /// The primary key or, in its absence, the first suitable unique key.
    package var key: [String] = []
    /// The default character set of new columns.
    package var charset: String?
    package var comment: String?
    /// Whether Debezium's history has derived the character sets, which it may have done wrongly.
    package var isInherited = false

    /// Returns whether both tables have the same column names in the same order.
    package func hasColumnNames(of other: TableDefinition) -> Bool {
        columns.elementsEqual(other.columns) { $0.isNamed($1.name) }
    }

    /// Returns the table with the character sets of the server's own definition.
    package func withCharsets(of other: TableDefinition) -> TableDefinition {
        var table = self
        table.charset = other.charset
        table.isInherited = false
        for (index, column) in columns.enumerated() where column.charset != nil {
            table.columns[index].charset =
                other.index(of: column.name).flatMap { other.columns[$0].charset } ?? column.charset
        }
        return table
    }

    /// Returns the position of a column.
    package func index(of name: String) -> Int? { columns.firstIndex { $0.isNamed(name) } }

    /// Gives the table's character set to the character columns that have none.
    mutating func resolveCharsets() {
        for index in columns.indices where columns[index].charset == nil {
            if columns[index].kind?.hasCharset == true { columns[index].charset = charset }
        }
    }
}

/// The families of column types, each of which has several names.
package enum TypeKind: Sendable, Equatable {
    case integer(size: Int)
    case boolean, float, double, real, decimal, bit
    case date, time, dateTime, timestamp, year
    case char, varchar, text, binary, varbinary, blob
    case enumeration, set, json, point, geometry, vector
    /// MariaDB's types.
    case uuid, inet4, inet6

    private static let names: [String: TypeKind] = {
        let groups: [(TypeKind, String)] = [
            (.integer(size: 1), "TINYINT INT1"), (.integer(size: 2), "SMALLINT INT2"),
            (.integer(size: 3), "MEDIUMINT MIDDLEINT INT3"),
            (.integer(size: 4), "INT INTEGER INT4"), (.integer(size: 8), "BIGINT INT8 SERIAL"),
            (.boolean, "BOOL BOOLEAN"), (.float, "FLOAT FLOAT4"), (.double, "DOUBLE FLOAT8"),
            (.real, "REAL"), (.decimal, "DECIMAL DEC FIXED NUMERIC"), (.bit, "BIT"),
            (.date, "DATE"), (.time, "TIME"), (.dateTime, "DATETIME"), (.timestamp, "TIMESTAMP"),
            (.year, "YEAR"), (.char, "CHAR CHARACTER NCHAR NATIONAL"),
            (.varchar, "VARCHAR VARCHARACTER NVARCHAR"),
            (.text, "TINYTEXT TEXT MEDIUMTEXT LONGTEXT LONG"), (.binary, "BINARY"),
            (.varbinary, "VARBINARY"), (.blob, "TINYBLOB BLOB MEDIUMBLOB LONGBLOB"),
            (.enumeration, "ENUM"), (.set, "SET"), (.json, "JSON"), (.point, "POINT"),
            (.geometry, "GEOMETRY LINESTRING POLYGON MULTIPOINT MULTILINESTRING MULTIPOLYGON"),
            (.geometry, "GEOMETRYCOLLECTION GEOMCOLLECTION"), (.vector, "VECTOR"),
            (.uuid, "UUID"), (.inet4, "INET4"), (.inet6, "INET6"),
        ]
        let pairs = groups.flatMap { kind, names in
            names.split(separator: " ").map { (String($0), kind) }
        }
        return Dictionary(pairs) { first, _ in first }
    }()

    init?(_ typeName: String) {
        let words = typeName.split(separator: " ")
        guard let first = words.first, let kind = Self.names[String(first)] else { return nil }
        if kind == .char, words.contains("VARYING") || words.contains("VARCHAR") {
            self = .varchar
        } else {
            self = words.contains("VARBINARY") && kind == .text ? .blob : kind
        }
    }

    /// Whether values are strings in a character set.
    package var hasCharset: Bool { [.char, .varchar, .text, .enumeration, .set].contains(self) }
}

extension ColumnDefinition {
    var isNational: Bool { typeName.hasPrefix("N") && (kind == .char || kind == .varchar) }

    /// The constant of `java.sql.Types` that Debezium reports for the type.
    package var jdbcType: Int32 {
        switch kind {
        case .integer(let size): size <= 2 ? 5 : size == 8 ? -5 : 4
        case .year: 4
        case .boolean: 16
        case .float: 6
        case .real: 7
        case .double: 8
        case .decimal: typeName.hasPrefix("NUMERIC") ? 2 : 3
        case .bit: -7
        case .date: 91
        case .time: 92
        case .dateTime: 93
        case .timestamp: 2014
        case .char, .enumeration, .set: isNational ? -15 : 1
        case .varchar, .text: isNational ? -9 : 12
        case .binary: -2
        case .varbinary: -3
        case .blob: 2004
        case .json, .point, .geometry, .vector, .uuid, .inet4, .inet6, nil: 1111
        }
    }
}

extension String {
    /// The string as a quoted SQL identifier.
    package var quotedName: String { enclosed(in: UInt8(ascii: "`")) }

    /// Returns the string in quotes, with each quote within it doubled.
    func enclosed(in quote: UInt8) -> String {
        String(
            decoding: [quote] + utf8.flatMap { $0 == quote ? [$0, $0] : [$0] } + [quote],
            as: UTF8.self)
    }
}
