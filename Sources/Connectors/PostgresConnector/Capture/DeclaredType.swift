/// The properties of a column's SQL type that decide how a mask applies.
struct DeclaredType: Sendable {
    /// Whether the column holds character strings or enum labels.
    let isCharacterType: Bool
    /// The JDBC column size; `Int.max` if the type has no limit.
    let length: Int

    private static let characterTypes = ["text", "varchar", "bpchar", "char", "name", "citext"]
    private static let fixedLengths = [
        "bool": 1, "char": 1, "int2": 5, "int4": 10, "oid": 10, "int8": 19, "float4": 8,
        "float8": 17, "date": 13, "interval": 49,
    ]
    /// The JDBC column sizes of the time types, not counting fractional seconds.
    private static let timeLengths = ["time": 8, "timetz": 14, "timestamp": 22, "timestamptz": 28]

    /// Resolves domains to their base type. An array has the length of its elements.
    init(_ oid: UInt32, _ modifier: Int32, _ types: PostgresTypes) {
        guard let (entry, modifier) = types.resolve(oid, modifier) else {
            (isCharacterType, length) = (false, .max)
            return
        }
        isCharacterType = entry.kind == "e" || Self.characterTypes.contains(entry.name)
        length =
            entry.element == 0
            ? Self.length(of: entry.name, Int(modifier))
            : DeclaredType(entry.element, modifier, types).length
    }

    private static func length(of type: String, _ modifier: Int) -> Int {
        if let length = fixedLengths[type] { return length }
        if let length = timeLengths[type] {
            return length + (modifier < 0 ? 7 : modifier == 0 ? 0 : max(modifier, 2) + 1)
        }
        switch type {
        case "varchar" where modifier > 4, "bpchar" where modifier > 4: return modifier - 4
        case "numeric" where modifier > 4: return (modifier - 4) >> 16
        case "bit" where modifier > 0, "varbit" where modifier > 0: return modifier
        default: return .max
        }
    }
}
