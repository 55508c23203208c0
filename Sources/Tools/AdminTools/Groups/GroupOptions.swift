import ToolSupport

/// The options that `consumer-groups`, `streams-groups` and `share-groups` have in common.
enum GroupOptions {
    /// The actions, of which a command takes exactly one.
    static let actions = [
        "--list", "--describe", "--delete", "--reset-offsets", "--delete-offsets",
    ]
    /// The common options, each with the actions that accept it.
    static let allowedActions: [(String, [String])] = [
        ("--members", ["--describe"]), ("--offsets", ["--describe"]),
        ("--verbose", ["--describe"]), ("--state", ["--describe", "--list"]),
        ("--group", ["--describe", "--delete", "--reset-offsets", "--delete-offsets"]),
    ]
    /// The connection options and the actions, which the help lists first.
    static let leading: [OptionSpec] =
        ClientOptions.specs + [
            .flag("--list", help: "List the groups."),
            .flag("--describe", help: "Describe the offsets, members or state of groups."),
            .flag("--delete", help: "Delete inactive groups and their committed offsets."),
            .flag("--reset-offsets", help: "Reset the committed offsets of inactive groups."),
            .flag("--delete-offsets", help: "Delete committed offsets of one group."),
        ]
    /// The offset reset options, `--timeout` and `--json`, which the help lists last.
    static let trailing: [OptionSpec] =
        OffsetReset.options + [
            .value(
                "--timeout", label: "ms",
                help: "The timeout of the operation, including the wait for coordinators that "
                    + "are still loading.",
                default: "30000"),
            .json,
        ]

    static let group = OptionSpec.value(
        "--group", label: "group", help: "The group ID; may be repeated.", isRepeatable: true)
    static let allGroups = OptionSpec.flag(
        "--all-groups", help: "Select all groups, instead of --group.")
    static let offsets = OptionSpec.flag(
        "--offsets", help: "With --describe: list offsets and lag (the default).")
    static let state = OptionSpec.optionalValue(
        "--state", label: "state1,state2",
        help: "With --describe: print the state of the group. With --list: print each "
            + "group's state, or list only groups in these states.")
    static let verbose = OptionSpec.flag(
        "--verbose", help: "With --describe: print additional columns.")
}
