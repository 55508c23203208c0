import ClusterSimulator
import KafkaWire

/// Counts, for `simulate --marks`, how often each rare code path with a coverage marker (`Mark`)
/// was taken over all seeds.
struct MarkReport {
    private var reached: [Mark: Int] = [:]
    private var seeds: [Mark: Int] = [:]

    /// The marks whose faults are too specific for random worlds, with the test that requires each.
    private static let scripted: [Mark: String] = [.truncationEndsInGap: "CompactedEpochTests"]

    /// Whether this build records the coverage markers of rare code paths.
    static var isCounted: Bool {
        #if DEBUG || PLANTED_BUGS
            true
        #else
            false
        #endif
    }

    mutating func add(_ outcome: Simulation.Outcome) {
        for (mark, count) in outcome.marks {
            reached[mark, default: 0] += count
            seeds[mark, default: 0] += 1
        }
    }

    /// Prints how often each marked code path was taken, rarest last. Returns whether all were
    /// reached, except the scripted ones.
    func printReport() -> Bool {
        let order = Mark.allCases.sorted {
            (seeds[$1] ?? 0, reached[$1] ?? 0, $0.rawValue)
                < (seeds[$0] ?? 0, reached[$0] ?? 0, $1.rawValue)
        }
        for mark in order {
            printLine(
                "mark \(mark.rawValue): \(reached[mark] ?? 0) times in \(seeds[mark] ?? 0) seeds"
                    + (Self.scripted[mark].map { "; scripted in \($0)" } ?? ""))
        }
        let missing = order.filter { reached[$0] == nil }
        printLine("\(Mark.allCases.count) marks, \(missing.count) not reached")
        return missing.allSatisfy { Self.scripted[$0] != nil }
    }
}
