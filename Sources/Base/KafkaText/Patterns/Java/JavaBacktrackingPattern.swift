/// A regular expression that is matched as Java 17 matches it, backreferences included, within a
/// limit on the number of steps.
package struct JavaBacktrackingPattern: Sendable {
    /// Maximum number of instructions that one call may execute.
    package static let maxSteps = 10_000_000

    private let compiled: JavaProgram

    /// Compiles a pattern.
    ///
    /// - Throws: `DataError` for invalid or unsupported syntax, and beyond `SearchPattern.maxSize`.
    package init(_ text: String) throws(DataError) {
        compiled = try JavaProgram(
            text, dialect: .java17, maxSize: SearchPattern.maxSize, nestedWeight: 1)
    }

    /// The number of capturing groups.
    package var groupCount: Int { compiled.groupCount }

    /// Returns whether the whole text matches, or nil if matching exceeds `maxSteps`.
    package func matches(_ text: String) -> Bool? {
        let input = PatternInput(text, compiled.properties, work: Self.maxSteps)
        var search = BacktrackingSearch(compiled.program, input, dialect: .java17)
        let isMatch = search.matchesWhole()
        return input.work < 0 ? nil : isMatch
    }

    /// Replaces all matches or the first one, as `Matcher.replaceAll` and `replaceFirst` do.
    ///
    /// - Returns: nil beyond `maxSteps`, and where Java throws because `template` is malformed or
    ///   names a group that does not exist.
    package func replacing(in text: String, with template: String, all: Bool) -> String? {
        let input = PatternInput(text, compiled.properties, work: Self.maxSteps)
        var search = BacktrackingSearch(compiled.program, input, dialect: .java17)
        var result = ""
        var start = 0
        while start <= input.scalars.count, let match = search.find(from: start) {
            result += input.text(input.previousMatchEnd..<match[0])
            let groups = compiled.groups(match, in: input)
            do { result += try compiled.expand(template, groups: groups, isStrict: true) } catch {
                return nil
            }
            input.previousMatchEnd = match[1]
            start = match[0] == match[1] ? match[1] + 1 : match[1]
            if !all { break }
        }
        guard input.work >= 0 else { return nil }
        return result + input.text(input.previousMatchEnd..<input.scalars.count)
    }
}
