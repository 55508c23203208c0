/// Parses the syntax of `java.util.regex`, except for backreferences, `\G`, `\R`, `\X`, Unicode
/// scripts and blocks, and the flags `x`, `d` and `U`.
struct JavaPatternParser {
    private static let controls: [Unicode.Scalar: Unicode.Scalar] = [
        "t": "\t", "n": "\n", "r": "\r", "f": "\u{C}", "a": "\u{7}", "e": "\u{1B}",
    ]

    /// The number of capturing groups.
    private(set) var groupCount = 0
    /// The numbers of the named groups.
    private(set) var groupNumbers: [String: Int] = [:]
    private var rest: ArraySlice<Unicode.Scalar>
    private var flags: Set<Unicode.Scalar> = []
    private var nesting = 0

    /// Starts at the beginning of `text`, with each `\Q…\E` rewritten as single escapes.
    init(_ text: String) {
        rest = Array(text.unicodeScalars)[...]
        var plain: [Unicode.Scalar] = []
        var isQuoted = false
        while !rest.isEmpty {
            if skip(isQuoted ? "\\E" : "\\Q") {
                isQuoted.toggle()
            } else if isQuoted {
                plain += "\\x{\(String(rest.removeFirst().value, radix: 16))}".unicodeScalars
            } else {
                let next = rest.prefix(rest.first == "\\" ? 2 : 1)
                plain += next
                rest.removeFirst(next.count)
            }
        }
        rest = plain[...]
    }

    /// Parses the whole pattern.
    mutating func parse() throws(DataError) -> PatternTerm {
        guard rest.count <= 10 * JavaPattern.maxSize else {
            throw DataError("the pattern is larger than the limit of \(JavaPattern.maxSize)")
        }
        let term = try choice()
        guard rest.isEmpty else { throw DataError("unmatched ')'") }
        return term
    }

    private mutating func skip(_ text: String) -> Bool {
        guard rest.starts(with: text.unicodeScalars) else { return false }
        rest.removeFirst(text.unicodeScalars.count)
        return true
    }

    /// Consumes the text up to `end`, and `end` itself.
    private mutating func text(until end: Unicode.Scalar) throws(DataError) -> String {
        guard let index = rest.firstIndex(of: end) else { throw DataError("missing '\(end)'") }
        defer { rest = rest[(index + 1)...] }
        return String(String.UnicodeScalarView(rest[..<index]))
    }

    private mutating func nest() throws(DataError) {
        nesting += 1
        guard nesting <= JavaPattern.maxNesting else {
            throw DataError("the pattern is nested deeper than \(JavaPattern.maxNesting) levels")
        }
    }

    // MARK: Terms

    private mutating func choice() throws(DataError) -> PatternTerm {
        var branches: [PatternTerm] = []
        repeat {
            var terms: [PatternTerm] = []
            while let next = rest.first, next != "|", next != ")" {
                terms.append(try repetition(of: try atom()))
            }
            branches.append(.sequence(terms))
        } while skip("|")
        return branches.count == 1 ? branches[0] : .choice(branches)
    }

    private mutating func repetition(of term: PatternTerm) throws(DataError) -> PatternTerm {
        var (min, max): (Int, Int?) = (0, nil)
        if skip("+") {
            min = 1
        } else if skip("?") {
            max = 1
        } else if skip("{") {
            let bounds = try text(until: "}")
            let parts = bounds.split(separator: ",", maxSplits: 1, omittingEmptySubsequences: false)
            let last = parts[parts.count - 1]
            guard let low = UInt16(parts[0]),
                last.isEmpty || UInt16(last).map({ $0 >= low }) == true
            else { throw DataError("invalid repetition {\(bounds)}") }
            (min, max) = (Int(low), Int(last))
        } else if !skip("*") {
            return term
        }
        if skip("+") { return .nested(.repeated(term, min: min, max: max, isLazy: false), .atomic) }
        return .repeated(term, min: min, max: max, isLazy: skip("?"))
    }

    private mutating func atom() throws(DataError) -> PatternTerm {
        if skip("(") { return try group() }
        if skip("[") { return .scalar(try bracketed()) }
        if skip(".") {
            return .scalar(.complement(flags.contains("s") ? .union([]) : .lineTerminator))
        }
        if let anchor = anchor() { return .anchor(anchor) }
        if let set = try namedClass() { return .scalar(set) }
        if let next = rest.first, "*+?{".unicodeScalars.contains(next) {
            throw DataError("'\(next)' has nothing to repeat")
        }
        let scalar = try character()
        return .scalar(cased(.range(scalar...scalar)))
    }

    private mutating func anchor() -> (@Sendable ([Unicode.Scalar], Int) -> Bool)? {
        let isMultiline = flags.contains("m")
        let endsLine = ScalarClass.lineTerminator
        if isMultiline, skip("^") { return { $1 == 0 || endsLine.contains($0[$1 - 1]) } }
        if isMultiline, skip("$") { return { $1 == $0.count || endsLine.contains($0[$1]) } }
        if skip("^") || skip("\\A") { return { $1 == 0 } }
        if skip("\\z") { return { $1 == $0.count } }
        if skip("$") || skip("\\Z") {
            return { $1 == $0.count || $1 == $0.count - 1 && endsLine.contains($0[$1]) }
        }
        let isNegated = skip("\\B")
        guard isNegated || skip("\\b") else { return nil }
        return { input, position in
            let before = position > 0 && ScalarClass.word.contains(input[position - 1])
            let after = position < input.count && ScalarClass.word.contains(input[position])
            return (before == after) == isNegated
        }
    }

