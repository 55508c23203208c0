/// Tools that `martlet help` lists under one heading.
package struct ToolGroup: Sendable {
    let title: String
    let tools: [any Tool.Type]

    /// Creates a group whose tools are listed in the given order.
    package init(_ title: String, _ tools: [any Tool.Type]) {
        self.title = title
        self.tools = tools
    }
}

/// A command table, which selects and runs the tool that a command line names.
package struct ToolList: Sendable {
    /// A command that takes no options and returns an exit code.
    package typealias HiddenCommand = @Sendable (Console) -> Int32

    private let groups: [ToolGroup]
    private let hidden: [String: HiddenCommand]
    private let absence: String?

    /// Creates a table. The help lists `groups` in order, and omits the `hidden` commands.
    ///
    /// - Parameter absence: why a binary lacks most commands, which the help and errors explain.
    package init(
        _ groups: [ToolGroup], hidden: [String: HiddenCommand] = [:], absence: String? = nil
    ) {
        self.absence = absence
        self.groups = groups
        self.hidden = hidden
    }

    /// All tools, in the order of the help.
    package var all: [any Tool.Type] { groups.flatMap(\.tools) }

    /// Runs the tool selected by the link name or the first argument. Returns the exit code.
    package func run(_ commandLine: [String], _ console: Console) -> Int32 {
        defer { console.flush() }
        let program = commandLine.first?.split(separator: "/").last.map(String.init) ?? ""
        let arguments = Array(commandLine.dropFirst())
        if linkNames.contains(program) { return run(program, arguments, console) }
        let command = arguments.first ?? "help"
        switch command {
        case "help", "--help", "-h": console.write(overview)
        case "version", "--version": console.print(Version.text)
        case "tool-names": for name in linkNames { console.print(name) }
        default:
            return hidden[command]?(console) ?? run(command, Array(arguments.dropFirst()), console)
        }
        return 0
    }

    /// Returns the tool with this subcommand or Kafka name, with or without `.sh`.
    package func named(_ name: String) -> (any Tool.Type)? {
        let plain = name.hasSuffix(".sh") ? String(name.dropLast(3)) : name
        return all.first { $0.name == plain || $0.kafkaNames.contains(plain) }
    }

    private func run(_ name: String, _ arguments: [String], _ console: Console) -> Int32 {
        if let tool = named(name) { return tool.main(arguments, console) }
        console.error(
            MissingTools.failure(for: name)?.description
                ?? absence.map { "Cannot run '\(name)'. \($0)" }
                ?? "Unknown command '\(name)'. Run 'martlet help' for a list of commands.")
        return 1
    }

    /// The link names under which the binary runs a single tool, such as `kafka-topics.sh`.
    private var linkNames: [String] {
        all.flatMap { tool in tool.kafkaNames.flatMap { [$0, $0 + ".sh"] } }
            + MissingTools.linkNames
    }

    /// The output of `martlet help`.
    private var overview: String {
        var text = "Martlet: an event streaming platform that speaks Kafka's protocol.\n\n"
        text += "Usage: martlet <command> [options]\n"
        let width = all.map { $0.name.count }.max() ?? 0
        for group in groups {
            text += "\n\(group.title):\n"
            for tool in group.tools {
                text += "  \(TextColumns.pad(tool.name, width + 2))\(tool.summary)\n"
            }
        }
        if let absence { text += "\n\(absence)\n" }
        return text + "\n'martlet <command> --help' lists a command's options.\n"
    }
}
