/// A parsed regular expression.
indirect enum PatternTerm: Sendable {
    /// Consumes one character of a class.
    case scalar(ScalarClass)
    /// Tests a position in the input.
    case anchor(@Sendable ([Unicode.Scalar], Int) -> Bool)
    case sequence([PatternTerm])
    case choice([PatternTerm])
    case repeated(PatternTerm, min: Int, max: Int?, isLazy: Bool)
    case group(PatternTerm, number: Int)
    case nested(PatternTerm, NestedMatch)
}

/// A part of a pattern that is matched on its own, without backtracking into it.
enum NestedMatch: Sendable {
    case ahead(isNegated: Bool)
    case behind(isNegated: Bool)
    case atomic
}

/// A compiled regular expression. A match ends when it runs past the last instruction.
struct PatternMachine: Sendable {
    /// One step of a match.
    enum Instruction: Sendable {
        case scalar(ScalarClass)
        case anchor(@Sendable ([Unicode.Scalar], Int) -> Bool)
        /// Continues at `first`, and at `second` if that fails. Branches are numbered from 0.
        case branch(number: Int, first: Int, second: Int)
        case jump(Int)
        /// Records the position: slot 2n is the start of group n, slot 2n+1 its end.
        case save(slot: Int)
        /// `id` is unique within the whole pattern.
        case nested(id: Int, PatternMachine, NestedMatch)
    }

    /// The program, which starts at index 0.
    private(set) var instructions: [Instruction] = []
    /// The number of `branch` instructions.
    private(set) var branchCount = 0
    private let weight: Int

    /// Compiles a term.
    ///
    /// - Parameter size: the size of the whole pattern so far; each term adds `weight`.
    /// - Throws: `DataError` beyond `JavaPattern.maxSize`.
    init(_ term: PatternTerm, size: inout Int, weight: Int) throws(DataError) {
        self.weight = weight
        try append(term, &size)
    }

    private mutating func append(_ term: PatternTerm, _ size: inout Int) throws(DataError) {
        size += weight
        guard size <= JavaPattern.maxSize else {
            throw DataError("the pattern is larger than the limit of \(JavaPattern.maxSize)")
        }
        switch term {
        case .scalar(let set): instructions.append(.scalar(set))
        case .anchor(let test): instructions.append(.anchor(test))
        case .sequence(let terms): for term in terms { try append(term, &size) }
        case .choice(let terms):
            var exits: [Int] = []
            for term in terms.dropLast() {
                let branch = reserve()
                try append(term, &size)
                exits.append(reserve())
                setBranch(at: branch, isLazy: false)
            }
            if let last = terms.last { try append(last, &size) }
            for exit in exits { instructions[exit] = .jump(instructions.count) }
        case .repeated(let term, let min, let max, let isLazy):
            for _ in 0..<min { try append(term, &size) }
            var branches: [Int] = []
            for _ in min..<(max ?? min + 1) {
                branches.append(reserve())
                try append(term, &size)
            }
            if max == nil { instructions.append(.jump(branches[0])) }
            for branch in branches { setBranch(at: branch, isLazy: isLazy) }
        case .group(let term, let number):
            instructions.append(.save(slot: 2 * number))
            try append(term, &size)
            instructions.append(.save(slot: 2 * number + 1))
        case .nested(let term, let kind):
            let id = size
            instructions.append(
                .nested(id: id, try PatternMachine(term, size: &size, weight: 10), kind))
        }
    }

    /// Appends an instruction whose target is not known yet, and returns its index.
    private mutating func reserve() -> Int {
        instructions.append(.jump(0))
        return instructions.count - 1
    }

    /// Sets a reserved instruction to choose between the next one and the current end.
    private mutating func setBranch(at index: Int, isLazy: Bool) {
        let (enter, skip) = (index + 1, instructions.count)
        instructions[index] = .branch(
            number: branchCount, first: isLazy ? skip : enter, second: isLazy ? enter : skip)
        branchCount += 1
    }
}