    /// Parses a group after its `(`.
    private mutating func group() throws(DataError) -> PatternTerm {
        let kinds: KeyValuePairs<String, NestedMatch> = [
            "?=": .ahead(isNegated: false), "?!": .ahead(isNegated: true),
            "?<=": .behind(isNegated: false), "?<!": .behind(isNegated: true), "?>": .atomic,
        ]
        for (opening, kind) in kinds where skip(opening) { return .nested(try body(flags), kind) }
        if skip("?<") {
            let name = try text(until: ">")
            guard !name.isEmpty, groupNumbers.updateValue(groupCount + 1, forKey: name) == nil
            else { throw DataError("the group name '\(name)' is empty or used twice") }
        } else if skip("?") {
            let outer = flags
            var isOn = true
            while let flag = rest.popFirst() {
                switch flag {
                case ")": return .sequence([])
                case ":": return try body(outer)
                case "-": isOn = false
                case "i", "s", "m", "u": if isOn { flags.insert(flag) } else { flags.remove(flag) }
                default: throw DataError("the flag '\(flag)' is not supported; use i, s, m or u")
                }
            }
        }
        groupCount += 1
        let number = groupCount
        return .group(try body(flags), number: number)
    }

    /// Parses up to the `)` of a group, after which the `outer` flags apply again.
    private mutating func body(_ outer: Set<Unicode.Scalar>) throws(DataError) -> PatternTerm {
        try nest()
        let term = try choice()
        guard skip(")") else { throw DataError("missing ')'") }
        nesting -= 1
        flags = outer
        return term
    }

    // MARK: Characters

    /// Parses a class after its `[`.
    private mutating func bracketed() throws(DataError) -> ScalarClass {
        try nest()
        let isNegated = skip("^")
        var operands: [ScalarClass] = []
        var parts: [ScalarClass] = []
        while parts.isEmpty && operands.isEmpty || !skip("]") {
            if skip("&&") {
                if !parts.isEmpty { operands.append(.union(parts)) }
                parts = []
            } else if skip("[") {
                parts.append(try bracketed())
            } else if let set = try namedClass() {
                parts.append(set)
            } else {
                let first = try character()
                let isRange = !["]", "["].contains(rest.dropFirst().first) && skip("-")
                let last = isRange ? try character() : first
                guard first <= last else { throw DataError("invalid range \(first)-\(last)") }
                parts.append(cased(.range(first...last)))
            }
        }
        nesting -= 1
        let set = ScalarClass.intersection(operands + (parts.isEmpty ? [] : [.union(parts)]))
        return isNegated ? .complement(set) : set
    }

    /// Parses a named class such as `\d` or `\p{Alpha}`. Returns nil if none follows.
    private mutating func namedClass() throws(DataError) -> ScalarClass? {
        guard rest.first == "\\", let letter = rest.dropFirst().first,
            "dDsSwWhHvVpP".unicodeScalars.contains(letter)
        else { return nil }
        rest.removeFirst(2)
        var name = letter.properties.lowercaseMapping
        if name == "p" { name = skip("{") ? try text(until: "}") : String(try character()) }
        guard let set = ScalarClass.named[name] else {
            throw DataError("the class \\p{\(name)} is not supported; list its characters")
        }
        return letter.properties.isUppercase ? .complement(cased(set)) : cased(set)
    }

    private func cased(_ set: ScalarClass) -> ScalarClass {
        flags.contains("i") ? .ignoringCase(set, isUnicode: flags.contains("u")) : set
    }

    /// Parses a literal or escaped character.
    private mutating func character() throws(DataError) -> Unicode.Scalar {
        let isEscaped = skip("\\")
        guard let scalar = rest.popFirst() else { throw DataError("the pattern ends too early") }
        guard isEscaped, scalar != "_", ScalarClass.word.contains(scalar) else { return scalar }
        if let control = Self.controls[scalar] { return control }
        let code: String
        switch scalar {
        case "x": code = skip("{") ? try text(until: "}") : digits(2, radix: 16)
        case "u": code = digits(4, radix: 16)
        case "0": code = digits(rest.first ?? "0" <= "3" ? 3 : 2, radix: 8)
        case "1"..."9", "k": throw DataError("backreferences are not supported")
        default: throw DataError("the escape \\\(scalar) is not supported")
        }
        guard let value = UInt32(code, radix: scalar == "0" ? 8 : 16).flatMap(Unicode.Scalar.init)
        else { throw DataError("invalid character code \\\(scalar)\(code)") }
        return value
    }

    private mutating func digits(_ count: Int, radix: Int) -> String {
        let digits = rest.prefix(count).prefix { Int(String($0), radix: radix) != nil }
        rest.removeFirst(digits.count)
        return String(String.UnicodeScalarView(digits))
    }
}
