/// The case conversion of a principal mapping rule: a trailing `L` for lowercase, `U` for
/// uppercase, or none.
enum CaseConversion: String, Sendable {
    case none = ""
    case lower = "L"
    case upper = "U"

    /// Converts as Java's `toLowerCase` and `toUpperCase` do with the English locale.
    func apply(to name: String) -> String {
        switch self {
        case .none: name
        case .lower: Self.withFinalSigmas(name).lowercased()
        case .upper: name.uppercased()
        }
    }

    /// Replaces each capital sigma that ends a word with the final form ς, as Java's `toLowerCase`
    /// does. Swift lowercases each scalar alone, and would produce σ.
    private static func withFinalSigmas(_ name: String) -> String {
        var scalars = Array(name.unicodeScalars)
        func isCased(_ side: some Sequence<Unicode.Scalar>) -> Bool {
            side.prefix(while: continuesWord).contains { $0.properties.isCased }
        }
        for index in scalars.indices where scalars[index] == "\u{3A3}" {
            if isCased(scalars[..<index].reversed()), !isCased(scalars[(index + 1)...]) {
                scalars[index] = "\u{3C2}"
            }
        }
        return String(String.UnicodeScalarView(scalars))
    }

    /// Returns whether the scalar is part of a word, approximating Java's word boundaries: a
    /// hyphen, an underscore or a dot does not end a word.
    private static func continuesWord(_ scalar: Unicode.Scalar) -> Bool {
        let properties = scalar.properties
        return properties.isAlphabetic || properties.isCaseIgnorable
            || [.decimalNumber, .dashPunctuation, .connectorPunctuation]
                .contains(properties.generalCategory)
    }
}
