import KafkaText

/// Avro's primitive types.
package enum AvroPrimitive: String, Sendable {
    case null, boolean, int, long, float, double, bytes, string
}

/// An Avro type. Records, enums and fixed types are references by name to `AvroSchema.definitions`,
/// which allows recursion.
package indirect enum AvroType: Sendable {
    case primitive(AvroPrimitive, JSONObject)
    case array(AvroType, JSONObject)
    case map(AvroType, JSONObject)
    case union([AvroType])
    /// A reference by full name.
    case named(String)

    /// The type's name for messages.
    package var name: String {
        switch self {
        case .primitive(let primitive, _): primitive.rawValue
        case .array: "array"
        case .map: "map"
        case .union: "union"
        case .named(let name): name
        }
    }
}

/// The definition of a named type.
package struct AvroDefinition: Sendable {
    package enum Kind: Sendable {
        case record([AvroField], isError: Bool)
        case enumeration([String], defaultSymbol: String?)
        case fixed(size: Int)

        /// The kind's keyword in a schema.
        package var name: String {
            switch self {
            case .record(_, let isError): isError ? "error" : "record"
            case .enumeration: "enum"
            case .fixed: "fixed"
            }
        }
    }

    package var name: AvroName
    package var kind: Kind
    package var doc: String?
    package var aliases: [AvroName]
    /// Custom attributes, and `logicalType` with its parameters.
    package var properties: JSONObject
    /// The index of each field or symbol, by name.
    var indexes: UTF8Dictionary<Int> = [:]
}

/// A field of a record.
package struct AvroField: Sendable {
    package var name: String
    package var type: AvroType
    package var doc: String?
    package var defaultValue: JSONValue?
    /// The sort order in lower case; nil for the default, `ascending`.
    package var order: String?
    package var aliases: [String]
    package var properties: JSONObject
}

/// The name and namespace of an Avro record, enum or fixed type.
package struct AvroName: Sendable, Equatable {
    package let name: String
    /// Empty for the null namespace.
    package let namespace: String

    /// Parses a name. A dotted name includes its namespace; any other uses `namespace`.
    init(_ text: String, in namespace: String) {
        if let dot = text.utf8.lastIndex(of: UInt8(ascii: ".")) {
            name = String(decoding: text.utf8[dot...].dropFirst(), as: UTF8.self)
            self.namespace = String(decoding: text.utf8[..<dot], as: UTF8.self)
        } else {
            name = text
            self.namespace = namespace
        }
    }

    package var full: String { namespace.isEmpty ? name : "\(namespace).\(name)" }

    /// Returns the short name if the type is in `namespace` or in none, otherwise the full name.
    func text(in namespace: String) -> String {
        self.namespace.isEmpty || self.namespace.hasSameBytes(as: namespace) ? name : full
    }

    package static func == (a: AvroName, b: AvroName) -> Bool {
        a.name.hasSameBytes(as: b.name) && a.namespace.hasSameBytes(as: b.namespace)
    }
}

/// A schema in Avro's JSON form.
package struct AvroSchema: Sendable {
    package let root: AvroType
    /// The named types by full name.
    package let definitions: UTF8Dictionary<AvroDefinition>
    /// The full names of the types that referenced schemas define.
    let imported: UTF8Set
    /// The size of its text and of the schemas that it references, in bytes.
    let size: Int
}

extension AvroSchema {
    /// Parses a schema.
    ///
    /// - Parameter imports: the referenced schemas, in dependency order.
    /// - Throws: `DataError` with the location and description of the problem.
    package init(
        _ text: String, imports: [SchemaImport] = [], checks: SchemaChecks = .all,
        budget: SchemaBudget = SchemaBudget()
    ) throws(DataError) {
        size = text.utf8.count + imports.size
        budget.addInput(bytes: size)
        var parser = AvroParser(checks: checks, budget: budget)
        for other in imports {
            do throws(DataError) { _ = try parser.parse(other.text) } catch {
                throw DataError("in the referenced schema \(other.name): \(error)")
            }
        }
        let imported = UTF8Set(parser.definitions.keys)
        root = try parser.parse(text)
        definitions = parser.definitions
        self.imported = imported
    }
}
