/// The input text of one regex search, and the number of instructions that it may still execute.
final class PatternInput {
    let scalars: [Unicode.Scalar]
    /// Remaining instructions. The search stops once this is negative.
    var work: Int
    /// The position at which `\G` matches.
    var previousMatchEnd = 0
    private let properties: UnicodeProperties

    init(_ text: String, _ properties: UnicodeProperties, work: Int) {
        scalars = Array(text.unicodeScalars)
        self.properties = properties
        self.work = work
    }

    func text(_ range: Range<Int>) -> String { String(String.UnicodeScalarView(scalars[range])) }

    /// Returns whether there is a character at `position` and the set contains it.
    func matches(_ set: PatternClass, at position: Int) -> Bool {
        guard position >= 0, position < scalars.count else { return false }
        let scalar = scalars[position]
        return scalar.isASCII ? set.contains(UInt8(scalar.value)) : contains(scalar, set.terms)
    }

    /// Returns whether an assertion holds before the character at `position`.
    func satisfies(_ assertion: PatternAssertion, at position: Int) -> Bool {
        switch assertion {
        case .start: position == 0
        case .end: position == scalars.count
        case .lineStart: position == 0 || matches(.lineTerminator, at: position - 1)
        case .lineEnd: position == scalars.count || matches(.lineTerminator, at: position)
        case .wordBoundary: matches(.word, at: position - 1) != matches(.word, at: position)
        case .noWordBoundary: matches(.word, at: position - 1) == matches(.word, at: position)
        }
    }

    /// Returns a scalar with its single-scalar lower-case and upper-case forms.
    func cases(of scalar: Unicode.Scalar) -> [Unicode.Scalar] {
        work -= 16
        let forms = [scalar.properties.lowercaseMapping, scalar.properties.uppercaseMapping]
        return [scalar]
            + forms.compactMap { $0.unicodeScalars.count == 1 ? $0.unicodeScalars.first : nil }
    }

    private func contains(_ scalar: Unicode.Scalar, _ terms: [PatternClass.Term]) -> Bool {
        terms.contains { term in
            work -= 1
            guard work >= 0 else { return true }
            switch term {
            case .range(let range): return range.contains(scalar.value)
            case .property(let index):
                work -= UnicodeProperties.lookupCost
                return properties.contains(scalar, index)
            case .matching(let isMember): return isMember(scalar)
            case .excluding(let terms): return !contains(scalar, terms)
            case .ignoringCase(let terms): return cases(of: scalar).contains { contains($0, terms) }
            }
        }
    }
}
