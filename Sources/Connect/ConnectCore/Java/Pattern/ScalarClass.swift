/// A set of characters in a regular expression.
indirect enum ScalarClass: Sendable {
    case range(ClosedRange<Unicode.Scalar>)
    case categories([Unicode.GeneralCategory])
    case union([ScalarClass])
    case intersection([ScalarClass])
    case complement(ScalarClass)
    /// Also the other case of its letters: of ASCII letters only, unless `isUnicode`.
    case ignoringCase(ScalarClass, isUnicode: Bool)

    /// The characters that end a line.
    static let lineTerminator = ranges("\n\n\r\r\u{85}\u{85}\u{2028}\u{2029}")
    /// `\w`.
    static let word = ranges("azAZ09__")

    /// The classes of `\d` and the like, and of `\p{Name}`.
    static let named: [String: ScalarClass] = [
        "d": ranges("09"), "w": word, "s": ranges("\t\r  "),
        "h": .union([ranges("\t\t\u{180E}\u{180E}"), .categories([.spaceSeparator])]),
        "v": .union([lineTerminator, ranges("\u{B}\u{C}")]),
        "Lower": ranges("az"), "Upper": ranges("AZ"), "Alpha": ranges("azAZ"),
        "Digit": ranges("09"), "Alnum": ranges("azAZ09"), "XDigit": ranges("afAF09"),
        "Punct": ranges("!/:@[`{~"), "Graph": ranges("!~"), "Print": ranges(" ~"),
        "Blank": ranges("\t\t  "), "Space": ranges("\t\r  "), "ASCII": ranges("\0\u{7F}"),
        "Cntrl": ranges("\0\u{1F}\u{7F}\u{7F}"),
        "L": .categories([
            .uppercaseLetter, .lowercaseLetter, .titlecaseLetter, .modifierLetter, .otherLetter,
        ]),
        "Lu": .categories([.uppercaseLetter]), "Ll": .categories([.lowercaseLetter]),
        "M": .categories([.nonspacingMark, .spacingMark, .enclosingMark]),
        "N": .categories([.decimalNumber, .letterNumber, .otherNumber]),
        "Nd": .categories([.decimalNumber]),
    ]

    /// Returns whether the set has a character.
    func contains(_ scalar: Unicode.Scalar) -> Bool {
        switch self {
        case .range(let range): return range.contains(scalar)
        case .categories(let list): return list.contains(scalar.properties.generalCategory)
        case .union(let parts): return parts.contains { $0.contains(scalar) }
        case .intersection(let parts): return parts.allSatisfy { $0.contains(scalar) }
        case .complement(let set): return !set.contains(scalar)
        case .ignoringCase(let set, let isUnicode):
            if set.contains(scalar) { return true }
            guard isUnicode || scalar.isASCII else { return false }
            return [scalar.properties.lowercaseMapping, scalar.properties.uppercaseMapping]
                .contains { $0.unicodeScalars.allSatisfy(set.contains) }
        }
    }

    /// Returns the union of ranges, given as pairs of a first and a last character.
    private static func ranges(_ pairs: String) -> ScalarClass {
        let ends = Array(pairs.unicodeScalars)
        return .union(
            stride(from: 0, to: ends.count, by: 2).map { .range(ends[$0]...ends[$0 + 1]) })
    }
}
