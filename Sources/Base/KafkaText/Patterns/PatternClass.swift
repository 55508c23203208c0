/// A set of Unicode scalars that one position of a pattern accepts.
package struct PatternClass: Sendable {
    /// A condition that selects non-ASCII members of a character class. ASCII members are bits.
    enum Term: Sendable {
        case range(ClosedRange<UInt32>)
        /// An index into `PatternParser.properties`.
        case property(Int)
        case matching(@Sendable (Unicode.Scalar) -> Bool)
        case excluding([Term])
        case ignoringCase([Term])
    }

    private var low: UInt64 = 0
    private var high: UInt64 = 0
    /// A non-ASCII character is in the class if it matches any of these terms.
    private(set) var terms: [Term] = []

    /// `\w`
    package static let word = PatternClass(
        ranges: ("0", "9"), ("A", "Z"), ("a", "z"), ("_", "_"))
    static let digit = PatternClass(ranges: ("0", "9"))
    static let space = PatternClass(of: "\t\n\u{c}\r ".unicodeScalars)
    /// `\s` in ECMA-262.
    static let unicodeSpace = PatternClass(
        ranges: ("\t", "\r"), (" ", " "), ("\u{a0}", "\u{a0}"), ("\u{1680}", "\u{1680}"),
        ("\u{2000}", "\u{200a}"), ("\u{2028}", "\u{2029}"), ("\u{202f}", "\u{202f}"),
        ("\u{205f}", "\u{205f}"), ("\u{3000}", "\u{3000}"), ("\u{feff}", "\u{feff}"))
    static let lineTerminator = PatternClass(of: "\n\r\u{2028}\u{2029}".unicodeScalars)
    static let newline = PatternClass(of: "\n".unicodeScalars)
    static let all = PatternClass().inverted

    init() {}

    init(ranges: (Unicode.Scalar, Unicode.Scalar)...) {
        for (first, last) in ranges { insert(first.value...last.value) }
    }

    init(of scalars: some Sequence<Unicode.Scalar>) {
        for scalar in scalars { insert(scalar.value...scalar.value) }
    }

    /// Creates the set of the ASCII characters for which `isMember` holds.
    init(where isMember: (Unicode.Scalar) -> Bool) {
        for byte in 0..<UInt8(128) where isMember(Unicode.Scalar(byte)) {
            insert(UInt32(byte)...UInt32(byte))
        }
    }

    /// Creates the set of all characters for which `isMember` holds.
    init(allWhere isMember: @escaping @Sendable (Unicode.Scalar) -> Bool) {
        self.init(where: isMember)
        terms = [.matching(isMember)]
    }

    /// Returns whether the character class contains the ASCII character `byte`.
    package func contains(_ byte: UInt8) -> Bool {
        (byte < 64 ? low >> UInt64(byte) : high >> UInt64(byte - 64)) & 1 == 1
    }

    /// Adds a range of scalar values.
    mutating func insert(_ range: ClosedRange<UInt32>) {
        if range.upperBound >= 128 { terms.append(.range(range)) }
        guard range.lowerBound < 128 else { return }
        for value in range.lowerBound...min(range.upperBound, 127) {
            if value < 64 { low |= 1 << UInt64(value) } else { high |= 1 << UInt64(value - 64) }
        }
    }

    /// Returns a copy with the same ASCII members, whose non-ASCII members are the characters that
    /// have the Unicode property at `index`.
    func extended(byProperty index: Int) -> PatternClass {
        var result = self
        result.terms = [.property(index)]
        return result
    }

    /// Adds the members of `other`.
    mutating func formUnion(_ other: PatternClass) {
        low |= other.low
        high |= other.high
        terms += other.terms
    }

    /// Returns the members that `other` has too.
    func intersection(_ other: PatternClass) -> PatternClass {
        var outside = inverted
        outside.formUnion(other.inverted)
        return outside.inverted
    }

    /// The class of all characters that are not in this one.
    var inverted: PatternClass {
        var result = self
        result.low = ~low
        result.high = ~high
        result.terms = [.excluding(terms)]
        return result
    }

    /// The set with both cases of each of its ASCII letters.
    var foldingASCIICase: PatternClass {
        // `A` to `Z` are bits 1 to 26 of `high`, and `a` to `z` are 32 bits above them.
        let letters = (high | high >> 32) & 0x07ff_fffe
        var result = self
        result.high |= letters | letters << 32
        return result
    }

    /// The set with both cases of each of its letters.
    var foldingCase: PatternClass {
        var result = foldingASCIICase
        if !terms.isEmpty { result.terms = [.ignoringCase(terms)] }
        return result
    }
}
