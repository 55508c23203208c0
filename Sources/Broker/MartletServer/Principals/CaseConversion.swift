/// The `L` or `U` at the end of a mapping rule.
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

    /// Swift lowercases each scalar alone, so a capital sigma that ends a word is converted first.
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

    /// Approximates Java's word boundaries, which a hyphen, an underscore or a dot does not cause.
    private static func continuesWord(_ scalar: Unicode.Scalar) -> Bool {
        let properties = scalar.properties
        return properties.isAlphabetic || properties.isCaseIgnorable
            || [.decimalNumber, .dashPunctuation, .connectorPunctuation]
                .contains(properties.generalCategory)
    }
}
