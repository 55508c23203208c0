import KafkaText

/// Matches names against one pattern, lazily building a deterministic automaton.
public struct TopicMatcher {
    /// The maximum number of cached states. The cache is cleared when it is full.
    static let maxStates = 500

    /// The class of the character before a position in the name.
    private enum PrecedingCharacter: Hashable {
        case nothing, wordCharacter, otherCharacter
    }

    private struct State: Hashable {
        var places: [Int]
        var before: PrecedingCharacter
    }

    private static let unknown: Int32 = -1
    private let program: PatternProgram
    private var numbers: [State: Int32] = [:]
    private var states: [State] = []
    /// The transition table, indexed by state and character.
    private var steps: [Int32] = []
    /// Whether a name that ends in a state matches, for the states in which one has ended.
    private var verdicts: [Int32: Bool] = [:]

    init(_ program: PatternProgram) { self.program = program }

    /// Whether the pattern matches all of `name`.
    public mutating func matches(_ name: String) -> Bool {
        var state = number(of: State(places: [program.start], before: .nothing))
        for byte in name.utf8 {
            guard byte < 128 else { return false }
            let slot = Int(state) * 128 + Int(byte)
            state = steps[slot] == Self.unknown ? learn(state, byte) : steps[slot]
            if states[Int(state)].places.isEmpty { return false }
        }
        if let verdict = verdicts[state] { return verdict }
        let verdict = closure(states[Int(state)], next: nil).contains {
            if case .match = program.instructions[$0] { true } else { false }
        }
        verdicts[state] = verdict
        return verdict
    }

    private mutating func learn(_ number: Int32, _ byte: UInt8) -> Int32 {
        let state = states[Int(number)]
        var places: Set<Int> = []
        for position in closure(state, next: byte) {
            if case .take(let set, let then) = program.instructions[position], set.contains(byte) {
                places.insert(then)
            }
        }
        let isWord = PatternClass.word.contains(byte)
        let before: PrecedingCharacter = isWord ? .wordCharacter : .otherCharacter
        let full = states.count >= Self.maxStates
        let next = self.number(of: State(places: places.sorted(), before: before))
        if !full { steps[Int(number) * 128 + Int(byte)] = next }
        return next
    }

    private mutating func number(of state: State) -> Int32 {
        if let number = numbers[state] { return number }
        if states.count >= Self.maxStates {
            numbers.removeAll()
            states.removeAll()
            steps.removeAll()
            verdicts.removeAll()
        }
        let number = Int32(states.count)
        numbers[state] = number
        states.append(state)
        steps += repeatElement(Self.unknown, count: 128)
        return number
    }

    /// Returns the regex program's instructions that are reachable from `state` without consuming a
    /// character (the epsilon closure).
    private func closure(_ state: State, next: UInt8?) -> Set<Int> {
        var reached: Set<Int> = []
        var open = state.places
        while let position = open.popLast() {
            guard reached.insert(position).inserted else { continue }
            switch program.instructions[position] {
            case .either(let one, let other): open += [one, other]
            case .require(let assertion, let then):
                if holds(assertion, state.before, next) { open.append(then) }
            default: break
            }
        }
        return reached
    }

    private func holds(_ assertion: PatternAssertion, _ before: PrecedingCharacter, _ next: UInt8?)
        -> Bool
    {
        let isWordNext = next.map { PatternClass.word.contains($0) } ?? false
        let isBoundary = (before == .wordCharacter) != isWordNext
        switch assertion {
        case .start, .lineStart: return before == .nothing
        case .end, .lineEnd: return next == nil
        case .wordBoundary: return isBoundary
        case .noWordBoundary: return !isBoundary
        }
    }
}
