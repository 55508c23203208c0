import PosixFiles

#if canImport(Glibc)
    import Glibc
#elseif canImport(Musl)
    import Musl
#else
    import Darwin
#endif

/// The single binary that contains the server and all tools.
@main struct Martlet {
    static func main() {
        // Ignore SIGPIPE: tools detect a closed pipe themselves.
        signal(SIGPIPE, SIG_IGN)
        unmapRelocations()
        let console = Console()
        do {
            try OpenFileLimit.raiseToHardLimit()
        } catch {
            console.error("Cannot raise the limit of open files: \(error)")
        }
        exit(run(CommandLine.arguments, console))
    }

    /// Runs the tool selected by the link name or the first argument. Returns the exit code.
    static func run(_ commandLine: [String], _ console: Console) -> Int32 {
        defer { console.flush() }
        let program = commandLine.first.map { $0.split(separator: "/").last.map(String.init) ?? $0 }
        let arguments = Array(commandLine.dropFirst())
        if let tool = program.flatMap(ToolList.linked) { return tool.main(arguments, console) }
        if let failure = program.flatMap(MissingTools.failure(for:)) {
            console.error(failure.description)
            return 1
        }
        guard let first = arguments.first, first != "help", first != "--help", first != "-h" else {
            console.write(overview)
            return 0
        }
        if first == "--version" || first == "version" {
            console.print(Version.text)
            return 0
        }
        if first == "tool-names" {
            for name in ToolList.linkNames + MissingTools.linkNames { console.print(name) }
            return 0
        }
        if first == GatewayAddOn.command { return GatewayAddOn.runInChild(console) }
        if first == ConnectAddOn.command { return ConnectAddOn.runInChild(console) }
        guard let tool = ToolList.named(first) else {
            if let failure = MissingTools.failure(for: first) {
                console.error(failure.description)
                return 1
            }
            console.error("'\(first)' is not a command of martlet. Run 'martlet help' for a list.")
            return 1
        }
        return tool.main(Array(arguments.dropFirst()), console)
    }

    /// The output of `martlet help`.
    static var overview: String {
        var text = "Martlet: an event streaming platform that speaks Kafka's protocol.\n\n"
        text += "Usage: martlet <command> [options]\n\n"
        let width = ToolList.all.map { $0.name.count }.max() ?? 0
        for tool in ToolList.all {
            let padding = String(repeating: " ", count: width - tool.name.count + 2)
            text += "  \(tool.name)\(padding)\(tool.summary)\n"
        }
        return text + "\n'martlet <command> --help' lists a command's options.\n"
    }
}
