/// The ASCII members of a regex's named character classes, such as `\p{Lu}` and `[:alpha:]`.
enum UnicodeClasses {
    /// Returns the class for a Unicode general category, a one-letter group of categories, or
    /// `Any`.
    static func named(_ name: String) -> PatternClass? {
        switch name {
        case "Any": .all
        case "Latin": PatternClass(ranges: ("A", "Z"), ("a", "z"))
        case "L": letters("Lu", "Ll")
        case "N": letters("Nd")
        case "P": letters("Pc", "Pd", "Ps", "Pe", "Po")
        case "S": letters("Sm", "Sc", "Sk")
        case "Z": letters("Zs")
        case "C": letters("Cc")
        case "M", "Mn", "Mc", "Me", "Lt", "Lm", "Lo", "Nl", "No", "Pi", "Pf", "So", "Zl", "Zp",
            "Cf", "Cs", "Co":
            PatternClass()
        default:
            categories[name].map { category in
                PatternClass(where: { $0.properties.generalCategory == category })
            }
        }
    }

    /// Returns a POSIX class, or the class `word`.
    static func posix(_ name: String) -> PatternClass? {
        switch name {
        case "alnum": PatternClass(ranges: ("0", "9"), ("A", "Z"), ("a", "z"))
        case "alpha": PatternClass(ranges: ("A", "Z"), ("a", "z"))
        case "ascii": PatternClass(ranges: ("\u{0}", "\u{7f}"))
        case "blank": PatternClass(of: "\t ".unicodeScalars)
        case "cntrl": PatternClass(ranges: ("\u{0}", "\u{1f}"), ("\u{7f}", "\u{7f}"))
        case "digit": .digit
        case "graph": PatternClass(ranges: ("!", "~"))
        case "lower": PatternClass(ranges: ("a", "z"))
        case "print": PatternClass(ranges: (" ", "~"))
        case "punct": PatternClass(ranges: ("!", "/"), (":", "@"), ("[", "`"), ("{", "~"))
        case "space": PatternClass(of: "\t\n\u{b}\u{c}\r ".unicodeScalars)
        case "upper": PatternClass(ranges: ("A", "Z"))
        case "word": .word
        case "xdigit": PatternClass(ranges: ("0", "9"), ("A", "F"), ("a", "f"))
        default: nil
        }
    }

    private static func letters(_ names: String...) -> PatternClass {
        var result = PatternClass()
        for name in names { if let set = named(name) { result.formUnion(set) } }
        return result
    }

    /// The general categories that contain ASCII characters.
    private static let categories: [String: Unicode.GeneralCategory] = [
        "Lu": .uppercaseLetter, "Ll": .lowercaseLetter, "Nd": .decimalNumber,
        "Pc": .connectorPunctuation, "Pd": .dashPunctuation, "Ps": .openPunctuation,
        "Pe": .closePunctuation, "Po": .otherPunctuation, "Sm": .mathSymbol,
        "Sc": .currencySymbol, "Sk": .modifierSymbol, "Zs": .spaceSeparator, "Cc": .control,
    ]
}
