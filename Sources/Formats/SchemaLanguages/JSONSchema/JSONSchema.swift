import KafkaText

/// A JSON Schema (draft 4 to 2020-12), parsed into its constraints.
package struct JSONSchema: Sendable {
    /// The schema's source JSON.
    package let json: JSONValue
    /// The subschemas, which refer to each other by index. The first is the root.
    package let nodes: [JSONSchemaNode]
    let resources: JSONSchemaResources
    /// The size of its text and of the schemas that it references, in bytes.
    let size: Int

    /// Parses a schema. External references are resolved among `imports` by name or `$id`, and are
    /// never fetched.
    ///
    /// - Throws: `DataError` with the location and description of the problem.
    package init(
        _ text: String, imports: [SchemaImport] = [], checks: SchemaChecks = .all,
        budget: SchemaBudget = SchemaBudget()
    ) throws(DataError) {
        size = text.utf8.count + imports.size
        budget.addInput(bytes: size)
        do throws(DataError) { json = try budget.parseJSON(text) } catch {
            throw budget.locating(error, at: "the JSON Schema cannot be parsed")
        }
        guard json.object != nil || json.boolean != nil else {
            throw DataError("a JSON Schema must be an object or a boolean, got \(json.kind)")
        }
        var documents: [(name: String, json: JSONValue)] = []
        for other in imports {
            do throws(DataError) {
                documents.append((other.name, try budget.parseJSON(other.text)))
            } catch {
                throw budget.locating(
                    error, at: "the referenced schema \(other.name) is not valid JSON")
            }
        }
        resources = try JSONSchemaResources(
            json, imports: documents, checks: checks, budget: budget)
        var loader = JSONSchemaLoader(resources, budget: budget)
        try loader.load()
        nodes = loader.nodes
    }

    private init(_ other: JSONSchema, json: JSONValue) {
        self.json = json
        nodes = other.nodes
        resources = other.resources
        size = other.size
    }

    /// The text without whitespace, with members in their original order.
    package var canonicalText: String { json.description }

    /// The schema with all members sorted by name.
    package var normalized: JSONSchema { JSONSchema(self, json: json.sorted) }
}

/// A parsed JSON Schema subschema. It refers to others by their index in `JSONSchema.nodes`.
package struct JSONSchemaNode: Sendable {
    package enum Criterion: String, Sendable {
        case all = "allOf"
        case any = "anyOf"
        case one = "oneOf"
    }

    package indirect enum Shape: Sendable {
        /// The schema `true` or `{}`, which accepts every value.
        case anything
        /// The schema `false`, which rejects every value.
        case nothing
        case reference(Int)
        case string(StringRules)
        case number(NumberRules)
        case boolean
        case null
        case object(ObjectRules)
        case array(ArrayRules)
        case enumeration([JSONValue])
        case constant(JSONValue)
        case negation(Int)
        /// `if`, `then` and `else`, whose contents compatibility checks ignore.
        case conditional
        case combined(Criterion, [Int])

        /// The shape's name for messages.
        package var name: String {
            switch self {
            case .anything: "anything"
            case .nothing: "nothing"
            case .reference: "a reference"
            case .string: "string"
            case .number(let rules): rules.isInteger ? "integer" : "number"
            case .boolean: "boolean"
            case .null: "null"
            case .object: "object"
            case .array: "array"
            case .enumeration: "enum"
            case .constant: "const"
            case .negation: "not"
            case .conditional: "if"
            case .combined(let criterion, _): criterion.rawValue
            }
        }
    }

    package struct StringRules: Sendable {
        var maxLength: Int?
        var minLength: Int?
        var pattern: String?
    }

    package struct NumberRules: Sendable {
        package var isInteger = false
        var maximum: Double?
        var minimum: Double?
        var exclusiveMaximum: Double?
        var exclusiveMinimum: Double?
        var multipleOf: String?
    }

    package struct ObjectRules: Sendable {
        package var properties: [(name: String, node: Int)] = []
        /// The index of each property's subschema, by property name.
        var propertyNodes: UTF8Dictionary<Int> = [:]
        package var required = UTF8Set()
        var patterns: [(pattern: String, node: Int)] = []
        package var additional = Rest()
        var unevaluated: Int?
        var maxProperties: Int?
        var minProperties: Int?
        var requiredWith: UTF8Dictionary<UTF8Set> = [:]
        var schemasWith: [(name: String, node: Int)] = []

        package func property(_ name: String) -> Int? { propertyNodes[name] }
    }

    package struct ArrayRules: Sendable {
        /// The schema of all elements.
        package var items: Int?
        /// The schemas of the leading elements, by position.
        var first: [Int] = []
        package var additional = Rest()
        var unevaluated: Int?
        var maxItems: Int?
        var minItems: Int?
        var maxContains: Int?
        var minContains: Int?
        var isUnique = false
    }

    /// The constraint on additional properties or items. By default, anything is allowed.
    package struct Rest: Sendable {
        var isAllowed = true
        package var node: Int?
    }

    package var shape = Shape.anything
    var hasDefault = false
    /// Whether the subschema has `"connect.type": "bytes"`. Two such subschemas are compatible even
    /// if their types differ.
    var isConnectBytes = false
    /// The source JSON, used to detect identical subschemas.
    package var json: JSONValue
}
