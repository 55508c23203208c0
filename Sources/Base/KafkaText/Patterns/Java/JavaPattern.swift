/// A regular expression in the syntax of `java.util.regex`, whose matching time is bounded.
///
/// Time is linear in the input, or quadratic with lookaround, atomic groups or possessive
/// repetition. Backreferences, for which no such bound exists, need `JavaBacktrackingPattern`.
package struct JavaPattern: Sendable {
    /// Maximum size of a pattern once counted repetitions are written out, about one unit for each
    /// character. The contents of lookaround and atomic groups count tenfold.
    package static let maxSize = 20_000
    /// Maximum nesting of groups and character classes.
    package static let maxNesting = 50
    /// Maximum length of a name that `replacingFirstMatch` accepts, in Unicode scalars.
    package static let maxReplacedLength = 1024

    private let compiled: JavaProgram

    /// Compiles a pattern.
    ///
    /// - Throws: `DataError` for invalid or unsupported syntax, or if the pattern exceeds `maxSize`
    ///   or `maxNesting`.
    package init(_ text: String) throws(DataError) {
        compiled = try JavaProgram(text, dialect: .java, maxSize: Self.maxSize, nestedWeight: 10)
        if compiled.hasBackreferences { throw DataError("backreferences are not supported") }
    }

    /// Returns why a pattern cannot be compiled, or nil if it can.
    package static func problem(in text: String) -> String? {
        do throws(DataError) { _ = try JavaPattern(text) } catch { return error.description }
        return nil
    }

    /// Returns whether the whole text matches.
    package func matches(_ text: String) -> Bool { search(text).find(whole: true) != nil }

    /// Returns the groups if the whole text matches. Group 0 is the text; an unused group is nil.
    package func groups(in text: String) -> [String?]? {
        let search = search(text)
        return search.find(whole: true).map { compiled.groups($0, in: search.input) }
    }

    /// Replaces the first match if the whole text matches, as Kafka's `RegexRouter` does.
    ///
    /// - Parameter replacement: `$1` and `${name}` stand for groups; a backslash escapes the next
    ///   character.
    /// - Throws: `DataError` for a group that does not exist, and beyond `maxReplacedLength`.
    package func replacingFirstMatch(
        in text: String, with replacement: String
    ) throws(DataError) -> String {
        let search = search(text)
        let count = search.input.scalars.count
        guard count <= Self.maxReplacedLength else {
            throw DataError(
                "cannot apply the regex to a name of \(count) characters; the limit is "
                    + "\(Self.maxReplacedLength)")
        }
        guard search.find(whole: true) != nil, let match = search.find(whole: false) else {
            return text
        }
        let groups = compiled.groups(match, in: search.input)
        let expanded = try compiled.expand(replacement, groups: groups, isStrict: false)
        return search.input.text(0..<match[0]) + expanded + search.input.text(match[1]..<count)
    }

    private func search(_ text: String) -> MemoizedSearch {
        MemoizedSearch(compiled.program, PatternInput(text, compiled.properties, work: .max))
    }
}
