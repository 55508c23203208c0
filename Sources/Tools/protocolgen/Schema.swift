/// The parsed contents of one file in `Schemas/`.
struct SchemaFile {
    /// The path below `Schemas/`, without the extension.
    var path: String
    var api: API?
    var messages: [Message] = []
}

/// An API key and its listeners (`api Fetch 1 on broker controller`).
struct API {
    var name: String
    var key: Int
    var listeners: [String]
}

/// One request, response, header, record, key, value or other structure with versions.
struct Message {
    enum Kind: Equatable {
        case request, response, header, data
        case key(Int), value(Int)
        case record(Int, union: String)
    }
    var kind: Kind
    var name: String
    var versions: VersionRange
    /// Versions with compact lengths and tagged fields; `nil` when there are none.
    var flexible: VersionRange?
    /// Whether the newest version is unstable, so that servers do not advertise it.
    var isLatestUnstable: Bool
    var comments: [String]
    var fields: [Field]
    /// The nested structs that the message declares, in order of appearance.
    var structs: [Struct] = []
}

/// A struct that fields of a message refer to.
struct Struct {
    var name: String
    var comments: [String]
    var fields: [Field]
    /// Versions of the message in which some field may hold this struct.
    var versions: VersionRange
}

struct Field {
    var name: String
    var type: FieldType
    var versions: VersionRange
    var nullable: VersionRange?
    var tag: Int?
    var defaultText: String?
    /// Whether versions that lack the field drop its value instead of rejecting it.
    var isIgnorable: Bool
    /// Whether the field identifies its element within an array. This is for documentation only.
    var isKey: Bool
    /// Whether the string has a 16-bit length in all versions.
    var isNonflexible: Bool
    var comments: [String]
    var line: Int
}

indirect enum FieldType: Equatable, Sendable {
    case bool, int8, int16, uint16, int32, uint32, int64, float64
    case string, uuid, bytes, records
    case structure(String)
    case array(FieldType)

    static let named: [String: FieldType] = [
        "bool": .bool, "int8": .int8, "int16": .int16, "uint16": .uint16, "int32": .int32,
        "uint32": .uint32, "int64": .int64, "float64": .float64, "string": .string, "uuid": .uuid,
        "bytes": .bytes, "records": .records,
    ]

    /// The type's name in Swift, without `?`.
    var swiftName: String {
        switch self {
        case .bool: "Bool"
        case .int8: "Int8"
        case .int16: "Int16"
        case .uint16: "UInt16"
        case .int32: "Int32"
        case .uint32: "UInt32"
        case .int64: "Int64"
        case .float64: "Double"
        case .string: "String"
        case .uuid: "KafkaUUID"
        case .bytes: "[UInt8]"
        case .records: "RecordsField"
        case .structure(let name): name
        case .array(let element): "[\(element.swiftName)]"
        }
    }

    /// The encoded size of a fixed-width type in bytes; `nil` for other types.
    var fixedWidth: Int? {
        switch self {
        case .bool, .int8: 1
        case .int16, .uint16: 2
        case .int32, .uint32: 4
        case .int64, .float64: 8
        case .uuid: 16
        case .string, .bytes, .records, .structure, .array: nil
        }
    }

    /// The name of the struct type, or of an array's struct element type.
    var structName: String? {
        switch self {
        case .structure(let name): name
        case .array(let element): element.structName
        default: nil
        }
    }
}
