import Foundation

/// A regular expression with the semantics of `java.util.regex`, for principal mapping rules.
struct JavaPattern: @unchecked Sendable {
    // Sendable: `NSRegularExpression` is immutable.
    private let whole: NSRegularExpression
    private let search: NSRegularExpression
    private let groupNumbers: [String: Int]

    /// Compiles `pattern`; `nil` if it is not valid.
    init?(_ pattern: String) {
        guard let translation = JavaPatternTranslation(pattern) else { return nil }
        do {
            search = try NSRegularExpression(pattern: "(?:\(translation.icu))")
            whole = try NSRegularExpression(pattern: "\\A(?:\(translation.icu))\\z")
        } catch { return nil }
        groupNumbers = translation.groupNumbers
    }

    /// The number of capturing groups.
    var groupCount: Int { search.numberOfCaptureGroups }

    /// Whether the pattern matches all of `text`, as `Matcher.matches` does.
    func matches(_ text: String) -> Bool {
        whole.firstMatch(in: text, range: NSRange(0..<text.utf16.count)) != nil
    }

    /// Replaces all matches or the first one, as `Matcher.replaceAll` and `replaceFirst` do.
    ///
    /// - Returns: `nil` where Java throws, because `template` is malformed or names no group.
    func replacing(in text: String, with template: String, all: Bool) -> String? {
        let units = Array(text.utf16)
        let found = search.matches(in: text, range: NSRange(0..<units.count))
        var result: [UInt16] = []
        var position = 0
        for match in found.prefix(all ? found.count : 1) {
            guard let replacement = expand(template, match, units) else { return nil }
            result += units[position..<match.range.location] + replacement
            position = match.range.upperBound
        }
        return String(decoding: result + units[position...], as: UTF16.self)
    }

    private func expand(
        _ template: String, _ match: NSTextCheckingResult, _ units: [UInt16]
    ) -> [UInt16]? {
        var result: [UInt16] = []
        var rest = ArraySlice(template.unicodeScalars)
        while let scalar = rest.popFirst() {
            switch scalar {
            case "\\":
                guard let escaped = rest.popFirst() else { return nil }
                result += escaped.utf16
            case "$":
                guard let group = takeGroup(&rest) else { return nil }
                if let range = Range(match.range(at: group)) { result += units[range] }
            default: result += scalar.utf16
            }
        }
        return result
    }

    /// Reads `{name}` or the longest run of digits that is a group number.
    private func takeGroup(_ rest: inout ArraySlice<Unicode.Scalar>) -> Int? {
        if rest.first == "{" {
            guard let end = rest.firstIndex(of: "}") else { return nil }
            defer { rest = rest[(end + 1)...] }
            return groupNumbers[String(String.UnicodeScalarView(rest[..<end].dropFirst()))]
        }
        guard var number = rest.popFirst()?.decimalDigit, number <= groupCount else { return nil }
        while let digit = rest.first?.decimalDigit, number * 10 + digit <= groupCount {
            number = number * 10 + digit
            rest.removeFirst()
        }
        return number
    }
}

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

extension Unicode.Scalar {
    /// The value of an ASCII digit; `nil` for any other scalar.
    var decimalDigit: Int? { ("0"..."9").contains(self) ? Int(value) - 0x30 : nil }
}
