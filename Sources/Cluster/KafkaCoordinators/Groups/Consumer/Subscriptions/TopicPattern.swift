import KafkaText

/// A regular expression in RE2 syntax that is matched against whole topic names (KIP-848).
///
/// Matching takes time linear in the length of the name for every pattern. Topic names are ASCII,
/// so only the ASCII part of each class counts. As in RE2, backreferences, lookaround and
/// possessive repetition are rejected, as are patterns beyond the limits below.
public struct TopicPattern: Sendable {
    /// The maximum nesting depth of groups.
    public static let maxNesting = PatternParser.maxNesting
    /// The maximum number of instructions after repetitions are expanded.
    public static let maxInstructions = 10_000

    let program: PatternProgram

    /// Compiles a pattern.
    ///
    /// - Throws: `TopicPatternError` if it is invalid or exceeds a limit.
    public init(_ text: String) throws(TopicPatternError) {
        var parser = PatternParser(text, dialect: .re2)
        do throws(PatternSyntaxError) {
            program = try PatternProgram(try parser.parse(), maxSize: Self.maxInstructions)
        } catch { throw TopicPatternError(error.reason) }
    }

    /// Returns a matcher, which caches automaton states across names.
    public func matcher() -> TopicMatcher { TopicMatcher(program) }
}

/// The reason that a string is not a valid topic pattern.
public struct TopicPatternError: Error, Equatable, Sendable {
    /// The error message, in RE2's wording.
    public var reason: String
    init(_ reason: String) { self.reason = reason }
}
