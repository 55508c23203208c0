/// The Unicode properties that one pattern names with `\p{…}`.
///
/// The standard library exposes scripts only through `Regex`, so each property is a `Regex` that
/// is applied to one scalar at a time, which takes constant time.
struct UnicodeProperties: @unchecked Sendable {
    // Sendable: a `Regex` that is compiled from a string has no closures, and matching is
    // thread-safe.

    /// Maximum number of distinct properties in a pattern.
    static let maxCount = 64
    /// The work of one lookup, in matcher instructions.
    static let lookupCost = 32

    private var classes: UTF8Dictionary<PatternClass> = [:]
    private var expressions: [Regex<AnyRegexOutput>] = []

    /// The work of compiling all properties, in matcher instructions.
    var cost: Int { expressions.count * 256 * Self.lookupCost }

    /// Returns the class of a property, or nil for an unknown name.
    mutating func add(_ name: String) throws(PatternSyntaxError) -> PatternClass? {
        if let known = classes[name] { return known }
        guard expressions.count < Self.maxCount else { throw .tooLarge }
        let isPlain = name.utf8.allSatisfy { PatternClass.word.contains($0) || $0 == 0x3D }
        guard isPlain, name.utf8.count <= 64 else { return nil }
        do {
            expressions.append(try Regex("\\p{\(name)}").matchingSemantics(.unicodeScalar))
        } catch { return nil }
        let index = expressions.count - 1
        let ascii = UnicodeClasses.named(name) ?? PatternClass(where: { contains($0, index) })
        classes[name] = ascii.extended(byProperty: index)
        return classes[name]
    }

    /// Returns whether a scalar has the property with this index.
    func contains(_ scalar: Unicode.Scalar, _ index: Int) -> Bool {
        String(scalar).wholeMatch(of: expressions[index]) != nil
    }
}
