import ClusterSimulator

/// `simulate --minimise`: reduces a failing simulation to a minimal one, printed as a transcript
/// that a test replays (Tests/Simulation/ClusterSimulatorTests/Transcripts).
enum Minimised {
    /// Minimises each failing seed. Returns 1 if any seed failed, like a normal run.
    static func run(_ seeds: AnySequence<UInt64>, _ way: Way) -> Int32 {
        var hasFailed = false
        for seed in seeds {
            let minimum = Minimiser.minimise(way.options(seed)) { Simulation.run($0) }
            guard let minimum else {
                printLine("# seed \(seed) has no violation")
                continue
            }
            hasFailed = true
            printLine("simulate \(minimum.options.arguments)")
            printLine("# \(minimum.options.summary)")
            for violation in minimum.violations { printLine("# VIOLATION: \(violation)") }
            printLine("# \(minimum.faults) of \(minimum.dueFaults) scheduled faults were injected")
            _ = Simulation.run(minimum.options) { line in
                if Self.isRelevant(line) { printLine("# \(line)") }
            }
        }
        return hasFailed ? 1 : 0
    }

    /// Returns whether a trace line helps explain the failure: faults, and node actions and log
    /// messages.
    private static func isRelevant(_ line: String) -> Bool {
        let text = line.drop { $0 != " " }.dropFirst()
        return [
            "fault", "crash", "node", "halt", "network", "healed", "VIOLATION", "the store",
        ]
        .contains { text.hasPrefix($0) } || text.contains(": leader ")
    }
}
