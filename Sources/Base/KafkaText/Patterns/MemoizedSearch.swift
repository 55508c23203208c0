/// Matches a compiled regular expression without backreferences by backtracking, but takes each
/// branch only once for each position.
///
/// A branch that failed at a position fails there again, so skipping it bounds the work.
final class MemoizedSearch {
    private struct Match {
        let start: Int
        let end: Int
        /// The group boundaries in the order they were recorded. If a boundary (register) was
        /// recorded more than once, the last position applies.
        var saves: [(register: Int, position: Int)]
    }

    private struct Thread {
        var index: Int
        var position: Int
        let saveCount: Int
    }

    /// The text to match.
    let input: PatternInput
    private let program: PatternProgram
    /// The results of lookaround and atomic groups, by instruction and position.
    private var nestedMatches: [Int: Match?] = [:]

    /// Prepares to run `program`, which must have been compiled with its groups.
    init(_ program: PatternProgram, _ input: PatternInput) {
        self.program = program
        self.input = input
    }

    /// Returns the start and end positions of each group in the first match or, with `whole`, in a
    /// match of the whole input. Group 0 is the match itself.
    func find(whole: Bool) -> [Int]? {
        let count = input.scalars.count
        let match = run(
            program.start, within: program.instructions.indices, from: 0...(whole ? 0 : count),
            mustEndAt: whole ? count : nil, isBackward: false)
        guard let match else { return nil }
        var registers = [Int](repeating: -1, count: program.registerCount)
        registers[0] = match.start
        registers[1] = match.end
        for save in match.saves { registers[save.register] = save.position }
        return registers
    }

    private func run(
        _ entry: Int, within body: Range<Int>, from starts: ClosedRange<Int>, mustEndAt end: Int?,
        isBackward: Bool
    ) -> Match? {
        let width = input.scalars.count + 1
        var taken = [UInt64](repeating: 0, count: body.count * width / 64 + 1)
        var saves: [(register: Int, position: Int)] = []
        for start in starts {
            var pending = [Thread(index: entry, position: start, saveCount: 0)]
            threads: while var thread = pending.popLast() {
                saves.removeLast(saves.count - thread.saveCount)
                while true {
                    let index = thread.index
                    let position = thread.position
                    switch program.instructions[index] {
                    case .match:
                        guard end == nil || position == end else { continue threads }
                        return Match(start: start, end: position, saves: saves)
                    case .either(let first, let second):
                        let bit = (index - body.lowerBound) * width + position
                        guard taken[bit / 64] & 1 << (bit % 64) == 0 else { continue threads }
                        taken[bit / 64] |= 1 << (bit % 64)
                        pending.append(
                            Thread(index: second, position: position, saveCount: saves.count))
                        thread.index = first
                    default: if !advance(&thread, &saves, isBackward) { continue threads }
                    }
                }
            }
        }
        return nil
    }

    /// Executes an instruction that does not branch. Returns false if this path through the pattern
    /// fails to match.
    private func advance(
        _ thread: inout Thread, _ saves: inout [(register: Int, position: Int)], _ isBackward: Bool
    ) -> Bool {
        let index = thread.index
        let position = thread.position
        switch program.instructions[index] {
        case .take(let set, let then):
            thread.index = then
            thread.position = position + (isBackward ? -1 : 1)
            return input.matches(set, at: isBackward ? position - 1 : position)
        case .require(let assertion, let then):
            thread.index = then
            return input.satisfies(assertion, at: position)
        case .anchor(let anchor, let then):
            thread.index = then
            return anchor.holds(in: input, at: position)
        case .save(let register, let then):
            saves.append((register, position))
            thread.index = then
        // An iteration that consumed nothing cannot loop forever: it returns to the loop's branch,
        // which is already marked as taken at this position.
        case .repeatIfAdvanced(_, let loop, _): thread.index = loop
        case .lookaround(let start, let isBehind, let isNegated, let then):
            let match = nestedMatch(of: index, start, at: position, isBackward: isBehind)
            saves += match?.saves ?? []
            thread.index = then
            return (match == nil) == isNegated
        case .atomic(let start, let then):
            guard let match = nestedMatch(of: index, start, at: position, isBackward: isBackward)
            else { return false }
            saves += match.saves
            thread.index = then
            thread.position = match.end
        case .match, .either, .backreference:
            preconditionFailure("a memoized search cannot execute this instruction")
        }
        return true
    }

    private func nestedMatch(
        of index: Int, _ entry: Int, at position: Int, isBackward: Bool
    ) -> Match? {
        let key = index * (input.scalars.count + 1) + position
        if let known = nestedMatches[key] { return known }
        var found = run(
            entry, within: program.body(ofNested: index), from: position...position, mustEndAt: nil,
            isBackward: isBackward)
        if let saves = found?.saves {
            // Keep only the last position of each group boundary; otherwise repeated nested matches
            // would multiply the entries.
            var seen: Set<Int> = []
            found?.saves = saves.reversed().filter { seen.insert($0.register).inserted }
        }
        nestedMatches[key] = .some(found)
        return found
    }
}
