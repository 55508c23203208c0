/// The parts of `java.util.regex` that differ from the other dialects. `\X`, `\N` and Unicode
/// blocks are not supported.
extension PatternParser {
    /// The characters that end a line under the current flags.
    var javaLineTerminators: PatternClass { flags.hasUnixLines ? .newline : .javaLineTerminator }

    /// Parses an anchor whose meaning is specific to Java, if one is next.
    mutating func javaAnchor() -> JavaAnchor? {
        let isUnix = flags.hasUnixLines
        if flags.isMultiline, scanner.skip("^") { return .lineStart(isUnix: isUnix) }
        if flags.isMultiline, scanner.skip("$") { return .lineEnd(isUnix: isUnix) }
        if scanner.skip("$") || scanner.skip("\\Z") { return .lastLineEnd(isUnix: isUnix) }
        if scanner.skip("\\G") { return .previousMatchEnd }
        guard flags.hasUnicodeClasses || dialect == .java17 else { return nil }
        if scanner.skip("\\b") { return .unicodeWordBoundary(isNegated: false) }
        return scanner.skip("\\B") ? .unicodeWordBoundary(isNegated: true) : nil
    }

    /// Parses a Java character class such as `[a-z&&[^x]]`, after its `[`.
    mutating func javaBracketed() throws(PatternSyntaxError) -> PatternClass {
        try nest()
        defer { nesting -= 1 }
        let isInverted = scanner.skip("^")
        // `a&&b` is computed as the complement of "not a or not b". `outside` collects the
        // characters that at least one operand excludes.
        var outside = PatternClass()
        var operand: PatternClass?
        var isFirst = true
        while true {
            if flags.allowsComments { scanner.skipComments() }
            guard !scanner.isAtEnd else { throw PatternSyntaxError("missing closing ]") }
            let isEnd = !isFirst && scanner.skip("]")
            isFirst = false
            if isEnd || scanner.skip("&&") {
                if let operand { outside.formUnion(operand.inverted) }
                if isEnd { return isInverted ? outside : outside.inverted }
                operand = nil
            } else {
                let member = try javaClassMember()
                if operand == nil { operand = member } else { operand?.formUnion(member) }
            }
        }
    }

    private mutating func javaClassMember() throws(PatternSyntaxError) -> PatternClass {
        if scanner.skip("[") { return try javaBracketed() }
        if let named = try javaNamedClass() { return named }
        if scanner.skip("\\Q") { return cased(PatternClass(of: scanner.takeLiteral())) }
        let first = try character()
        guard scanner.isAtRange, !scanner.isAt("-[") else { return literal(first) }
        scanner.skip("-")
        let last = try character()
        guard last >= first else { throw PatternSyntaxError("invalid character class range") }
        var set = PatternClass()
        set.insert(first...last)
        return cased(set)
    }

    /// Parses an escaped class such as `\d` or `\p{Alpha}`, if one is next.
    mutating func javaNamedClass() throws(PatternSyntaxError) -> PatternClass? {
        guard let letter = scanner.takeEscape(among: "dDsSwWhHvVpP") else { return nil }
        var name = letter.properties.lowercaseMapping
        var set: PatternClass?
        if name == "p" {
            name = try scanner.takeClassName()
            set = try javaProperty(name).map { flags.ignoresCase ? $0.foldingCase : $0 }
        } else {
            set = flags.hasUnicodeClasses ? Self.unicodeClass(name) : nil
            set = set ?? Self.javaClasses[name]
        }
        guard let set else {
            throw PatternSyntaxError(
                "the character class \\p{\(name)} is not supported; list its characters instead")
        }
        return letter.properties.isUppercase ? set.inverted : set
    }

    private mutating func javaProperty(_ name: String) throws(PatternSyntaxError) -> PatternClass? {
        let isPOSIX = Self.posixNames.contains(name)
        if isPOSIX, flags.hasUnicodeClasses, let set = Self.unicodeClass(name) { return set }
        if isPOSIX, !flags.hasUnicodeClasses { return UnicodeClasses.posix(name.lowercased()) }
        if name.hasPrefix("In") { return nil }
        return try properties.add(
            Self.javaProperties[name] ?? (name.hasPrefix("Is") ? String(name.dropFirst(2)) : name))
    }

    /// Adds the other case of each letter to a character class if the pattern ignores case.
    func cased(_ set: PatternClass) -> PatternClass {
        guard flags.ignoresCase else { return set }
        guard flags.hasUnicodeCase || flags.hasUnicodeClasses else { return set.foldingASCIICase }
        var folded = set.foldingCase
        // Add the non-ASCII characters that case-fold to an ASCII letter, such as the Kelvin sign.
        for (letter, others) in [("k", "\u{212a}"), ("s", "\u{17f}"), ("i", "\u{130}\u{131}")]
        where letter.utf8.contains(where: folded.contains) {
            folded.formUnion(PatternClass(of: others.unicodeScalars))
        }
        return folded
    }

    private static let posixNames: Set = [
        "Lower", "Upper", "ASCII", "Alpha", "Digit", "Alnum", "Punct", "Graph", "Print", "Blank",
        "Cntrl", "XDigit", "Space",
    ]

