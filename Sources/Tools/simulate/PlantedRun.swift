import ClusterSimulator
import Foundation
import KafkaWire

/// Implements `simulate --planted NAME`: enables a deliberately planted bug, and reports whether
/// the simulator detects it, and after how many seeds.
struct PlantedRun {
    /// The seeds to try, in order.
    var seeds: AnySequence<UInt64>
    /// How many times each bug must be found. Each search continues with the following seeds.
    var times: Int
    /// The time limit for finding one bug, in minutes.
    var minutes: Int?
    /// The simulation settings, unless a specific scenario is known to expose the bug.
    var way: Way

    #if DEBUG || PLANTED_BUGS
        /// Searches for the named bugs (comma-separated, or `all`). Returns whether all were found.
        func run(_ names: String) throws -> Bool {
            var isFound = true
            for bug in try bugs(names) { isFound = find(bug) && isFound }
            return isFound
        }

        private func bugs(_ names: String) throws -> [PlantedBug] {
            if names == "all" { return PlantedBug.allCases }
            return try names.split(separator: ",").map { name in
                guard let bug = PlantedBug(rawValue: String(name)) else {
                    let known = PlantedBug.allCases.map(\.rawValue).joined(separator: ", ")
                    throw UsageError("unknown planted bug '\(name)'; valid names are \(known)")
                }
                return bug
            }
        }

        /// Returns the scenario that exposes the bug, unless the command line specifies one.
        private func way(of bug: PlantedBug) -> Way {
            var way = way
            if bug.needsDamage {
                way.shape = .any
                way.hasDamage = true
            }
            if let shape = SimulatedShape(exposing: bug) { way.shape = shape }
            guard way.shape == .any, !way.hasOperators else { return way }
            switch bug {
            case .joinedHole, .uncheckedRecovery, .droppedMarker, .unexplainedGap:
                way.shape = .alone
                way.hasOperators = true
            case .ignoredSyncError, .discardedSwap, .unnamedJournal, .unjournaledRoll,
                .replayedClosedSegment:
                way.shape = .alone
            case .zombieWrites, .oneStepTruncation, .unfencedFetch, .trustedTruncation,
                .staleIsr, .unstableOffset, .lateEnd, .noTimeout, .doubleVote,
                .revivedAbort, .staleCommit, .replayedTruncation, .droppedJournalEntries:
                way.shape = .short
                way.hasOperators = true
            default: break
            }
            return way
        }

        /// Searches for the bug, and prints the median and maximum number of seeds needed to find
        /// it.
        private func find(_ bug: PlantedBug) -> Bool {
            let start = Date()
            let way = way(of: bug)
            var tries: [Int] = []
            var total = 0
            var first = ""
            for seed in seeds {
                if let minutes, Date().timeIntervalSince(start) > Double(minutes) * 60 { break }
                total += 1
                let outcome = Simulation.run(way.options(seed), planted: bug)
                // Ignore a seed that also fails without the planted bug.
                guard let violation = outcome.violations.first,
                    Simulation.run(way.options(seed)).violations.isEmpty
                else { continue }
                if tries.isEmpty { first = "seed \(seed): \(violation.prefix(140))" }
                tries.append(total - tries.reduce(0, +))
                if tries.count == times { break }
            }
            guard let maximum = tries.max() else {
                printLine("\(bug.rawValue): NOT FOUND in \(total) seeds")
                return false
            }
            let median = tries.sorted()[tries.count / 2]
            printLine(
                "\(bug.rawValue): found \(tries.count) times in \(total) seeds; seeds needed: "
                    + "median \(median), maximum \(maximum); \(first)")
            return true
        }
    #else
        func run(_ names: String) throws -> Bool {
            throw UsageError("this build has no planted bugs; use make planted")
        }
    #endif
}
