import ChangeCapture

/// The name, size and scale that PostgreSQL's JDBC driver reports for a type.
extension DeclaredType {
    private static let characterTypes = ["text", "varchar", "bpchar", "char", "name", "citext"]
    private static let fixedLengths = [
        "bool": 1, "char": 1, "int2": 5, "int4": 10, "oid": 10, "int8": 19, "float4": 8,
        "float8": 17, "date": 13, "interval": 49,
    ]
    /// The sizes of the time types, not counting fractional seconds.
    private static let timeLengths = ["time": 8, "timetz": 14, "timestamp": 22, "timestamptz": 28]
    private static let serialNames = ["int2": "smallserial", "int4": "serial", "int8": "bigserial"]
    private static let unlimited = Int(Int32.max)

    /// Describes a column. A domain has the size of its base type, and an array that of its
    /// elements.
    ///
    /// - Parameter selected: the catalog's entry if the rows come from a snapshot, for which
    ///   Debezium describes serial and unconstrained numeric columns differently.
    init(_ oid: UInt32, _ modifier: Int32, _ types: PostgresTypes, selected: TableColumns.Column?) {
        guard var name = types.declaredName(of: oid),
            let (entry, modifier) = types.resolve(oid, modifier)
        else {
            self.init(name: "unknown", isCharacterType: false, length: nil, scale: nil)
            return
        }
        let base = entry.element == 0 ? entry.name : types.declaredName(of: entry.element) ?? ""
        var length = Self.length(of: base, Int(modifier))
        var scale: Int? = Self.scale(of: base, Int(modifier))
        if let selected {
            if name == "numeric", modifier < 0 {
                length = 0
                scale = nil
            }
            if selected.defaultValue?.contains("nextval(") == true {
                name = Self.serialNames[name] ?? name
            }
        }
        self.init(
            name: name,
            isCharacterType: entry.kind == "e" || Self.characterTypes.contains(entry.name),
            length: length, scale: scale)
    }

    private static func length(of type: String, _ modifier: Int) -> Int {
        if let length = fixedLengths[type] { return length }
        if let length = timeLengths[type] {
            return length + (modifier < 0 ? 7 : modifier == 0 ? 0 : max(modifier, 2) + 1)
        }
        switch type {
        case "varchar" where modifier > 4, "bpchar" where modifier > 4: return modifier - 4
        case "numeric": return modifier < 0 ? 131_089 : (modifier - 4) >> 16
        case "bit" where modifier > 0, "varbit" where modifier > 0: return modifier
        default: return unlimited
        }
    }

    private static func scale(of type: String, _ modifier: Int) -> Int {
        switch type {
        case "float4": 8
        case "float8": 17
        case "numeric": modifier < 0 ? 0 : Int(ColumnType.scale(Int32(modifier)))
        case "time", "timetz", "timestamp", "timestamptz", "interval":
            modifier < 0 ? 6 : modifier & 0xffff
        default: 0
        }
    }
}
