/// A parsed regular expression.
package indirect enum PatternNode {
    case characters(PatternClass)
    case assertion(PatternAssertion)
    case anchor(JavaAnchor)
    case sequence([PatternNode])
    case choice([PatternNode])
    case repeated(PatternNode, min: Int, max: Int?, isLazy: Bool)
    /// A capturing group, numbered from 1.
    case group(PatternNode, number: Int)
    case backreference(Int, ignoresCase: Bool)
    case lookaround(PatternNode, isBehind: Bool, isNegated: Bool)
    /// An atomic group or a possessive repetition.
    case atomic(PatternNode)
}

/// A condition on a position in the input.
package enum PatternAssertion: Hashable, Sendable {
    case start, end, lineStart, lineEnd, wordBoundary, noWordBoundary
}

/// The syntax of a regular expression.
package enum PatternDialect: Sendable {
    /// RE2, for ASCII input. It has no construct that needs backtracking.
    case re2
    /// ECMA-262, which JSON Schema specifies, with the Java extensions that schemas written for
    /// Confluent's registry use: inline flags, atomic groups, possessive repetition and `&&[…]`.
    case ecma
    /// `java.util.regex`.
    case java
    /// `java.util.regex` up to Java 18, in which `\b` treats all Unicode letters as word
    /// characters.
    case java17

    var isJava: Bool { self == .java || self == .java17 }
}

/// A regular expression is invalid or exceeds a size limit.
package struct PatternSyntaxError: Error, Equatable, Sendable {
    /// The cause, in the wording of RE2.
    package let reason: String

    init(_ reason: String) { self.reason = reason }

    /// The compiled pattern would exceed its size limit.
    package static let tooLarge = PatternSyntaxError("expression too large")
    /// In Java, a `{` must start a repetition count.
    package static let unbalancedBrace = PatternSyntaxError(
        "'{' does not start a valid repetition count; write a literal brace as \\{")
}
