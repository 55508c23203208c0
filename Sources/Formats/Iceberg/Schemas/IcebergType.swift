import KafkaText

/// A type of Iceberg's format version 2.
package indirect enum IcebergType: Hashable, Sendable, CustomStringConvertible {
    case boolean, int, long, float, double, date, time, timestamp, timestamptz, string, uuid, binary
    case decimal(precision: Int, scale: Int)
    case fixed(Int)
    case structure([IcebergField])
    /// A list, whose field is named `element`.
    case list(IcebergField)
    /// A map, whose fields are named `key` and `value`. The key is required.
    case map(key: IcebergField, value: IcebergField)

    /// Whether the type is not a struct, list or map.
    package var isPrimitive: Bool {
        switch self {
        case .structure, .list, .map: false
        default: true
        }
    }

    /// A struct's fields, a list's element, or a map's key and value.
    package var children: [IcebergField] {
        switch self {
        case .structure(let fields): fields
        case .list(let element): [element]
        case .map(let key, let value): [key, value]
        default: []
        }
    }

    /// Returns the type with other `children`. A list needs one, and a map two.
    package func withChildren(_ children: [IcebergField]) -> IcebergType {
        switch self {
        case .structure: .structure(children)
        case .list: .list(children[0])
        case .map: .map(key: children[0], value: children[1])
        default: self
        }
    }

    /// Returns whether a column of this primitive type may change to `other`, or already has it.
    package func canPromote(to other: IcebergType) -> Bool {
        switch (self, other) {
        case (.int, .long), (.float, .double): true
        case (.decimal(let digits, let scale), .decimal(let otherDigits, let otherScale)):
            digits <= otherDigits && scale == otherScale
        default: isPrimitive && self == other
        }
    }

    /// Returns the fewest bytes that hold every decimal with this many digits, from 1 to 38.
    package static func decimalWidth(precision: Int) -> Int {
        // A digit takes 3.322 bits, and the sign one more.
        (precision * 3322 / 1000 + 9) / 8
    }

    /// The name of a primitive type in JSON, or else `struct`, `list` or `map`.
    package var description: String {
        switch self {
        case .boolean: "boolean"
        case .int: "int"
        case .long: "long"
        case .float: "float"
        case .double: "double"
        case .date: "date"
        case .time: "time"
        case .timestamp: "timestamp"
        case .timestamptz: "timestamptz"
        case .string: "string"
        case .uuid: "uuid"
        case .binary: "binary"
        case .decimal(let precision, let scale): "decimal(\(precision), \(scale))"
        case .fixed(let length): "fixed[\(length)]"
        case .structure: "struct"
        case .list: "list"
        case .map: "map"
        }
    }
}

/// A column, or a part of a nested type. Data files identify it by its ID.
package struct IcebergField: Hashable, Sendable {
    package var id: Int
    @ComparedByBytes package var name: String
    package var type: IcebergType
    package var isRequired: Bool
    package var doc: String?
    /// The JSON members that Martlet does not interpret.
    package var extra: JSONObject

    package init(
        id: Int, name: String, type: IcebergType, isRequired: Bool = false, doc: String? = nil,
        extra: JSONObject = JSONObject()
    ) {
        self.name = name
        self.id = id
        self.type = type
        self.isRequired = isRequired
        self.doc = doc
        self.extra = extra
    }
}

extension IcebergType {
    private static let simple: [IcebergType] = [
        .long, .string, .int, .double, .boolean, .float, .date, .time, .timestamp, .timestamptz,
        .uuid, .binary,
    ]

    /// Parses a type inside `depth` nested types. A schema's own struct has depth 0.
    init(json: JSONValue, depth: Int) throws(DataError) {
        if let name = json.string {
            self = try Self.primitive(name.lowercased())
            return
        }
        guard depth <= IcebergLimits.depth else {
            throw DataError("types are nested deeper than \(IcebergLimits.depth) levels")
        }
        let members = try Members(json, of: "a type")
        func child(_ name: String) throws(DataError) -> IcebergField {
            IcebergField(
                id: try members.required("\(name)-id"), name: name,
                type: try IcebergType(json: try members.required(name), depth: depth + 1),
                isRequired: name == "key" ? true : try members.required("\(name)-required"))
        }
        switch try members.optional("type") ?? "struct" {
        case "struct":
            let fields: [JSONValue] = try members.required("fields")
            self = .structure(
                try fields.map { json throws(DataError) in try Self.field(json, depth: depth) })
        case "list": self = .list(try child("element"))
        case "map": self = .map(key: try child("key"), value: try child("value"))
        case let other: throw DataError("expected a struct, list or map type, got \"\(other)\"")
        }
    }

    private static func field(_ json: JSONValue, depth: Int) throws(DataError) -> IcebergField {
        let members = try Members(json, of: "a field")
        return IcebergField(
            id: try members.required("id"), name: try members.required("name"),
            type: try IcebergType(json: try members.required("type"), depth: depth + 1),
            isRequired: try members.required("required"), doc: try members.optional("doc"),
            extra: members.others(than: ["id", "name", "type", "required", "doc"]))
    }

    private static func primitive(_ name: String) throws(DataError) -> IcebergType {
        if let type = simple.first(where: { $0.description == name }) { return type }
        if let length = name.numbers(after: "fixed[", before: "]"), length.count == 1 {
            return .fixed(length[0])
        }
        if let digits = name.numbers(after: "decimal(", before: ")"), digits.count == 2 {
            guard (1...38).contains(digits[0]), digits[1] <= 38 else {
                throw DataError("the type \(name) must have between 1 and 38 digits")
            }
            return .decimal(precision: digits[0], scale: digits[1])
        }
        throw DataError("\"\(name)\" is not a type of Iceberg format version 2")
    }

    /// The type's JSON form.
    var json: JSONValue {
        switch self {
        case .structure(let fields):
            let members = fields.map {
                JSONValue.members([
                    "id": $0.id.json, "name": $0.name.json, "required": $0.isRequired.json,
                    "type": $0.type.json, "doc": $0.doc?.json,
                ]).adding($0.extra)
            }
            return ["type": "struct", "fields": .array(members)]
        case .list(let element):
            return [
                "type": "list", "element-id": element.id.json, "element": element.type.json,
                "element-required": element.isRequired.json,
            ]
        case .map(let key, let value):
            return [
                "type": "map", "key-id": key.id.json, "key": key.type.json,
                "value-id": value.id.json, "value": value.type.json,
                "value-required": value.isRequired.json,
            ]
        default: return .string(description)
        }
    }
}

extension String {
    /// Returns the comma-separated numbers between a prefix and a closing bracket. Returns nil if
    /// the string has another form, or if a number is negative or exceeds 32 bits.
    func numbers(after prefix: String, before bracket: Character) -> [Int]? {
        guard let rest = droppingBytePrefix(prefix), rest.last == bracket else { return nil }
        let parts = rest.dropLast().split(separator: ",", omittingEmptySubsequences: false)
        let numbers = parts.compactMap { Int32(String($0).javaTrimmed) }.filter { $0 >= 0 }
        return numbers.count == parts.count ? numbers.map { Int($0) } : nil
    }
}
