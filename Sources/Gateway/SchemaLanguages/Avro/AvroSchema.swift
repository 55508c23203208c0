import KafkaText

/// Types that have no parts.
package enum AvroPrimitive: String, Sendable {
    case null, boolean, int, long, float, double, bytes, string
}

/// A type where it is used. Those with a name are in `AvroSchema.definitions`, so that a type can
/// hold itself.
package indirect enum AvroType: Sendable {
    case primitive(AvroPrimitive, JSONObject)
    case array(AvroType, JSONObject)
    case map(AvroType, JSONObject)
    case union([AvroType])
    /// By its full name.
    case named(String)

    /// What messages call it.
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

/// A type with a name.
package struct AvroDefinition: Sendable {
    package enum Kind: Sendable {
        case record([AvroField], isError: Bool)
        case enumeration([String], defaultSymbol: String?)
        case fixed(size: Int)

        /// What the schema calls it.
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
    /// Members that Avro itself has no use for, and `logicalType` with what it needs.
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
    /// Lower case; nil for `ascending`, which is what fields are without it.
    package var order: String?
    package var aliases: [String]
    package var properties: JSONObject
}

/// A name in its namespace.
package struct AvroName: Sendable, Equatable {
    package let name: String
    /// Empty for none.
    package let namespace: String

    /// A name with dots has its namespace with it; any other gets the one given.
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

    /// As it is written where `namespace` is the default.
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
    /// By full name.
    package let definitions: UTF8Dictionary<AvroDefinition>
    /// Full names that come from other schemas: the text only mentions them.
    let imported: UTF8Set
    /// The size of its text and of the schemas that it references, in bytes.
    let size: Int

    /// Reads a schema.
    ///
    /// - Parameter imports: the schemas that it uses, each after those that it uses itself.
    /// - Throws: `DataError` with the place and what is wrong there.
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

    init(root: AvroType, definitions: UTF8Dictionary<AvroDefinition>, imported: UTF8Set, size: Int)
    {
        self.size = size
        self.root = root
        self.definitions = definitions
        self.imported = imported
    }
}
