import KafkaConfig

/// The settings of Confluent's converter that control the mapping between Connect types and
/// Protobuf.
struct ProtobufSettings: Sendable {
    /// `generalized.sum.type.support`: enums and unions are marked with the schema parameters that
    /// all formats share.
    let hasSumTypes: Bool
    /// `ignore.default.for.nullables`: a null field is omitted instead of written with its default.
    let ignoresDefaults: Bool
    /// `enhanced.protobuf.schema.support`: struct names include their package.
    let keepsPackages: Bool
    /// `scrub.invalid.names`: characters that are not valid in Protobuf names are replaced.
    let scrubsNames: Bool
    /// `int.for.enums`: enum values are read as their numbers instead of their names.
    let hasIntegerEnums: Bool
    /// `optional.for.nullables`: nullable fields are declared with the `optional` keyword.
    let hasOptionals: Bool
    /// `optional.for.proto2`: unset optional proto2 fields are read as null instead of their
    /// default.
    let hasOptionalsOfProto2: Bool
    /// `wrapper.for.nullables`: nullable fields are `google.protobuf.StringValue` and the like.
    let hasWrappers: Bool
    /// `wrapper.for.raw.primitives`: a top-level wrapper message is read as its value.
    let unwrapsRoot: Bool
    /// `generate.struct.for.nulls`: unset messages are read as structs of default values.
    let fillsMessages: Bool
    /// `generate.index.for.unions`: a union's field name ends in its index, such as `_0`.
    let numbersUnions: Bool
    /// `flatten.unions`: the members of a oneof become fields of the enclosing struct.
    let flattensUnions: Bool
    /// Whether the elements of Debezium's enum arrays have no wrappers, as in an earlier release.
    var requiresEnumElements = false

    private static let enhancedProtobufSchemaSupportKey = RegistryKeys.flag(
        "enhanced.protobuf.schema.support", false,
        "Whether struct names include the Protobuf package.")
    private static let scrubInvalidNamesKey = RegistryKeys.flag(
        "scrub.invalid.names", false,
        "Whether to replace characters that are not valid in Protobuf names.")
    private static let intForEnumsKey = RegistryKeys.flag(
        "int.for.enums", false,
        "Whether enums are converted to integers instead of strings.")
    private static let optionalForNullablesKey = RegistryKeys.flag(
        "optional.for.nullables", false,
        "Whether nullable fields are declared with the `optional` keyword.")
    private static let optionalForProto2Key = RegistryKeys.flag(
        "optional.for.proto2", true,
        "Whether unset optional proto2 fields are converted to null."
    )
    private static let wrapperForNullablesKey = RegistryKeys.flag(
        "wrapper.for.nullables", false,
        "Whether nullable fields use wrapper messages such as "
            + "google.protobuf.StringValue.")
    private static let wrapperForRawPrimitivesKey = RegistryKeys.flag(
        "wrapper.for.raw.primitives", true,
        "Whether a top-level wrapper message is converted to the primitive value that it "
            + "contains."
    )
    private static let generateStructForNullsKey = RegistryKeys.flag(
        "generate.struct.for.nulls", false,
        "Whether unset message fields are converted to structs of default values instead "
            + "of null."
    )
    private static let generateIndexForUnionsKey = RegistryKeys.flag(
        "generate.index.for.unions", true,
        "Whether union names end with their index, such as _0.")
    private static let flattenUnionsKey = RegistryKeys.flag(
        "flatten.unions", false,
        "Whether the fields of a oneof become fields of the enclosing struct.")

    static let keys: [PluginKey] =
        RegistryKeys.data + [
            enhancedProtobufSchemaSupportKey.untyped, scrubInvalidNamesKey.untyped,
            intForEnumsKey.untyped, optionalForNullablesKey.untyped, optionalForProto2Key.untyped,
            wrapperForNullablesKey.untyped, wrapperForRawPrimitivesKey.untyped,
            generateStructForNullsKey.untyped, generateIndexForUnionsKey.untyped,
            flattenUnionsKey.untyped,
        ] + otherKeys

    private static let otherKeys: [PluginKey] =
        [
            .unsupported(
                "reference.lookup.only", accepts: ["false"],
                instead: "Generated schemas import only well-known types"),
            .unsupported(
                "skip.known.types", accepts: ["true"],
                instead: "Well-known types are not registered"),
            .irrelevant(
                "reference.subject.name.strategy", "Generated schemas register no references."),
        ]
        + RegistryKeys.irrelevant(
            ["specific.protobuf.key.type", "specific.protobuf.value.type", "derive.type"],
            RegistryKeys.javaClasses)

    init(_ config: PluginConfig) {
        hasSumTypes = config[RegistryKeys.generalizedSumTypeSupport]
        ignoresDefaults = config[RegistryKeys.ignoreDefaultForNullables]
        keepsPackages = config[Self.enhancedProtobufSchemaSupportKey]
        scrubsNames = config[Self.scrubInvalidNamesKey]
        hasIntegerEnums = config[Self.intForEnumsKey]
        hasOptionals = config[Self.optionalForNullablesKey]
        hasOptionalsOfProto2 = config[Self.optionalForProto2Key]
        hasWrappers = config[Self.wrapperForNullablesKey]
        unwrapsRoot = config[Self.wrapperForRawPrimitivesKey]
        fillsMessages = config[Self.generateStructForNullsKey]
        numbersUnions = config[Self.generateIndexForUnionsKey]
        flattensUnions = config[Self.flattenUnionsKey]
    }

    /// The schema parameter that names an enum and prefixes the parameters of its values.
    var enumParameter: String {
        hasSumTypes ? SumTypes.enumeration : ProtobufNames.enumeration
    }
}

/// The schema parameters that mark enums and unions in all formats, with
/// `generalized.sum.type.support`.
enum SumTypes {
    static let enumeration = "org.apache.kafka.connect.data.Enum"
    static let union = "org.apache.kafka.connect.data.Union"
}
