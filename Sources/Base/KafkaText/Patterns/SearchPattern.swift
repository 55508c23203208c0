/// An ECMA-262 regular expression that is searched for anywhere in a string, as JSON Schema does.
///
/// A search takes time linear in the input, unless the pattern has lookaround, backreferences or
/// atomic groups. Those need backtracking, which only the caller's work limit bounds.
package struct SearchPattern {
    /// Maximum size of a pattern, in UTF-8 bytes and in nodes once repetitions are expanded.
    package static let maxSize = 100_000

    /// The estimated cost of compiling the pattern, in matcher instructions.
    package let cost: Int
    private let program: PatternProgram
    private let properties: UnicodeProperties

    /// Compiles a pattern for inputs of at most `maxInputLength` Unicode scalars.
    package init(_ text: String, maxInputLength: Int) throws(PatternSyntaxError) {
        guard text.utf8.count <= Self.maxSize else { throw .tooLarge }
        var parser = PatternParser(text, dialect: .ecma)
        let node = try parser.parse()
        program = try PatternProgram(
            node, maxSize: Self.maxSize, maxInputLength: maxInputLength,
            groupCount: parser.needsBacktracking ? parser.groupCount : nil)
        properties = parser.properties
        cost = 4 * text.utf8.count + program.size + properties.cost
    }

    /// Returns whether the pattern matches somewhere in `text`, or nil if the search needs more
    /// than `work` instructions.
    ///
    /// - Parameter work: the number of instructions allowed; reduced by the number executed.
    package func isFound(in text: String, work: inout Int) -> Bool? {
        let setup = (program.instructions.count + text.utf8.count) / 16 + program.registerCount
        let input = PatternInput(text, properties, work: work - setup)
        defer { work = input.work }
        let isFound: Bool
        if program.registerCount == 0 {
            isFound = searchInLinearTime(input)
        } else {
            var search = BacktrackingSearch(program, input, dialect: .ecma)
            isFound = search.find(from: 0) != nil
        }
        return input.work < 0 ? nil : isFound
    }

    /// Follows all paths through the program at once, so each instruction runs once per position.
    private func searchInLinearTime(_ input: PatternInput) -> Bool {
        var lastPosition = [Int](repeating: -1, count: program.instructions.count)
        var current: [Int] = []
        var next: [Int] = []
        for position in 0...input.scalars.count where input.work >= 0 {
            current.append(program.start)
            while let index = current.popLast(), input.work >= 0 {
                guard lastPosition[index] != position else { continue }
                lastPosition[index] = position
                input.work -= 1
                switch program.instructions[index] {
                case .take(let set, let then):
                    if input.matches(set, at: position) { next.append(then) }
                case .require(let assertion, let then):
                    if input.satisfies(assertion, at: position) { current.append(then) }
                case .either(let first, let second):
                    current.append(first)
                    current.append(second)
                case .match: return true
                default:
                    preconditionFailure(
                        "a linear-time search cannot execute a backtracking instruction")
                }
            }
            swap(&current, &next)
        }
        return false
    }
}
