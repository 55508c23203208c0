import KafkaText

/// A command-line tool: a subcommand of `martlet`, which can also be run under its Kafka name.
package protocol Tool: SendableMetatype {
    /// The subcommand of `martlet` that runs the tool, such as `topics`.
    static var name: String { get }
    /// Names under which Kafka ships the tool, without `.sh`: `kafka-topics`.
    static var kafkaNames: [String] { get }
    /// A one-sentence description of the tool.
    static var summary: String { get }
    /// The tool's options, other than `--help` and `--version`. They also apply to its verbs.
    static var options: [OptionSpec] { get }
    /// The tool's own subcommands (verbs), such as `format` and `info` of `storage`; empty if it
    /// has none.
    static var verbs: [Verb] { get }
    /// Whether a tool that has verbs needs one. Otherwise `Invocation.verb` may be empty.
    static var requiresVerb: Bool { get }
    /// Whether arguments that belong to no option are allowed.
    static var allowsOperands: Bool { get }
    /// The placeholder for the positional arguments in the usage line, such as `worker.properties`.
    static var operands: String? { get }
    /// Whether `@file` expands to the arguments in a file, one per line.
    static var readsArgumentFiles: Bool { get }
    /// The exit code for failures. Tools that use 1 to report a result override it.
    static var failureCode: Int32 { get }
    /// Runs the tool and returns its exit code, 0 for success. Thrown errors are printed to
    /// standard error and exit with `failureCode`.
    static func run(_ invocation: Invocation, _ console: Console) throws -> Int32
}

/// A subcommand (verb) of a tool, such as `format` in `storage format`, with its own options.
package struct Verb: Sendable {
    /// The word that selects the verb.
    package let name: String
    /// A one-sentence description for the help.
    package let summary: String
    /// The options that only this verb accepts.
    package let options: [OptionSpec]

    /// Creates a verb whose `options` are accepted in addition to the tool's.
    package init(name: String, summary: String, options: [OptionSpec] = []) {
        self.name = name
        self.summary = summary
        self.options = options
    }
}

/// The parsed command line of a tool.
package struct Invocation {
    /// The selected subcommand of the tool, such as `format`; empty if the tool has none.
    package var verb = ""
    /// The options of both the tool and the verb.
    package var options: ParsedOptions
    /// The tool's arguments as typed, which show whether a deprecated spelling of an option was
    /// used.
    package var arguments: [String]
}

extension Tool {
    package static var kafkaNames: [String] { [] }
    package static var verbs: [Verb] { [] }
    package static var requiresVerb: Bool { true }
    package static var allowsOperands: Bool { false }
    package static var operands: String? { nil }
    package static var readsArgumentFiles: Bool { false }
    package static var failureCode: Int32 { 1 }

    /// Parses the arguments, handles `--help` and `--version`, runs the tool, and reports failures.
    package static func main(_ arguments: [String], _ console: Console) -> Int32 {
        defer { console.flush() }
        do {
            let arguments = readsArgumentFiles ? try expand(arguments) : arguments
            if handlesHelpOrVersion(arguments, console) { return 0 }
            return try run(try parse(arguments), console)
        } catch {
            return report(error, console)
        }
    }

    private static func expand(_ arguments: [String]) throws(Failure) -> [String] {
        var expanded: [String] = []
        for argument in arguments {
            guard argument.hasPrefix("@") else {
                expanded.append(argument)
                continue
            }
            let text = try TextFile.read(String(argument.dropFirst()))
            expanded += text.textLines.filter { !$0.isEmpty }.map(String.init)
        }
        return expanded
    }

    private static func handlesHelpOrVersion(_ arguments: [String], _ console: Console) -> Bool {
        if arguments.contains("--help") || arguments == ["-h"] {
            console.write(Usage.text(of: self, verb: verbs.first { arguments.first == $0.name }))
            return true
        }
        if arguments.contains("--version") {
            console.print(Version.text)
            return true
        }
        return false
    }

    /// Returns the verb and the options of a command line.
    package static func parse(_ arguments: [String]) throws(Failure) -> Invocation {
        var rest = arguments
        var specs = options
        var name = ""
        if !verbs.isEmpty, try findVerb(rest) != nil || requiresVerb {
            guard let (index, verb) = try findVerb(rest) else {
                let known = verbs.map(\.name).joined(separator: ", ")
                throw .usage("Specify a command: \(known).")
            }
            rest.remove(at: index)
            specs += verb.options
            name = verb.name
        } else if arguments.isEmpty && !allowsOperands {
            throw .usage(summary)
        }
        let parsed = try ParsedOptions(
            rest, specs: specs, allowsOperands: allowsOperands, allowsAbbreviations: !name.isEmpty)
        return Invocation(verb: name, options: parsed, arguments: arguments)
    }

    /// Finds the verb: the first argument that is neither an option nor an option's value. Options
    /// may precede it. They are read as that verb's, so that other verbs make none ambiguous.
    private static func findVerb(_ arguments: [String]) throws(Failure) -> (Int, Verb)? {
        let found = verbs.compactMap { verb -> (Int, Verb)? in
            guard let (index, isKnown) = firstOperand(arguments, options + verb.options), isKnown
            else { return nil }
            return arguments[index] == verb.name ? (index, verb) : nil
        }
        if let first = found.min(by: { $0.0 < $1.0 }) { return first }
        guard let (index, _) = firstOperand(arguments, options + verbs.flatMap(\.options)) else {
            return nil
        }
        guard let verb = verbs.first(where: { $0.name == arguments[index] }) else {
            throw .usage("'\(arguments[index])' is not a command of \(name).")
        }
        return (index, verb)
    }

    /// Returns the index of the first operand, and whether `specs` has all options before it.
    private static func firstOperand(
        _ arguments: [String], _ specs: [OptionSpec]
    ) -> (index: Int, isKnown: Bool)? {
        var index = 0
        var isKnown = true
        while index < arguments.count {
            let argument = arguments[index]
            guard argument.hasPrefix("-") else { return (index, isKnown) }
            let name = String(argument.prefix { $0 != "=" })
            let spec = ParsedOptions.spec(name, in: specs, true)
            if spec == nil { isKnown = false }
            if case .required = spec?.value, name == argument { index += 1 }
            index += 1
        }
        return nil
    }

    private static func report(_ error: any Error, _ console: Console) -> Int32 {
        let failure = (error as? Failure) ?? Failure(error.cause)
        console.error(failure.description)
        if failure.showsUsage {
            console.error("")
            console.error(Usage.text(of: self, verb: nil))
        }
        return failureCode
    }
}
