import KafkaText

/// A JSON Schema, of draft 4 to 2020-12, as what it asks of values.
package struct JSONSchema: Sendable {
    /// The schema's own text.
    package let json: JSONValue
    /// Its parts, which refer to each other by index; the first is the whole.
    package let nodes: [JSONSchemaNode]
    /// The texts that references lead to, the schema's own first.
    let documents: [JSONSchemaDocument]
    /// The size of its text and of the schemas that it references, in bytes.
    let size: Int

    /// Reads a schema. References to others are found among `imports`, by their name or `$id`;
    /// nothing is ever fetched.
    ///
    /// - Throws: `DataError` with the place and what is wrong there.
    package init(
        _ text: String, imports: [SchemaImport] = [], checks: SchemaChecks = .all,
        budget: SchemaBudget = SchemaBudget()
    ) throws(DataError) {
        size = text.utf8.count + imports.size
        budget.addInput(bytes: size)
        do throws(DataError) { json = try budget.parseJSON(text) } catch {
            throw budget.locating(error, at: "a JSON Schema is JSON")
        }
        guard json.object != nil || json.boolean != nil else {
            throw DataError("a JSON Schema is an object or a boolean, not \(json.kind)")
        }
        var loader = JSONSchemaLoader(json, checks: checks, budget: budget)
        for other in imports {
            do throws(DataError) {
                loader.add(try budget.parseJSON(other.text), name: other.name)
            } catch {
                throw budget.locating(
                    error, at: "the referenced schema \(other.name) is not valid JSON")
            }
        }
        try loader.load()
        nodes = loader.nodes
        documents = loader.documents
    }

    private init(_ other: JSONSchema, json: JSONValue) {
        self.json = json
        nodes = other.nodes
        documents = other.documents
        size = other.size
    }

    /// Without blanks, members in their order.
    package var canonicalText: String { json.description }

    /// The same schema with all members in the order of their names.
    package var normalized: JSONSchema { JSONSchema(self, json: json.sorted) }
}

/// A part of a schema.
package struct JSONSchemaNode: Sendable {
    package enum Criterion: String, Sendable {
        case all = "allOf"
        case any = "anyOf"
        case one = "oneOf"
    }

    package indirect enum Shape: Sendable {
        /// `true`, `{}`
        case anything
        /// `false`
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
        /// `if`, `then` and `else`, which are not compared.
        case conditional
        case combined(Criterion, [Int])

        /// What messages call it.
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
        /// The node of each of `properties`, by name.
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
        /// Of all elements.
        package var items: Int?
        /// Of the first elements, one by one.
        var first: [Int] = []
        package var additional = Rest()
        var unevaluated: Int?
        var maxItems: Int?
        var minItems: Int?
        var maxContains: Int?
        var minContains: Int?
        var isUnique = false
    }

    /// What is asked of members or elements that are not named: nothing at first.
    package struct Rest: Sendable {
        var isAllowed = true
        package var node: Int?
    }

    package var shape = Shape.anything
    var hasDefault = false
    /// Bytes in text, as Connect writes them: such types may replace each other.
    var isConnectBytes = false
    /// The text, which tells equal parts.
    package var json: JSONValue
}
