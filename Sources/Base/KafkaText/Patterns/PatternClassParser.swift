/// Parses characters and character classes.
extension PatternParser {
    /// Reads one character, plain or escaped, and returns its value.
    mutating func character() throws(PatternSyntaxError) -> UInt32 {
        if dialect == .ecma, let value = try scanner.takeECMAEscape() { return value }
        if dialect.isJava, let value = try scanner.takeJavaEscape() { return value }
        return try scanner.takeCharacter().value
    }

    /// Returns the class that a literal character matches under the current flags.
    func literal(_ value: UInt32) -> PatternClass {
        var set = PatternClass()
        set.insert(value...value)
        guard flags.ignoresCase else { return set }
        if dialect.isJava { return cased(set) }
        // When case is ignored, the Kelvin sign also matches `k`, and the long s matches `s`.
        if value == 0x212A { set.insert(0x6B...0x6B) }
        if value == 0x17F { set.insert(0x73...0x73) }
        return set.foldingCase
    }

    /// Parses a character class such as `[^a-z]`, after its `[`.
    mutating func bracketed() throws(PatternSyntaxError) -> PatternClass {
        if dialect.isJava { return try javaBracketed() }
        let isInverted = scanner.skip("^")
        var set = PatternClass()
        var required: PatternClass?
        // In RE2, a `]` at the start is a member. In ECMA-262, it ends an empty class.
        var isFirst = dialect == .re2
        while isFirst || !scanner.skip("]") {
            isFirst = false
            if dialect == .ecma, scanner.skip("&&[") {
                try nest()
                let other = try bracketed()
                required = required?.intersection(other) ?? other
                // Do not decrement `nesting`: each `&&` makes the resulting class one level deeper,
                // so it counts toward the nesting limit.
            } else if let named = try bracketName() {
                set.formUnion(named)
            } else if let named = try namedClass() {
                set.formUnion(named)
            } else {
                try addRange(to: &set)
            }
        }
        if flags.ignoresCase { set = set.foldingCase }
        if let required { set = set.intersection(required) }
        return isInverted ? set.inverted : set
    }

    private mutating func addRange(to set: inout PatternClass) throws(PatternSyntaxError) {
        let first = try classCharacter()
        guard scanner.isAtRange else { return set.formUnion(literal(first)) }
        _ = scanner.next()
        if dialect == .ecma, let named = try namedClass() {
            // `[+-\d]` has no range: the hyphen is a member.
            for part in [literal(first), literal(0x2D), named] { set.formUnion(part) }
            return
        }
        let last = try classCharacter()
        guard last >= first else { throw PatternSyntaxError("invalid character class range") }
        set.insert(first...last)
        if first == last { set.formUnion(literal(first)) }
    }

    private mutating func classCharacter() throws(PatternSyntaxError) -> UInt32 {
        guard !scanner.isAtEnd else { throw PatternSyntaxError("missing closing ]") }
        return try character()
    }

    /// Parses an escaped class such as `\d` or `\pL`, if one is next.
    mutating func namedClass() throws(PatternSyntaxError) -> PatternClass? {
        guard scanner.peek == "\\" else { return nil }
        if dialect.isJava { return try javaNamedClass() }
        for (name, set) in dialect == .re2 ? Self.re2Classes : Self.ecmaClasses
        where scanner.skip(name) { return set }
        let isInverted = scanner.skip("\\P")
        guard isInverted || scanner.skip("\\p") else { return nil }
        var name = try scanner.takeClassName()
        let isNegated = name.hasPrefix("^")
        if isNegated { name.removeFirst() }
        guard let set = dialect == .re2 ? UnicodeClasses.named(name) : try properties.add(name)
        else { throw PatternSyntaxError("invalid character class range") }
        return isInverted != isNegated ? set.inverted : set
    }

    /// Parses a POSIX class such as `[:alpha:]` or `[:^alpha:]`, if one is next.
    private mutating func bracketName() throws(PatternSyntaxError) -> PatternClass? {
        guard var name = scanner.takeBracketName() else { return nil }
        let isInverted = name.hasPrefix("^")
        if isInverted { name.removeFirst() }
        guard let set = UnicodeClasses.posix(name) else {
            throw PatternSyntaxError("invalid character class range")
        }
        return isInverted ? set.inverted : set
    }

    private static let re2Classes = classes(["d": .digit, "w": .word, "s": .space])
    private static let ecmaClasses = classes([
        "d": .digit, "w": .word, "s": .unicodeSpace,
        "h": PatternClass.unicodeSpace.intersection(
            PatternClass(of: "\n\u{b}\u{c}\r\u{2028}\u{2029}\u{feff}".unicodeScalars).inverted),
    ])

    /// Maps each letter to two regex escapes: the lowercase one (`\d`) for its character class, and
    /// the uppercase one (`\D`) for the complement.
    private static func classes(
        _ sets: KeyValuePairs<String, PatternClass>
    ) -> [(String, PatternClass)] {
        sets.flatMap {
            [("\\\($0.key)", $0.value), ("\\\($0.key.uppercased())", $0.value.inverted)]
        }
    }
}
