import KafkaConfig

/// The settings of Confluent's converter that control the mapping between Connect types and
/// Protobuf.
struct ProtobufSettings: Sendable {
    /// `generalized.sum.type.support`
    let hasSumTypes: Bool
    /// `ignore.default.for.nullables`
    let ignoresDefaults: Bool
    /// `enhanced.protobuf.schema.support`: struct names include their package.
    let keepsPackages: Bool
    /// `scrub.invalid.names`
    let scrubsNames: Bool
    /// `int.for.enums`
    let hasIntegerEnums: Bool
    /// `optional.for.nullables`
    let hasOptionals: Bool
    /// `optional.for.proto2`
    let hasOptionalsOfProto2: Bool
    /// `wrapper.for.nullables`: nullable fields are `google.protobuf.StringValue` and the like.
    let hasWrappers: Bool
    /// `wrapper.for.raw.primitives`: a top-level wrapper message is read as its value.
    let unwrapsRoot: Bool
    /// `generate.struct.for.nulls`
    let fillsMessages: Bool
    /// `generate.index.for.unions`: a union's field name ends in its index, such as `_0`.
    let numbersUnions: Bool
    /// `flatten.unions`
    let flattensUnions: Bool

    static let keys: [PluginKey] =
        RegistryKeys.data + [
            RegistryKeys.flag(
                "enhanced.protobuf.schema.support", false, "Names of structs have their package."),
            RegistryKeys.flag(
                "scrub.invalid.names", false,
                "Characters that Protobuf does not allow in names are replaced."),
            RegistryKeys.flag("int.for.enums", false, "Enums are numbers, not names."),
            RegistryKeys.flag(
                "optional.for.nullables", false, "Fields that may be null are optional."),
            RegistryKeys.flag(
                "optional.for.proto2", true, "Optional fields of proto2 that are not set are null."
            ),
            RegistryKeys.flag(
                "wrapper.for.nullables", false,
                "Fields that may be null are messages such as google.protobuf.StringValue."),
            RegistryKeys.flag(
                "wrapper.for.raw.primitives", true,
                "Such a message on its own is read as the value in it."),
            RegistryKeys.flag(
                "generate.struct.for.nulls", false,
                "Messages that are not set are read as structs of default values."),
            RegistryKeys.flag(
                "generate.index.for.unions", true, "Names of unions end in their place: _0."),
            RegistryKeys.flag(
                "flatten.unions", false, "The fields of a union are those of its struct."),
        ]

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

/// Parameters that mean the same in all schema languages.
enum SumTypes {
    static let enumeration = "org.apache.kafka.connect.data.Enum"
    static let union = "org.apache.kafka.connect.data.Union"
}
