import KafkaConfig

/// The settings of Confluent's converter that control the mapping between Connect types and JSON
/// Schema.
struct JSONSchemaSettings: Sendable {
    /// `generalized.sum.type.support`: enums and unions are marked with the schema parameters that
    /// all formats share.
    let hasSumTypes: Bool
    /// `ignore.default.for.nullables`: a null field is written as null instead of its default.
    let ignoresDefaults: Bool
    /// `object.additional.properties`: generated object schemas allow undeclared properties.
    let allowsOthers: Bool
    /// `use.optional.for.nonrequired`: properties that are not required become optional fields.
    let hasOptionals: Bool
    /// `flatten.singleton.unions`: a union with a single type is converted to that type.
    let flattensUnions: Bool
    /// `decimal.format`: whether decimals are written as Base64 strings or as JSON numbers.
    let decimalFormat: DecimalFormat
    /// Whether arrays of Debezium's enums have required elements, as in Debezium and in an earlier
    /// release, whatever their Connect schema declares.
    var requiresEnumElements = false

    /// Returns whether `requiresEnumElements` applies to an array with these elements.
    func requires(_ elements: ConnectSchema) -> Bool {
        requiresEnumElements && elements.name == "io.debezium.data.Enum"
    }

    private static let objectAdditionalPropertiesKey = RegistryKeys.flag(
        "object.additional.properties", true,
        "Whether generated object schemas allow additional properties.")
    private static let useOptionalForNonrequiredKey = RegistryKeys.flag(
        "use.optional.for.nonrequired", false,
        "Whether properties that are not required become optional fields.")
    private static let flattenSingletonUnionsKey = RegistryKeys.flag(
        "flatten.singleton.unions", true,
        "Whether a union with a single type is converted to that type.")
    private static let decimalFormatKey = TypedKey(
        "decimal.format", .string, default: "BASE64",
        allowed: .oneOfIgnoringCase(["BASE64", "NUMERIC"]), importance: .low,
        "Whether decimals are serialized to JSON as Base64 bytes or as numbers.")

    static let keys: [PluginKey] =
        RegistryKeys.data + [
            objectAdditionalPropertiesKey.untyped, useOptionalForNonrequiredKey.untyped,
            flattenSingletonUnionsKey.untyped, decimalFormatKey.untyped,
        ] + otherKeys

    private static let otherKeys: [PluginKey] =
        [
            .unsupported(
                "json.fail.invalid.schema", accepts: ["false"],
                instead: "Records are checked only against their Connect schema"),
            .unsupported("json.indent.output", accepts: ["false"], instead: "JSON is compact"),
            .unsupported(
                "ignore.modern.dialects", accepts: ["false"],
                instead: "Remove $schema from the registered schema"),
            .unsupported(
                "preserve.additional.properties", accepts: ["false"],
                instead: "Declare the properties in the schema"),
            .irrelevant(
                "json.validate.before.domain.rules", "It applies only to rules, which are not run."),
        ]
        + RegistryKeys.irrelevant(
            [
                "json.fail.unknown.properties", "json.key.type", "json.value.type", "type.property",
                "json.type.allowed.packages", "json.write.dates.iso8601",
                "json.schema.spec.version",
                "json.schema.scan.packages", "json.envelope.detection", "json.oneof.for.nullables",
                "json.default.property.inclusion",
            ], RegistryKeys.javaClasses)

    init(_ config: PluginConfig) {
        hasSumTypes = config[RegistryKeys.generalizedSumTypeSupport]
        ignoresDefaults = config[RegistryKeys.ignoreDefaultForNullables]
        allowsOthers = config[Self.objectAdditionalPropertiesKey]
        hasOptionals = config[Self.useOptionalForNonrequiredKey]
        flattensUnions = config[Self.flattenSingletonUnionsKey]
        decimalFormat =
            config[Self.decimalFormatKey].uppercased() == "NUMERIC" ? .numeric : .base64
    }

    /// The schema parameter that marks an enum and prefixes the parameters of its values.
    var enumParameter: String {
        hasSumTypes ? SumTypes.enumeration : JSONSchemaNames.enumeration
    }
}

/// The names under which Confluent's converter preserves JSON Schema features that Connect lacks.
enum JSONSchemaNames {
    static let namespace = "io.confluent.connect.json"
    static let enumeration = namespace + ".Enum"
    /// The name of structs that represent a union.
    static let union = namespace + ".OneOf"
    /// The name that represents a JSON `null` among the values of an enum.
    static let null = "<NULL>"

    static func isUnion(_ schema: ConnectSchema) -> Bool {
        schema.type == .struct
            && (schema.name == union || schema.parameter(SumTypes.union) != nil)
    }
}

extension JavaHashOrder {
    /// Returns name-value pairs in the order in which a Java `HashMap` would iterate over them.
    func sorted<Value>(_ members: [(name: String, value: Value)]) -> [(name: String, value: Value)]
    {
        let entries = members.enumerated().map {
            ConnectMap.Entry(.string($0.element.name), .int64(Int64($0.offset)))
        }
        return self(entries).entries.compactMap { $0.value.integer.map { members[Int($0)] } }
    }
}
