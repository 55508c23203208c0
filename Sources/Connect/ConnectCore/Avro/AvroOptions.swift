import KafkaConfig

/// The settings of Confluent's converter that control the mapping between Connect types and Avro.
package struct AvroOptions: Sendable {
    /// `enhanced.avro.schema.support`: enums are written as enums instead of strings, and the
    /// fields of unions have the full names of their types.
    package var isEnhanced = false
    /// `connect.meta.data`: Avro schemas keep Connect's names, docs, versions and parameters.
    package var keepsMetadata = true
    /// `allow.optional.map.keys`: a map with optional string keys is an Avro map.
    package var allowsOptionalMapKeys = false
    /// `scrub.invalid.names`: characters that are not valid in Avro names are replaced.
    package var scrubsNames = false
    /// `ignore.default.for.nullables`: a null field is written as null instead of its default.
    package var ignoresDefaults = false

    /// Creates the converter's defaults.
    package init() {}

    init(_ config: PluginConfig) {
        isEnhanced = config[Self.enhancedAvroSchemaSupportKey]
        keepsMetadata = config[Self.connectMetaDataKey]
        allowsOptionalMapKeys = config[Self.allowOptionalMapKeysKey]
        scrubsNames = config[Self.scrubInvalidNamesKey]
        ignoresDefaults = config[RegistryKeys.ignoreDefaultForNullables]
    }

    private static let enhancedAvroSchemaSupportKey = RegistryKeys.flag(
        "enhanced.avro.schema.support", false,
        "Whether enums are written as Avro enums instead of strings, and the fields of "
            + "unions have the full names of their types.")
    private static let connectMetaDataKey = RegistryKeys.flag(
        "connect.meta.data", true,
        "Whether Avro schemas keep Connect's names, docs, versions and parameters.")
    private static let allowOptionalMapKeysKey = RegistryKeys.flag(
        "allow.optional.map.keys", false,
        "Whether a map with optional string keys is an Avro map instead of an array.")
    private static let scrubInvalidNamesKey = RegistryKeys.flag(
        "scrub.invalid.names", false,
        "Whether to replace characters that are not valid in Avro names.")

    static let keys: [PluginKey] =
        [
            enhancedAvroSchemaSupportKey.untyped, connectMetaDataKey.untyped,
            allowOptionalMapKeysKey.untyped, scrubInvalidNamesKey.untyped,
            RegistryKeys.ignoreDefaultForNullables.untyped,
            .unsupported(
                "generalized.sum.type.support", accepts: ["false"],
                instead: "Use enhanced.avro.schema.support"),
            .unsupported(
                "discard.type.doc.default", accepts: ["false"],
                instead: "Docs and defaults of types are kept"),
            .unsupported(
                "flatten.singleton.unions", accepts: ["true"],
                instead: "Replace a union of one type with that type"),
            .irrelevant("avro.fail.on.trailing.data", "Trailing data is always an error."),
            .irrelevant(
                "latest.compatibility.strict", "It applies only with use.latest.version=true."),
        ]
        + RegistryKeys.irrelevant(
            [
                "specific.avro.reader", "specific.avro.key.type", "specific.avro.value.type",
                "avro.reflection.allow.null", "avro.use.logical.type.converters",
                "avro.remove.java.properties",
            ], RegistryKeys.javaClasses)
}

/// The schema parameters in which Confluent's converter preserves Avro features that Connect lacks.
enum AvroParameters {
    /// An enum's full name. With a dot and a symbol appended, it lists that symbol.
    static let enumeration = AvroSchemaGenerator.namespace + ".Enum"
    static let fixedSize = "connect.fixed.size"
    static let recordDoc = AvroSchemaGenerator.namespace + ".record.doc"
    /// Marks a default that belongs to the field, not to its type.
    static let fieldDefault = AvroSchemaGenerator.namespace + ".field.default"
    /// The Avro property that marks a record as a map's entry.
    static let internalType = "connect.internal.type"

    static func fieldDoc(_ field: String) -> String {
        "\(AvroSchemaGenerator.namespace).field.doc.\(field)"
    }
    static func enumDoc(_ name: String) -> String {
        "\(AvroSchemaGenerator.namespace).enum.doc.\(name)"
    }
    static func enumDefault(_ name: String) -> String {
        "\(AvroSchemaGenerator.namespace).enum.default.\(name)"
    }
}

extension ConnectSchema {
    /// Returns the symbols if this string is written as an Avro enum.
    func avroSymbols(_ options: AvroOptions) -> [String]? {
        guard options.isEnhanced, type == .string, parameter(AvroParameters.enumeration) != nil
        else { return nil }
        let prefix = AvroParameters.enumeration + "."
        return parameters.filter { $0.name.hasPrefix(prefix) }
            .map { String($0.name.dropFirst(prefix.count)) }
    }

    /// The size if these bytes are written as an Avro `fixed`.
    var avroFixedSize: Int? {
        guard type == .bytes, name != nil, logicalType == nil else { return nil }
        return parameter(AvroParameters.fixedSize).flatMap { Int($0) }
    }

    /// Returns whether this is written as an Avro map, rather than as an array of entries.
    func isAvroMap(_ options: AvroOptions) -> Bool {
        let keys = keySchema ?? .string
        return type == .map && keys.type == .string
            && (!keys.isOptional || options.allowsOptionalMapKeys)
    }

    /// Returns whether this struct is written as an Avro union.
    ///
    /// Avro forbids two branches of one unnamed type, which a string and an enum can become in
    /// Connect. Such a union is written as a record with one optional field for each branch.
    func isAvroUnion(_ options: AvroOptions) -> Bool {
        guard name == AvroSchemaGenerator.union else { return false }
        let types = fields.map(\.schema).compactMap { branch -> SchemaType? in
            if branch.avroFixedSize != nil || branch.avroSymbols(options) != nil { return nil }
            switch branch.type {
            case .struct: return nil
            case .int8, .int16: return .int32
            case .map: return branch.isAvroMap(options) ? .map : .array
            default: return branch.type
            }
        }
        return Set(types).count == types.count
    }
}
