/// Searches for a pattern that has lookaround, backreferences or atomic groups.
///
/// Backtracking points are kept in an array, so the depth of the call stack depends only on the
/// nesting of the pattern's groups, not on the input.
struct BacktrackingSearch {
    /// Maximum number of entries, of 16 bytes each, on the backtracking stack. Beyond it, the
    /// search fails as if it had reached its instruction limit.
    private static let maxAlternatives = 1 << 22

    private enum Entry {
        case resume(instruction: Int32, position: Int)
        case restore(register: Int32, value: Int)
    }

    private let program: PatternProgram
    private let input: PatternInput
    private let dialect: PatternDialect
    private var registers: [Int]
    private var stack: [Entry] = []

    init(_ program: PatternProgram, _ input: PatternInput, dialect: PatternDialect) {
        self.program = program
        self.input = input
        self.dialect = dialect
        registers = Array(repeating: -1, count: program.registerCount)
    }

    /// Returns the start and end positions of each group in the first match at or after `start`;
    /// group 0 is the match itself. The result is invalid if the instruction limit was reached.
    mutating func find(from start: Int) -> [Int]? {
        for position in start...input.scalars.count where input.work >= 0 {
            guard let end = match(program.start, at: position, isBackward: false) else { continue }
            var found = registers
            found[0] = position
            found[1] = end
            // Unwind the backtracking stack, which resets the captured groups for the next search.
            _ = backtrack(to: 0)
            return found
        }
        return nil
    }

    /// Returns whether the whole input matches. The result is invalid if the instruction limit
    /// (`input.work`) was reached.
    mutating func matchesWhole() -> Bool {
        match(program.start, at: 0, isBackward: false, mustEndAt: input.scalars.count) != nil
    }

    /// Runs the program from an instruction. Returns the position at which the match ends.
    private mutating func match(
        _ start: Int, at position: Int, isBackward: Bool, mustEndAt end: Int? = nil
    ) -> Int? {
        let base = stack.count
        var index = start
        var position = position
        while input.work >= 0 {
            if index == 0, end == nil || position == end {
                discardAlternatives(from: base)
                return position
            }
            input.work -= 1
            if stack.count > Self.maxAlternatives { input.work = -1 }
            if let next = execute(index, at: &position, isBackward: isBackward) {
                index = next
            } else if let alternative = backtrack(to: base) {
                (index, position) = alternative
            } else {
                return nil
            }
        }
        return nil
    }

    /// Executes one instruction. Returns the next one, or nil if this path fails.
    private mutating func execute(_ index: Int, at position: inout Int, isBackward: Bool) -> Int? {
        switch program.instructions[index] {
        case .match: return nil
        case .take(let set, let then):
            guard input.matches(set, at: isBackward ? position - 1 : position) else { return nil }
            position += isBackward ? -1 : 1
            return then
        case .require(let assertion, let then):
            return input.satisfies(assertion, at: position) ? then : nil
        case .anchor(let anchor, let then):
            return anchor.holds(in: input, at: position) ? then : nil
        case .either(let first, let second):
            stack.append(.resume(instruction: Int32(second), position: position))
            return first
        case .save(let register, let then):
            stack.append(.restore(register: Int32(register), value: registers[register]))
            registers[register] = position
            return then
        case .repeatIfAdvanced(let register, let loop, let exit):
            return registers[register] == position ? exit : loop
        case .backreference(let group, let ignoresCase, let then):
            return consume(group, at: &position, ignoresCase, isBackward) ? then : nil
        case .lookaround(let start, let isBehind, let isNegated, let then):
            let isFound = match(start, at: position, isBackward: isBehind) != nil
            return isFound == isNegated ? nil : then
        case .atomic(let start, let then):
            guard let end = match(start, at: position, isBackward: isBackward) else { return nil }
            position = end
            return then
        }
    }

    /// Matches a backreference: consumes the input if it repeats the text that `group` captured. A
    /// reference to an unmatched group fails in Java and matches the empty string in ECMA-262.
    private func consume(
        _ group: Int, at position: inout Int, _ ignoresCase: Bool, _ isBackward: Bool
    ) -> Bool {
        guard group <= program.groupCount else { return false }
        let first = registers[2 * group]
        let second = registers[2 * group + 1]
        guard first >= 0, second >= 0 else { return !dialect.isJava }
        let count = abs(second - first)
        let start = isBackward ? position - count : position
        guard start >= 0, start + count <= input.scalars.count else { return false }
        for offset in 0..<count {
            input.work -= 1
            let captured = input.scalars[min(first, second) + offset]
            let found = input.scalars[start + offset]
            guard captured == found || ignoresCase && input.cases(of: found).contains(captured)
            else { return false }
        }
        position = isBackward ? start : start + count
        return true
    }

    private mutating func backtrack(to base: Int) -> (Int, Int)? {
        while stack.count > base {
            switch stack.removeLast() {
            case .resume(let instruction, let position): return (Int(instruction), position)
            case .restore(let register, let value): registers[Int(register)] = value
            }
        }
        return nil
    }

    /// Removes the backtracking points above `base` after a match has succeeded. The entries that
    /// restore captured groups are kept, so that an enclosing match can still undo the captures.
    private mutating func discardAlternatives(from base: Int) {
        input.work -= (stack.count - base) / 4
        var end = base
        for index in base..<stack.count {
            guard case .restore = stack[index] else { continue }
            stack[end] = stack[index]
            end += 1
        }
        stack.removeLast(stack.count - end)
    }
}
