import KafkaText

/// What a table has learned from its keys' schemas, and then applies to all of its keys.
///
/// A key's identity depends only on its bytes, its schema and these rules. They only grow, and the
/// key index is built again whenever they do, so equal keys never have different identities.
package struct KeyRules: Equatable, Sendable {
    /// The limits on `defaults`, which are stored with the table's offsets.
    static let maxDefaults = 32, maxDefaultLength = 100
    /// The maximum size in bytes of `header`, which is stored there too.
    static let maxHeaderBytes = 100

    /// Whether a key has had a registered schema, so that one with an unknown ID is not just bytes.
    package internal(set) var hasSchemas = false
    /// The first `SchemaID.keyHeader`, which stands in for that of a record without one.
    package internal(set) var header: [UInt8]?
    /// The first Avro default of each field as JSON, by the names of the type and the field. A key
    /// from before the field was added equals one with this value.
    var defaults: [String: String] = [:]

    package init() {}

    /// Parses `json`. Missing and invalid members get their defaults.
    package init(json: JSONValue) {
        hasSchemas = json["schemas"] == .boolean(true)
        header = json["header"]?.string.flatMap { Hex.decode($0.utf8) }
        for member in json["defaults"]?.object?.members ?? [] {
            defaults[member.name] = member.value.string
        }
    }

    package var json: JSONValue {
        let sorted = defaults.sorted { $0.key < $1.key }.map {
            ($0.key, JSONValue.string($0.value))
        }
        return .members([
            "schemas": .boolean(hasSchemas), "header": header.map { .string(Hex.encode($0)) },
            "defaults": defaults.isEmpty ? nil : .object(JSONObject(sorted)),
        ])
    }
}
