import Foundation
import ToolSupport

/// A separator given as a regular expression, as Kafka's tools accept it.
///
/// Kafka uses `java.util.regex`. Foundation's engine (ICU) has the same syntax and picks the same
/// match among several. Swift's `Regex` treats CR LF as one character, and the broker's engine for
/// topic names follows RE2, which has no lookahead or lookbehind.
///
/// A separator without special characters is matched as bytes, so the parts need not be UTF-8. A
/// pattern that matches the empty string, such as `|` or `||`, would split between all characters,
/// so it is matched literally.
struct SeparatorPattern {
    private enum Kind {
        case bytes([UInt8])
        case expression(NSRegularExpression)
    }
    private let kind: Kind

    /// Throws if `text` is empty or an invalid regular expression. `name` identifies the setting in
    /// the error.
    init(_ text: String, _ name: String) throws(Failure) {
        guard !text.isEmpty else { throw Failure("\(name) may not be empty") }
        guard text.contains(where: { "\\^$.|?*+()[]{}".contains($0) }) else {
            kind = .bytes(Array(text.utf8))
            return
        }
        guard let expression = try? NSRegularExpression(pattern: text) else {
            throw Failure(
                "\(name): '\(text)' is an invalid regular expression.",
                remedy: "Escape special characters with a backslash, as in '\\('.")
        }
        let matchesNothing = expression.firstMatch(in: "", range: NSRange(location: 0, length: 0))
        kind = matchesNothing == nil ? .expression(expression) : .bytes(Array(text.utf8))
    }

    /// Splits a list and drops trailing empty parts, like `StringProtocol.listParts`.
    func listParts(of text: [UInt8]) -> [[UInt8]] {
        var parts = parts(of: text)
        while !text.isEmpty, parts.last?.isEmpty == true { parts.removeLast() }
        return parts
    }

    /// Returns all parts, including empty ones.
    func parts(of text: [UInt8]) -> [[UInt8]] {
        switch kind {
        case .bytes(let separator): Self.parts(of: text, separator)
        case .expression(let expression): Self.parts(of: text, expression)
        }
    }

    private static func parts(of text: [UInt8], _ separator: [UInt8]) -> [[UInt8]] {
        var parts: [[UInt8]] = []
        var rest = text[...]
        while let place = LineParser.find(separator, in: rest) {
            parts.append(Array(rest[..<place]))
            rest = rest[(place + separator.count)...]
        }
        return parts + [Array(rest)]
    }

    private static func parts(of text: [UInt8], _ separator: NSRegularExpression) -> [[UInt8]] {
        let units = NSString(string: String(decoding: text, as: UTF8.self))
        var parts: [[UInt8]] = []
        var start = 0
        func add(upTo end: Int) {
            let range = NSRange(location: start, length: end - start)
            parts.append(Array(units.substring(with: range).utf8))
        }
        let whole = NSRange(location: 0, length: units.length)
        for match in separator.matches(in: units as String, range: whole) {
            // Skip a zero-length match at the start of a part.
            guard match.range.length > 0 || match.range.location > start else { continue }
            add(upTo: match.range.location)
            start = match.range.location + match.range.length
        }
        add(upTo: units.length)
        return parts
    }
}
