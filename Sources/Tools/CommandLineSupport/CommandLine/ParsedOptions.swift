import KafkaText

/// The options of one invocation, parsed by Kafka's rules.
///
/// `--name value` and `--name=value` are equivalent. An option that requires a value consumes the
/// next argument even if it looks like an option (`--time -1`). Names must be spelled in full,
/// except in tools with verbs, which accept an unambiguous prefix as Kafka's do.
package struct ParsedOptions {
    /// One option as it was given.
    package struct Occurrence: Equatable {
        /// The option's canonical name, even if the user typed an alias or an abbreviation.
        package let name: String
        /// The value; `nil` for a flag, or if an optional value was omitted.
        package let value: String?
    }

    private let specs: [OptionSpec]
    /// All options in the order of the command line.
    package let occurrences: [Occurrence]
    /// Arguments that are neither options nor values.
    package let operands: [String]

    /// Parses `arguments`. Throws `Failure` naming the invalid argument.
    ///
    /// If `allowsOperands` is false, an argument that belongs to no option is an error. Kafka's
    /// tools silently ignore it, which hides typos.
    package init(
        _ arguments: [String], specs: [OptionSpec], allowsOperands: Bool = false,
        allowsAbbreviations: Bool = false
    ) throws(Failure) {
        self.specs = specs
        var found: [Occurrence] = []
        var operands: [String] = []
        var rest = arguments[...]
        while let argument = rest.popFirst() {
            if argument == "--" {
                operands += rest
                break
            }
            guard argument.hasPrefix("-"), argument.count > 1 else {
                operands.append(argument)
                continue
            }
            found.append(try Self.option(argument, &rest, specs, allowsAbbreviations))
        }
        if !allowsOperands, let stray = operands.first {
            throw .usage("Unexpected argument '\(stray)': it is not an option or the value of one.")
        }
        occurrences = found
        self.operands = operands
        try checkRepeats()
    }

    private static func option(
        _ argument: String, _ rest: inout ArraySlice<String>, _ specs: [OptionSpec],
        _ allowsAbbreviations: Bool
    ) throws(Failure) -> Occurrence {
        let parts = argument.splitScalars(
            separator: "=", maxSplits: 1, omittingEmptySubsequences: false)
        let name = parts[0]
        var attached = parts.count > 1 ? String(parts[1]) : nil
        guard let spec = spec(String(name), in: specs, allowsAbbreviations) else {
            throw .usage("\(name) is not a recognized option.")
        }
        switch spec.value {
        case .none:
            guard attached == nil else { throw .usage("Option \(name) does not take a value.") }
        case .required(let label):
            if attached == nil { attached = rest.popFirst() }
            guard attached != nil else {
                throw .usage("Option \(name) requires an argument: <\(label)>.")
            }
        case .optional:
            if attached == nil, let next = rest.first, !next.hasPrefix("-") {
                attached = rest.popFirst()
            }
        }
        return Occurrence(name: spec.name, value: attached)
    }

    /// Returns the option with this name or, if abbreviations are allowed, the only option with
    /// this prefix.
    package static func spec(
        _ name: String, in specs: [OptionSpec], _ allowsAbbreviations: Bool
    ) -> OptionSpec? {
        if let spec = specs.first(where: { $0.names.contains(name) }) { return spec }
        guard allowsAbbreviations, name.hasPrefix("--"), name.count > 2 else { return nil }
        let candidates = specs.filter {
            name.count >= $0.minLength && $0.names.contains { $0.hasPrefix(name) }
        }
        guard let first = candidates.first, candidates.allSatisfy({ $0.name == first.name }) else {
            return nil
        }
        return first
    }

    private func checkRepeats() throws(Failure) {
        for spec in specs where !spec.isRepeatable {
            if occurrences.count(where: { $0.name == spec.name }) > 1 {
                throw .usage("Option \(spec.name) is given more than once.")
            }
        }
    }

    /// Whether the option was given.
    package func has(_ name: String) -> Bool { occurrences.contains { $0.name == name } }

    /// Returns the option's value, or its default.
    package func value(_ name: String) -> String? {
        if let found = occurrences.last(where: { $0.name == name }) { return found.value }
        return specs.first { $0.name == name }?.defaultValue
    }

    /// Returns all values of a repeatable option.
    package func values(_ name: String) -> [String] {
        occurrences.filter { $0.name == name }.compactMap(\.value)
    }

    /// Returns the value of a required option.
    package func required(_ name: String) throws(Failure) -> String {
        guard let value = value(name) else {
            throw .usage("Missing required argument \"\(name)\".")
        }
        return value
    }

    /// Returns the value as an integer in `range`, or `nil` if the option is absent and has no
    /// default.
    package func integer<T: FixedWidthInteger>(
        _ name: String, _ range: ClosedRange<T> = T.min...T.max
    ) throws(Failure) -> T? {
        guard let text = value(name) else { return nil }
        guard let number = T(text), range.contains(number) else {
            throw .usage(
                "\(name) must be an integer from \(range.lowerBound) to \(range.upperBound), "
                    + "not '\(text)'.")
        }
        return number
    }

    /// Throws unless exactly one of the named options is given.
    package func exactlyOne(of names: [String], _ what: String) throws(Failure) -> String {
        let given = names.filter(has)
        guard given.count == 1, let name = given.first else {
            throw .usage("\(what) must include exactly one of \(names.joined(separator: ", ")).")
        }
        return name
    }

    /// Throws when `option` is given together with any of `others`.
    package func forbid(_ option: String, with others: [String]) throws(Failure) {
        guard has(option), let other = others.first(where: has) else { return }
        throw .usage("Option \(option) can't be used with option \(other).")
    }
}
