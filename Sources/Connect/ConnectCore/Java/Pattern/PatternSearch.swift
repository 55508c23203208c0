/// Runs patterns over one input by backtracking, but takes each branch once for each position.
///
/// Without backreferences, a branch that failed at a position fails there again, so skipping it
/// changes no result and bounds the work.
final class PatternSearch {
    /// A successful match.
    struct Match {
        /// The matched part of the input.
        let range: Range<Int>
        /// The group boundaries in the order of recording; the last one for a slot counts.
        let saves: [(slot: Int, position: Int)]
    }

    private struct Thread {
        var index: Int
        var position: Int
        let saveCount: Int
    }

    /// The text to match.
    let input: [Unicode.Scalar]
    /// The results of nested matches, by instruction id and position.
    private var nestedMatches: [Int: Match?] = [:]

    /// Prepares to match `text`.
    init(_ text: String) { input = Array(text.unicodeScalars) }

    /// Returns the first match that starts in `starts` and, unless `end` is nil, ends there.
    func run(_ machine: PatternMachine, from starts: ClosedRange<Int>, mustEndAt end: Int?)
        -> Match?
    {
        let width = input.count + 1
        var taken = [UInt64](repeating: 0, count: machine.branchCount * width / 64 + 1)
        var saves: [(slot: Int, position: Int)] = []
        for start in starts {
            var pending = [Thread(index: 0, position: start, saveCount: 0)]
            threads: while var thread = pending.popLast() {
                saves.removeLast(saves.count - thread.saveCount)
                while thread.index < machine.instructions.count {
                    let position = thread.position
                    thread.index += 1
                    switch machine.instructions[thread.index - 1] {
                    case .scalar(let set):
                        guard position < input.count, set.contains(input[position]) else {
                            continue threads
                        }
                        thread.position += 1
                    case .anchor(let test): if !test(input, position) { continue threads }
                    case .jump(let target): thread.index = target
                    case .save(let slot): saves.append((slot, position))
                    case .branch(let number, let first, let second):
                        let bit = number * width + position
                        guard taken[bit / 64] & 1 << (bit % 64) == 0 else { continue threads }
                        taken[bit / 64] |= 1 << (bit % 64)
                        pending.append(
                            Thread(index: second, position: position, saveCount: saves.count))
                        thread.index = first
                    case .nested(let id, let nested, let kind):
                        guard let match = match(nested, kind, id: id, at: position) else {
                            continue threads
                        }
                        saves += match.saves
                        if case .atomic = kind { thread.position = match.range.upperBound }
                    }
                }
                if end == nil || thread.position == end {
                    return Match(range: start..<thread.position, saves: saves)
                }
            }
        }
        return nil
    }

    /// Returns the text of groups 0 through `count`; nil for one that took no part in the match.
    func groups(of match: Match, count: Int) -> [String?] {
        var slots = [Int?](repeating: nil, count: 2 * count + 2)
        (slots[0], slots[1]) = (match.range.lowerBound, match.range.upperBound)
        for save in match.saves { slots[save.slot] = save.position }
        return (0...count).map { group in
            guard let start = slots[2 * group], let end = slots[2 * group + 1] else { return nil }
            return String(String.UnicodeScalarView(input[start..<end]))
        }
    }

    private func match(
        _ machine: PatternMachine, _ kind: NestedMatch, id: Int, at position: Int
    ) -> Match? {
        let key = id * (input.count + 1) + position
        if let known = nestedMatches[key] { return known }
        var found: Match?
        if case .behind = kind {
            found = run(machine, from: 0...position, mustEndAt: position)
        } else {
            found = run(machine, from: position...position, mustEndAt: nil)
        }
        switch kind {
        case .ahead(isNegated: true), .behind(isNegated: true):
            found = found == nil ? Match(range: position..<position, saves: []) : nil
        default:
            // One entry for each slot, or repeated nested matches would multiply them.
            found = found.map { match in
                var seen: Set<Int> = []
                let last = match.saves.reversed().filter { seen.insert($0.slot).inserted }
                return Match(range: match.range, saves: last)
            }
        }
        nestedMatches[key] = .some(found)
        return found
    }
}
