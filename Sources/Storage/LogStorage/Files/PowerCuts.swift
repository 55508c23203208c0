import KafkaWire

/// The sequence of states in which a power failure at one moment could leave a file system.
///
/// If the valid combinations of unsynced changes do not exceed the limit, all are enumerated.
/// Otherwise the sequence is a deterministic sample of `limit` cases: nothing survives, everything
/// survives, each single change is lost, each single change survives, and further cases generated
/// from a seed.
public struct PowerCuts: Sequence, IteratorProtocol {
    /// Whether the sequence covers every valid combination.
    public let isComplete: Bool
    private let files: MemoryFileSystem
    private var selected: ArraySlice<PowerCutSurvival>
    private var upcoming: PowerCutSurvival?

    public init(of files: MemoryFileSystem, limit: Int) {
        self.files = files
        var survival = PowerCutSurvival(.listed([]))
        var count = 0
        repeat {
            _ = files.left(by: &survival)
            count += 1
        } while count <= limit && survival.advance()
        isComplete = count <= limit
        selected = isComplete ? [] : Self.select(limit, of: files)[...]
        upcoming = isComplete ? PowerCutSurvival(.listed([])) : selected.popFirst()
    }

    private static func select(_ limit: Int, of files: MemoryFileSystem) -> [PowerCutSurvival] {
        var all = PowerCutSurvival(.allBut(nil))
        _ = files.left(by: &all)
        let changes = 0..<all.choices
        var random = SplitMix64(seed: 1)
        var chosen =
            [PowerCutSurvival(.nothing), PowerCutSurvival(.allBut(nil))]
            + (changes.map { PowerCutSurvival(.allBut($0)) }
            + changes.map { PowerCutSurvival(.only($0)) }).shuffled(using: &random)
        while chosen.count < limit {
            chosen.append(PowerCutSurvival(.drawn(SplitMix64(seed: random.next()))))
        }
        return Array(chosen.prefix(limit))
    }

    public mutating func next() -> MemoryFileSystem? {
        guard var survival = upcoming else { return nil }
        let left = files.left(by: &survival)
        if isComplete {
            upcoming = survival.advance() ? survival : nil
        } else {
            upcoming = selected.popFirst()
        }
        return left
    }
}
