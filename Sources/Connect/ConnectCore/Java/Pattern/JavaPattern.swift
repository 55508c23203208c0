/// A regular expression in the syntax of `java.util.regex`, whose matching time is bounded.
///
/// Time is linear in the input, or quadratic with lookaround, atomic groups or possessive
/// repetition. Backreferences, for which no such bound exists, are not supported.
package struct JavaPattern: Sendable {
    /// Maximum size of a pattern once counted repetitions are written out, about one unit for each
    /// character. The contents of lookaround and atomic groups count tenfold.
    package static let maxSize = 20_000
    /// Maximum nesting of groups and character classes.
    package static let maxNesting = 50
    /// Maximum length of a name that `replacingFirstMatch` accepts, in Unicode scalars.
    package static let maxReplacedLength = 1024

    private let program: PatternMachine
    private let groupCount: Int
    private let groupNumbers: [String: Int]

    /// Compiles a pattern.
    ///
    /// - Throws: `DataError` for invalid or unsupported syntax, and beyond the limits above.
    package init(_ text: String) throws(DataError) {
        var parser = JavaPatternParser(text)
        var size = 0
        program = try PatternMachine(try parser.parse(), size: &size, weight: 1)
        groupCount = parser.groupCount
        groupNumbers = parser.groupNumbers
    }

    /// Returns why a pattern cannot be compiled, or nil if it can.
    package static func problem(in text: String) -> String? {
        do throws(DataError) { _ = try JavaPattern(text) } catch { return error.description }
        return nil
    }

    /// Returns whether the whole text matches.
    package func matches(_ text: String) -> Bool {
        PatternSearch(text).run(program, from: 0...0, mustEndAt: text.unicodeScalars.count) != nil
    }

    /// Returns the groups if the whole text matches. Group 0 is the text; an unused group is nil.
    package func groups(in text: String) -> [String?]? {
        let search = PatternSearch(text)
        return search.run(program, from: 0...0, mustEndAt: search.input.count).map {
            search.groups(of: $0, count: groupCount)
        }
    }

    /// Replaces the first match if the whole text matches, as Kafka's `RegexRouter` does.
    ///
    /// - Parameter replacement: `$1` and `${name}` stand for groups; a backslash quotes.
    /// - Throws: `DataError` for a group that does not exist, and beyond `maxReplacedLength`.
    func replacingFirstMatch(in text: String, with replacement: String) throws(DataError) -> String
    {
        let search = PatternSearch(text)
        let count = search.input.count
        guard count <= Self.maxReplacedLength else {
            throw DataError(
                "cannot route by a name of \(count) characters; the limit is "
                    + "\(Self.maxReplacedLength)")
        }
        guard search.run(program, from: 0...0, mustEndAt: count) != nil,
            let match = search.run(program, from: 0...count, mustEndAt: nil)
        else { return text }
        let groups = search.groups(of: match, count: groupCount)
        var result = String.UnicodeScalarView(search.input[..<match.range.lowerBound])
        var rest = Array(replacement.unicodeScalars)[...]
        while let scalar = rest.popFirst() {
            if scalar == "\\" {
                if let next = rest.popFirst() { result.append(next) }
            } else if scalar == "$" {
                result.append(contentsOf: (groups[try group(&rest)] ?? "").unicodeScalars)
            } else {
                result.append(scalar)
            }
        }
        result.append(contentsOf: search.input[match.range.upperBound...])
        return String(result)
    }

    /// Reads the group after a `$`. Digits belong to its number as long as such a group exists.
    private func group(_ rest: inout ArraySlice<Unicode.Scalar>) throws(DataError) -> Int {
        if rest.first == "{", let end = rest.firstIndex(of: "}") {
            let name = String(String.UnicodeScalarView(rest[..<end].dropFirst()))
            rest = rest[(end + 1)...]
            guard let number = groupNumbers[name] else {
                throw DataError("RegexRouter: the regex has no group named \(name)")
            }
            return number
        }
        var number: Int?
        while let digit = rest.first.flatMap({ Int(String($0)) }) {
            let next = (number ?? 0) * 10 + digit
            if number != nil, next > groupCount { break }
            number = next
            rest.removeFirst()
        }
        guard let number, number <= groupCount else {
            throw DataError(
                "RegexRouter: the regex has no group \(number.map { "\($0)" } ?? "after $")")
        }
        return number
    }
}
