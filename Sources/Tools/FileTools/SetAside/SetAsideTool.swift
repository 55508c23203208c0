import KafkaText
import KafkaWire
import StorageCommand
import ToolSupport

/// `martlet set-aside`.
enum SetAsideTool: Tool {
    static let name = "set-aside"
    static let summary = "List, export or remove the records that a node has set aside."
    static let allowsOperands = true
    static let operands: String? = "[directory...]"
    static let options: [OptionSpec] = [
        .value(
            "--config", "-c", label: "file",
            help: "The node's server.properties, which names its log directories."),
        .value("--log-dirs", label: "path,...", help: "The log directories, instead of --config."),
    ]
    static let verbs = [
        Verb(name: "list", summary: "Describe all set-aside and stray directories of a node."),
        Verb(
            name: "export",
            summary: "Print the records of the named directories as JSON lines. Exits with 1 if "
                + "any bytes are damaged.",
            options: [
                .flag(
                    "--for-rest",
                    help: "Print only the fields that the REST proxy's v3 produce route accepts, "
                        + "and omit transactions that are not known to be committed."),
                .flag(
                    "--include-unknown",
                    help: "With --for-rest, include transactions whose marker is missing."),
            ]),
        Verb(name: "remove", summary: "Permanently delete the named directories."),
    ]

    static func run(_ invocation: Invocation, _ console: Console) throws -> Int32 {
        let options = invocation.options
        let report = DamageReport(console)
        let directories = try select(invocation, report)
        switch invocation.verb {
        case "list": list(directories, console, report)
        case "export":
            let export = RecordExport(
                isForREST: options.has("--for-rest"),
                includesUnknown: options.has("--include-unknown"), console: console)
            for directory in directories { try export.run(directory, report) }
        default: try SetAsideRemoval().run(directories, console)
        }
        return report.isEmpty ? 0 : 1
    }

    /// Returns the named directories, or for `list` without operands all of the node's.
    private static func select(
        _ invocation: Invocation, _ report: DamageReport
    ) throws -> [SetAsideDirectory] {
        let options = invocation.options
        try options.forbid("--config", with: ["--log-dirs"])
        var roots = options.value("--log-dirs")?.split(separator: ",").map { String($0) }
        if let file = options.value("--config") {
            roots = try NodeProperties(file: file).directories
        }
        guard options.operands.isEmpty else {
            return try options.operands.map { try SetAsideDirectory(named: $0, within: roots) }
        }
        guard invocation.verb == "list" else {
            throw Failure.usage("Name the directories to \(invocation.verb), as list prints them.")
        }
        guard let roots, !roots.isEmpty else {
            throw Failure.usage("Specify --config or --log-dirs.")
        }
        return roots.flatMap { SetAsideDirectory.all(in: $0, report) }
    }

    private static func list(
        _ directories: [SetAsideDirectory], _ console: Console, _ report: DamageReport
    ) {
        if directories.isEmpty, report.isEmpty { return console.print("Nothing is set aside.") }
        var rows: [[String]] = []
        for directory in directories {
            do { rows.append(try row(directory)) } catch { report.add(directory.path, "\(error)") }
        }
        let header = ["PARTITION", "OFFSETS", "RECORDS", "BYTES", "DAMAGED-BYTES", "DATE", "PATH"]
        console.write(TextColumns.table(header, rows))
    }

    private static func row(_ directory: SetAsideDirectory) throws -> [String] {
        var count = 0
        var bytes = 0
        var damaged = 0
        var first = Int64.max
        var last = Int64.min
        for segment in try directory.segments() {
            var scan = try SegmentSalvage(segment)
            bytes += scan.size
            while let part = scan.next() {
                switch part {
                case .damage(let range, _): damaged += range.count
                case .batch(let header, let records):
                    if !header.isControl { count += records.count }
                    first = min(first, (records.first?.offset ?? header.baseOffset).rawValue)
                    last = max(last, header.lastOffset.rawValue)
                }
            }
        }
        let date = ISOInstant(seconds: try directory.lastChange() / 1000, nanoseconds: 0)
        return [
            "\(directory.partition)", first <= last ? "\(first)-\(last)" : "-", "\(count)",
            "\(bytes)", "\(damaged)", date.text(), directory.path,
        ]
    }
}
