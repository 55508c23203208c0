/// Parses a regular expression.
package struct PatternParser {
    /// Maximum nesting of groups and character classes.
    package static let maxNesting = 200
    /// Maximum count in `{n,m}` in the RE2 dialect.
    package static let maxRE2Repeat = 1000

    /// The inline flags that affect whether an input matches.
    struct Flags {
        var ignoresCase = false
        var dotIsAll = false
        var isMultiline = false
        var allowsComments = false
        /// Java's `d`, `u` and `U`.
        var hasUnixLines = false
        var hasUnicodeCase = false
        var hasUnicodeClasses = false
    }

    let dialect: PatternDialect
    var scanner: PatternScanner
    var nesting = 0
    /// The Unicode properties that the pattern names.
    var properties = UnicodeProperties()
    private(set) var flags = Flags()
    private(set) var groupCount = 0
    /// Whether the pattern has lookaround, backreferences or atomic groups.
    private(set) var needsBacktracking = false
    /// The highest group number that a backreference names, or 0.
    private(set) var highestBackreference = 0
    private(set) var groupNumbers: UTF8Dictionary<Int> = [:]

    /// Creates a parser for `text`.
    package init(_ text: String, dialect: PatternDialect) {
        scanner = PatternScanner(text)
        self.dialect = dialect
    }

    /// Parses the whole pattern.
    package mutating func parse() throws(PatternSyntaxError) -> PatternNode {
        let node = try choice()
        guard scanner.isAtEnd else { throw PatternSyntaxError("unexpected )") }
        // In Java, a reference to a group that does not exist is valid but never matches.
        guard highestBackreference <= groupCount || dialect.isJava else {
            throw PatternSyntaxError("invalid backreference")
        }
        return node
    }

    /// Counts one more level of nesting. The caller decrements `nesting` afterward.
    mutating func nest() throws(PatternSyntaxError) {
        nesting += 1
        // The whole pattern is the first level, which Java's limit does not count.
        guard nesting <= (dialect.isJava ? JavaPattern.maxNesting + 1 : Self.maxNesting) else {
            throw PatternSyntaxError("expression nests too deeply")
        }
    }

    private mutating func choice() throws(PatternSyntaxError) -> PatternNode {
        try nest()
        defer { nesting -= 1 }
        var branches = [try sequence()]
        while scanner.skip("|") { branches.append(try sequence()) }
        return branches.count == 1 ? branches[0] : .choice(branches)
    }

    private mutating func sequence() throws(PatternSyntaxError) -> PatternNode {
        var nodes: [PatternNode] = []
        var isAfterRepetition = false
        while true {
            if flags.allowsComments { scanner.skipComments() }
            guard let next = scanner.peek, next != "|", next != ")" else { break }
            if let bounds = try repetition() {
                guard let last = nodes.popLast() else {
                    throw PatternSyntaxError("missing argument to repetition operator")
                }
                guard !isAfterRepetition else {
                    throw PatternSyntaxError("invalid nested repetition operator")
                }
                isAfterRepetition = true
                nodes.append(repeated(last, bounds.min, bounds.max))
            } else if scanner.skip("\\Q") {
                for scalar in scanner.takeLiteral() {
                    isAfterRepetition = false
                    nodes.append(.characters(literal(scalar.value)))
                }
            } else if let node = try atom() {
                isAfterRepetition = false
                nodes.append(node)
            }
        }
        return nodes.count == 1 ? nodes[0] : .sequence(nodes)
    }

    private mutating func repetition() throws(PatternSyntaxError) -> (min: Int, max: Int?)? {
        if scanner.skip("*") { return (0, nil) }
        if scanner.skip("+") { return (1, nil) }
        if scanner.skip("?") { return (0, 1) }
        guard let bounds = scanner.takeBounds() else {
            if dialect.isJava, scanner.peek == "{" { throw .unbalancedBrace }
            return nil
        }
        let limit = dialect == .re2 ? Self.maxRE2Repeat : .max
        guard bounds.min <= limit, bounds.max.map({ $0 <= limit && $0 >= bounds.min }) ?? true
        else { throw PatternSyntaxError("invalid repeat count") }
        return bounds
    }

    private mutating func repeated(_ node: PatternNode, _ min: Int, _ max: Int?) -> PatternNode {
        guard dialect != .re2, scanner.skip("+") else {
            return .repeated(node, min: min, max: max, isLazy: scanner.skip("?"))
        }
        needsBacktracking = true
        return .atomic(.repeated(node, min: min, max: max, isLazy: false))
    }

    /// Parses one regex atom: a group, character class, anchor or literal. Returns nil for inline
    /// flags such as `(?i)`, which match nothing.
    private mutating func atom() throws(PatternSyntaxError) -> PatternNode? {
        if scanner.skip("(") { return try group() }
        if scanner.skip("[") { return .characters(try bracketed()) }
        if scanner.skip(".") {
            let excluded: PatternClass =
                dialect.isJava ? javaLineTerminators : dialect == .re2 ? .newline : .lineTerminator
            return .characters(flags.dotIsAll ? .all : excluded.inverted)
        }
        if dialect.isJava, let anchor = javaAnchor() { return .anchor(anchor) }
        if scanner.skip("^") { return .assertion(flags.isMultiline ? .lineStart : .start) }
        if scanner.skip("$") { return .assertion(flags.isMultiline ? .lineEnd : .end) }
        if scanner.peek == "\\", let node = try escape() { return node }
        return .characters(literal(try character()))
    }

    /// Parses an escape that is not a literal character, if one is next: an assertion, a character
    /// class, `\R` or a backreference.
    private mutating func escape() throws(PatternSyntaxError) -> PatternNode? {
        if scanner.skip("\\A") { return .assertion(.start) }
        if scanner.skip("\\z") { return .assertion(.end) }
        if scanner.skip("\\b") { return .assertion(.wordBoundary) }
        if scanner.skip("\\B") { return .assertion(.noWordBoundary) }
        if let named = try namedClass() { return .characters(named) }
        guard dialect != .re2 else { return nil }
        if scanner.skip("\\R") {
            let pair = "\r\n".unicodeScalars.map { PatternNode.characters(literal($0.value)) }
            let single: PatternClass = dialect.isJava ? .verticalSpace : .lineTerminator
            return .choice([.sequence(pair), .characters(single)])
        }
        if scanner.skip("\\Z") {
            needsBacktracking = true
            let newline = PatternNode.repeated(.characters(.newline), min: 0, max: 1, isLazy: false)
            return .lookaround(
                .sequence([newline, .assertion(.end)]), isBehind: false, isNegated: false)
        }
        var number =
            dialect.isJava
            ? scanner.takeJavaBackreference(groupCount: groupCount) : scanner.takeBackreference()
        if number == nil, scanner.skip("\\k") {
            number = try scanner.takeGroupName().flatMap { groupNumbers[$0] }
            if number == nil { throw PatternSyntaxError("invalid backreference") }
        }
        guard let number else { return nil }
        needsBacktracking = true
        highestBackreference = max(highestBackreference, number)
        return .backreference(number, ignoresCase: flags.ignoresCase)
    }

    // MARK: Groups

    private mutating func group() throws(PatternSyntaxError) -> PatternNode? {
        let outer = flags
        if dialect != .re2, let wrap = backtrackingGroup() {
            needsBacktracking = true
            return wrap(try groupBody(restoring: outer))
        }
        if dialect == .java17, scanner.isAt("?P") {
            throw PatternSyntaxError("invalid named capture")
        }
        if scanner.skip("?") {
            guard let name = try scanner.takeGroupName() else {
                return try switchFlags() ? try groupBody(restoring: outer) : nil
            }
            let isAlphanumeric = name.first?.isLetter == true && !name.contains("_")
            guard isAlphanumeric || dialect != .java17 else {
                throw PatternSyntaxError("invalid named capture")
            }
            guard groupNumbers.updateValue(groupCount + 1, forKey: name) == nil else {
                throw PatternSyntaxError("duplicate capture group name")
            }
        }
        groupCount += 1
        let number = groupCount
        let body = try groupBody(restoring: outer)
        return dialect == .re2 ? body : .group(body, number: number)
    }

    /// Reads the opening of a lookaround or an atomic group. Returns the constructor of its node.
    private mutating func backtrackingGroup() -> ((PatternNode) -> PatternNode)? {
        if scanner.skip("?>") { return PatternNode.atomic }
        for (opening, isBehind, isNegated) in [
            ("?=", false, false), ("?!", false, true), ("?<=", true, false), ("?<!", true, true),
        ] where scanner.skip(opening) {
            return { .lookaround($0, isBehind: isBehind, isNegated: isNegated) }
        }
        return nil
    }

    private mutating func groupBody(
        restoring outer: Flags
    ) throws(PatternSyntaxError) -> PatternNode {
        let node = try choice()
        guard scanner.skip(")") else { throw PatternSyntaxError("missing closing )") }
        flags = outer
        return node
    }

    /// Reads and applies inline flags. Returns true for `(?i:`, which opens a group, and false for
    /// `(?i)`.
    private mutating func switchFlags() throws(PatternSyntaxError) -> Bool {
        var isOn = true
        var isComplete = true
        while let next = scanner.next() {
            switch next {
            case "i": flags.ignoresCase = isOn
            case "s": flags.dotIsAll = isOn
            case "m": flags.isMultiline = isOn
            case "x" where dialect != .re2: flags.allowsComments = isOn
            case "d" where dialect.isJava: flags.hasUnixLines = isOn
            case "u" where dialect.isJava: flags.hasUnicodeCase = isOn
            case "U" where dialect.isJava: flags.hasUnicodeClasses = isOn
            // Ignore `u`: this dialect always folds case by Unicode's rules.
            case "u" where dialect == .ecma: break
            // Swaps greedy and lazy repetition, which does not affect a match of the whole input.
            case "U" where dialect == .re2: break
            case "-" where isOn: isOn = false
            case ":" where isComplete: return true
            case ")" where isComplete: return false
            default: throw PatternSyntaxError("invalid or unsupported Perl syntax")
            }
            isComplete = next != "-" || dialect.isJava
        }
        throw PatternSyntaxError("missing closing )")
    }
}
