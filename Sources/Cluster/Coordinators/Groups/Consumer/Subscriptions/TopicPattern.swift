import KafkaText

/// A regular expression that whole topic names are matched against (KIP-848), in the syntax of RE2.
///
/// Matching takes time linear in the length of the name, whatever the pattern. Topic names are
/// ASCII, so only the ASCII part of each class counts. What RE2 refuses (backreferences,
/// lookaround, possessive repetition) is refused here, as are patterns beyond the limits below.
public struct TopicPattern: Sendable {
    /// Most groups within groups.
    public static let maxNesting = PatternParser.maxNesting
    /// Most repetitions that a `{n,m}` may ask for.
    public static let maxRepeat = PatternParser.maxRE2Repeat
    /// Most instructions that a pattern may come to once repetitions are written out.
    public static let maxInstructions = 10_000

    let program: PatternProgram

    /// - Throws: `TopicPatternError` for what is not a pattern, or beyond a limit.
    public init(_ text: String) throws(TopicPatternError) {
        var parser = PatternParser(text, dialect: .re2)
        do throws(PatternSyntaxError) {
            program = try PatternProgram(try parser.parse(), maxSize: Self.maxInstructions)
        } catch { throw TopicPatternError(error.reason) }
    }

    /// Matches many names; keeps what it learns on the way.
    public func matcher() -> TopicMatcher { TopicMatcher(program) }
}

/// Why a text is not a pattern of topic names.
public struct TopicPatternError: Error, Equatable, Sendable {
    /// What is wrong, as RE2 words it.
    public var reason: String
    init(_ reason: String) { self.reason = reason }
}
