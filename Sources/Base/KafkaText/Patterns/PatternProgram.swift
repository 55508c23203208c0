/// A regular expression compiled to an NFA, whose states are instructions (Thompson 1968).
package struct PatternProgram: Sendable {
    /// One instruction. The cases declared after `match` occur only in programs that are compiled
    /// for a backtracking search.
    package enum Instruction: Sendable {
        /// Consumes a character of the set.
        case take(PatternClass, then: Int)
        case require(PatternAssertion, then: Int)
        /// Branches: continues at the first instruction, and at the second if that path fails.
        case either(Int, or: Int)
        case match
        /// Stores the position in a register. Group `n` has the registers `2n` and `2n + 1`.
        case save(register: Int, then: Int)
        /// Repeats a loop if this iteration consumed input, and exits it otherwise. The register
        /// holds the position at which the iteration started.
        case repeatIfAdvanced(register: Int, loop: Int, exit: Int)
        case backreference(Int, ignoresCase: Bool, then: Int)
        case lookaround(start: Int, isBehind: Bool, isNegated: Bool, then: Int)
        case atomic(start: Int, then: Int)
        case anchor(JavaAnchor, then: Int)
    }

    /// The instructions; the first is `match`.
    package private(set) var instructions: [Instruction] = [.match]
    /// The index of the instruction at which matching starts.
    package private(set) var start = 0
    /// The number of registers; 0 unless the program is for backtracking.
    private(set) var registerCount: Int
    /// The number of capturing groups that have registers.
    let groupCount: Int
    /// The number of syntax nodes compiled so far. The size limit counts nodes, not instructions,
    /// because nested repetitions of an empty group take time but emit no instructions.
    private(set) var size = 0
    private let maxSize: Int
    private let maxInputLength: Int
    /// Within a lookbehind, the input is read backward.
    private var isBackward = false
    private let nestedWeight: Int
    /// The amount that the next node adds to `size`.
    private var weight = 1
    /// The index at which the body of each lookaround and atomic group starts, by instruction.
    private var bodyStarts: [Int: Int] = [:]

    /// Compiles a pattern.
    ///
    /// - Parameters:
    ///   - maxSize: the maximum number of nodes once repetitions are expanded.
    ///   - maxInputLength: the maximum length of the input. An optional repetition count of at
    ///     least this is compiled as an unbounded loop instead of being expanded.
    ///   - groupCount: the number of capturing groups, to compile for backtracking.
    ///   - nestedWeight: how much each node in a lookaround or atomic group counts toward
    ///     `maxSize`.
    package init(
        _ node: PatternNode, maxSize: Int, maxInputLength: Int = .max, groupCount: Int? = nil,
        nestedWeight: Int = 1
    ) throws(PatternSyntaxError) {
        self.maxSize = maxSize
        self.nestedWeight = nestedWeight
        self.maxInputLength = maxInputLength
        self.groupCount = groupCount ?? 0
        registerCount = groupCount.map { 2 * ($0 + 1) } ?? 0
        start = try write(node, then: 0)
    }

    /// Writes instructions that match `node` and continue at `next`. Returns the first of them.
    private mutating func write(
        _ node: PatternNode, then next: Int
    ) throws(PatternSyntaxError) -> Int {
        size += weight
        guard size <= maxSize else { throw .tooLarge }
        switch node {
        case .characters(let set): return add(.take(set, then: next))
        case .assertion(let assertion): return add(.require(assertion, then: next))
        case .anchor(let anchor): return add(.anchor(anchor, then: next))
        case .sequence(let nodes):
            var first = next
            for node in isBackward ? nodes : nodes.reversed() {
                first = try write(node, then: first)
            }
            return first
        case .choice(let branches):
            var first: Int?
            for branch in branches.reversed() {
                let begin = try write(branch, then: next)
                first = first.map { add(.either(begin, or: $0)) } ?? begin
            }
            return first ?? next
        case .repeated(let node, let min, let max, let isLazy):
            var first = try writeOptional(node, max.map { $0 - min }, isLazy, then: next)
            for _ in 0..<min { first = try write(node, then: first) }
            return first
        case .group(let node, let number):
            guard registerCount > 0 else { return try write(node, then: next) }
            let body = try write(node, then: add(.save(register: 2 * number + 1, then: next)))
            return add(.save(register: 2 * number, then: body))
        case .backreference(let number, let ignoresCase):
            return add(.backreference(number, ignoresCase: ignoresCase, then: next))
        case .lookaround(let node, let isBehind, let isNegated):
            let body = try writeNested(node, isBackward: isBehind)
            return add(
                .lookaround(start: body, isBehind: isBehind, isNegated: isNegated, then: next))
        case .atomic(let node):
            return add(.atomic(start: try writeNested(node, isBackward: isBackward), then: next))
        }
    }

    /// Writes the body of the lookaround or atomic group that is added next.
    private mutating func writeNested(
        _ node: PatternNode, isBackward: Bool
    ) throws(PatternSyntaxError) -> Int {
        let outer = (self.isBackward, weight)
        let first = instructions.count
        self.isBackward = isBackward
        weight = nestedWeight
        let entry = try write(node, then: 0)
        (self.isBackward, weight) = outer
        bodyStarts[instructions.count] = first
        return entry
    }

    /// Returns the instructions of the body of the lookaround or atomic group at `index`.
    func body(ofNested index: Int) -> Range<Int> { (bodyStarts[index] ?? 0)..<index }

    /// Emits instructions that match `node` up to `count` times, or any number of times for nil.
    private mutating func writeOptional(
        _ node: PatternNode, _ count: Int?, _ isLazy: Bool, then next: Int
    ) throws(PatternSyntaxError) -> Int {
        func branch(_ body: Int) -> Instruction {
            isLazy ? .either(next, or: body) : .either(body, or: next)
        }
        if let count, count < maxInputLength {
            var first = next
            for _ in 0..<count { first = add(branch(try write(node, then: first))) }
            return first
        }
        let loop = add(.match)
        var body: Int
        if registerCount > 0 {
            let register = registerCount
            registerCount += 1
            body = add(.repeatIfAdvanced(register: register, loop: loop, exit: next))
            body = try write(node, then: body)
            body = add(.save(register: register, then: body))
        } else {
            body = try write(node, then: loop)
        }
        instructions[loop] = branch(body)
        return loop
    }

    private mutating func add(_ instruction: Instruction) -> Int {
        instructions.append(instruction)
        return instructions.count - 1
    }
}
