/// One option of a tool, in Kafka's grammar.
package struct OptionSpec: Sendable {
    /// The kind of value that follows the option's name.
    package enum Value: Sendable, Equatable {
        /// No value: the option is a flag.
        case none
        /// A value must follow. The string is its label in the help.
        case required(String)
        /// A value may follow, unless the next argument is an option itself.
        case optional(String)
    }

    /// All spellings, the main one first: `--topic`, `-t`.
    package let names: [String]
    /// Whether the option takes a value.
    package let value: Value
    /// The help text, in one or two sentences.
    package let help: String
    /// The value when the option is not given.
    package let defaultValue: String?
    /// Whether it may be given more than once.
    package let isRepeatable: Bool
    /// Whether the help omits the option, as for deprecated spellings and options used only by
    /// scripts.
    package let isHidden: Bool
    /// The length of its shortest abbreviation, with the dashes.
    package private(set) var minLength = 3

    private init(
        _ names: [String], _ value: Value, _ help: String, _ defaultValue: String?,
        _ isRepeatable: Bool, _ isHidden: Bool
    ) {
        self.names = names
        self.value = value
        self.help = help
        self.defaultValue = defaultValue
        self.isRepeatable = isRepeatable
        self.isHidden = isHidden
    }

    /// An option without a value.
    package static func flag(_ names: String..., help: String, isHidden: Bool = false) -> OptionSpec
    {
        OptionSpec(names, .none, help, nil, true, isHidden)
    }

    /// An option with a value.
    package static func value(
        _ names: String..., label: String, help: String, default defaultValue: String? = nil,
        isRepeatable: Bool = false, isHidden: Bool = false
    ) -> OptionSpec {
        OptionSpec(names, .required(label), help, defaultValue, isRepeatable, isHidden)
    }

    /// An option with an optional value.
    package static func optionalValue(
        _ names: String..., label: String, help: String, isHidden: Bool = false
    ) -> OptionSpec {
        OptionSpec(names, .optional(label), help, nil, false, isHidden)
    }

    /// Returns the option without the abbreviations that are shorter than `shortest`, so that an
    /// older option keeps them.
    package func abbreviated(to shortest: String) -> OptionSpec {
        precondition(name.hasPrefix(shortest), "\(shortest) does not abbreviate \(name)")
        var spec = self
        spec.minLength = shortest.count
        return spec
    }

    /// The main spelling.
    package var name: String { names[0] }
}

extension OptionSpec {
    /// `--bootstrap-server`, shared by all tools.
    package static let bootstrapServer = OptionSpec.value(
        "--bootstrap-server", label: "host:port[,host:port]",
        help: "The brokers to connect to initially. The other brokers are discovered from the "
            + "first one that responds.",
        default: nil)
    /// `--bootstrap-controller`, for tools whose requests controllers can handle (KIP-919).
    package static let bootstrapController = OptionSpec.value(
        "--bootstrap-controller", label: "host:port[,host:port]",
        help: "The controllers to connect to, instead of brokers.")
    /// `--command-config`, shared by all tools.
    package static let commandConfig = OptionSpec.value(
        "--command-config", label: "file",
        help: "A properties file with client configs, such as security.protocol or "
            + "request.timeout.ms.")
    /// `--json`, for tools whose output scripts may parse.
    package static let json = OptionSpec.flag(
        "--json", help: "Print one JSON document instead of Kafka's text format (Martlet only).")
    package static let help = OptionSpec.flag("--help", "-h", help: "Print this help.")
    package static let version = OptionSpec.flag("--version", help: "Print the version.")
}
