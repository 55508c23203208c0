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

    static let keys: [PluginKey] =
        RegistryKeys.data + [
            RegistryKeys.flag(
                "enhanced.protobuf.schema.support", false,
                "Whether struct names include the Protobuf package."),
            RegistryKeys.flag(
                "scrub.invalid.names", false,
                "Whether to replace characters that are not valid in Protobuf names."),
            RegistryKeys.flag(
                "int.for.enums", false,
                "Whether enums are converted to integers instead of strings."),
            RegistryKeys.flag(
                "optional.for.nullables", false,
                "Whether nullable fields are declared with the `optional` keyword."),
            RegistryKeys.flag(
                "optional.for.proto2", true,
                "Whether unset optional proto2 fields are converted to null."
            ),
            RegistryKeys.flag(
                "wrapper.for.nullables", false,
                "Whether nullable fields use wrapper messages such as "
                    + "google.protobuf.StringValue."),
            RegistryKeys.flag(
                "wrapper.for.raw.primitives", true,
                "Whether a top-level wrapper message is converted to the primitive value that it "
                    + "contains."
            ),
            RegistryKeys.flag(
                "generate.struct.for.nulls", false,
                "Whether unset message fields are converted to structs of default values instead "
                    + "of null."
            ),
            RegistryKeys.flag(
                "generate.index.for.unions", true,
                "Whether union names end with their index, such as _0."),
            RegistryKeys.flag(
                "flatten.unions", false,
                "Whether the fields of a oneof become fields of the enclosing struct."),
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
        hasSumTypes = config.flag("generalized.sum.type.support")
        ignoresDefaults = config.flag("ignore.default.for.nullables")
        keepsPackages = config.flag("enhanced.protobuf.schema.support")
        scrubsNames = config.flag("scrub.invalid.names")
        hasIntegerEnums = config.flag("int.for.enums")
        hasOptionals = config.flag("optional.for.nullables")
        hasOptionalsOfProto2 = config.flag("optional.for.proto2")
        hasWrappers = config.flag("wrapper.for.nullables")
        unwrapsRoot = config.flag("wrapper.for.raw.primitives")
        fillsMessages = config.flag("generate.struct.for.nulls")
        numbersUnions = config.flag("generate.index.for.unions")
        flattensUnions = config.flag("flatten.unions")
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