    /// The Unicode properties behind the methods of `java.lang.Character`.
    private static let javaProperties = [
        "javaLowerCase": "Lowercase", "javaUpperCase": "Uppercase", "javaLetter": "L",
        "javaDigit": "Nd", "javaAlphabetic": "Alphabetic", "javaWhitespace": "White_Space",
    ]

    private static let javaClasses: [String: PatternClass] = [
        "d": .digit, "w": .word, "s": PatternClass(ranges: ("\t", "\r"), (" ", " ")),
        "h": PatternClass(allWhere: {
            $0 == "\t" || $0 == "\u{180e}" || $0.properties.generalCategory == .spaceSeparator
        }),
        "v": .verticalSpace,
    ]

    /// Returns the Unicode version of `\w`, `\d`, `\s`, `\p{Digit}` or `\p{Space}`, which Java's
    /// flag `U` selects. Returns nil for any other name.
    private static func unicodeClass(_ name: String) -> PatternClass? {
        switch name {
        case "w": .unicodeWord
        case "d", "Digit":
            PatternClass(allWhere: { $0.properties.generalCategory == .decimalNumber })
        case "s", "Space": PatternClass(allWhere: { $0.properties.isWhitespace })
        default: nil
        }
    }
}

extension PatternClass {
    /// The characters that end a line in Java.
    static let javaLineTerminator = PatternClass(of: "\n\r\u{85}\u{2028}\u{2029}".unicodeScalars)
    /// `\v` in Java.
    static let verticalSpace = PatternClass(
        ranges: ("\n", "\r"), ("\u{85}", "\u{85}"), ("\u{2028}", "\u{2029}"))
    /// `\w` under Java's flag `U`.
    static let unicodeWord = PatternClass(allWhere: { scalar in
        switch scalar.properties.generalCategory {
        case .nonspacingMark, .spacingMark, .enclosingMark, .decimalNumber, .connectorPunctuation:
            true
        default: scalar.properties.isAlphabetic || scalar.properties.isJoinControl
        }
    })
}

/// A condition on a position that only Java's syntax has. With `isUnix`, only LF ends a line.
package enum JavaAnchor: Sendable {
    case lineStart(isUnix: Bool)
    case lineEnd(isUnix: Bool)
    /// The end of the input, or the position before its final line terminator.
    case lastLineEnd(isUnix: Bool)
    case previousMatchEnd
    case unicodeWordBoundary(isNegated: Bool)

    /// Returns whether the condition holds before the character at `position`.
    func holds(in input: PatternInput, at position: Int) -> Bool {
        let count = input.scalars.count
        func endsLine(_ index: Int, _ isUnix: Bool) -> Bool {
            input.matches(isUnix ? .newline : .javaLineTerminator, at: index)
        }
        func isInCRLF(_ index: Int, _ isUnix: Bool) -> Bool {
            !isUnix && index > 0 && index < count && input.scalars[index - 1] == "\r"
                && input.scalars[index] == "\n"
        }
        switch self {
        case .lineStart(let isUnix):
            guard position < count, !isInCRLF(position, isUnix) else { return false }
            return position == 0 || endsLine(position - 1, isUnix)
        case .lineEnd(let isUnix):
            return position == count || endsLine(position, isUnix) && !isInCRLF(position, isUnix)
        case .lastLineEnd(let isUnix):
            return position >= count - (isInCRLF(count - 1, isUnix) ? 2 : 1)
                && Self.lineEnd(isUnix: isUnix).holds(in: input, at: position)
        case .previousMatchEnd: return position == input.previousMatchEnd
        case .unicodeWordBoundary(let isNegated):
            let isAfterWord = input.matches(.unicodeWord, at: position - 1)
            return (isAfterWord == input.matches(.unicodeWord, at: position)) == isNegated
        }
    }
}

extension PatternScanner {
    /// Reads a Java regex escape that RE2 lacks or interprets differently, such as `\cX` or `\0nn`,
    /// and returns its code point. Returns nil if none is next.
    mutating func takeJavaEscape() throws(PatternSyntaxError) -> UInt32? {
        let invalid = PatternSyntaxError("invalid escape sequence")
        if skip("\\_") { return UInt32(UInt8(ascii: "_")) }
        if skip("\\c") {
            guard let letter = next() else { throw invalid }
            return letter.value ^ 0x40
        }
        if skip("\\0") {
            var value: UInt32?
            for _ in 0..<3 {
                guard let digit = peek, ("0"..."7").contains(digit), value ?? 0 < 32 else { break }
                value = (value ?? 0) * 8 + digit.value - 48
                _ = next()
            }
            guard let value else { throw invalid }
            return value
        }
        guard takeEscape(among: "b1234567") == nil else { throw invalid }
        return try takeECMAEscape()
    }

    /// Reads a numbered backreference such as `\1`. As in Java, another digit is consumed only if a
    /// group with the longer number exists.
    mutating func takeJavaBackreference(groupCount: Int) -> Int? {
        guard var number = takeEscape(among: "123456789")?.decimalDigit else { return nil }
        while let digit = peek?.decimalDigit, number * 10 + digit <= groupCount {
            number = number * 10 + digit
            _ = next()
        }
        return number
    }
}

extension Unicode.Scalar {
    /// The value of an ASCII digit; `nil` for any other scalar.
    package var decimalDigit: Int? { ("0"..."9").contains(self) ? Int(value) - 0x30 : nil }
}
