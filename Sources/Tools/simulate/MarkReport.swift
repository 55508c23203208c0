import ClusterSimulator
import KafkaWire

/// Counts, for `simulate --marks`, how often each rare code path with a coverage marker (`Mark`)
/// was taken over all seeds.
struct MarkReport {
    private var reached: [Mark: Int] = [:]
    private var seeds: [Mark: Int] = [:]

    /// The marks whose faults are too specific for random worlds, with the test that reaches each.
    private static let scripted: [Mark: String] = [
        .truncationEndsInGap: "CompactedEpochTests", .tierBackupAbandoned: "TierMarkTests",
        .tierResumeReset: "TierMarkTests", .tierSharedSegmentsSwept: "TierMarkTests",
        .tierStartRaised: "TierMarkTests", .tierKafkaDeletionCompleted: "test_tiered_adoption.py",
    ]

    /// Returns whether a mark belongs to the worlds of `way`. Only some have a remote store.
    private static func belongs(_ mark: Mark, to way: Way) -> Bool {
        switch mark {
        case .tierPointsPruned, .tierPinsReleased, .tierInheritedKept, .tierRestoreCut:
            way.shape == .backups
        case .tierRollbackAbandoned, .tierBackupCut, .tierDeletionWithdrawn:
            way.shape == .tiers && way.hasDamage
        case _ where mark.rawValue.hasPrefix("tier-"): way.shape == .tiers && !way.hasDamage
        default: way.shape != .tiers && way.shape != .backups
        }
    }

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

    /// Prints how often each marked code path of these worlds was taken, rarest last. Returns
    /// whether all were reached, except the scripted ones.
    func printReport(of way: Way) -> Bool {
        let order = Mark.allCases.filter { Self.belongs($0, to: way) }.sorted {
            (seeds[$1] ?? 0, reached[$1] ?? 0, $0.rawValue)
                < (seeds[$0] ?? 0, reached[$0] ?? 0, $1.rawValue)
        }
        for mark in order {
            printLine(
                "mark \(mark.rawValue): \(reached[mark] ?? 0) times in \(seeds[mark] ?? 0) seeds"
                    + (Self.scripted[mark].map { "; scripted in \($0)" } ?? ""))
        }
        let missing = order.filter { reached[$0] == nil }
        printLine("\(order.count) marks, \(missing.count) not reached")
        return missing.allSatisfy { Self.scripted[$0] != nil }
    }
}
