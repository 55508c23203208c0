import ClusterSimulator

/// `simulate --minimise`: reduces a failing simulation to a minimal one, printed as a transcript
/// that a test replays (Tests/Simulation/ClusterSimulatorTests/Transcripts).
enum Minimised {
    /// Minimises each failing seed. Returns 1 if any seed failed, like a normal run.
    static func run(_ seeds: AnySequence<UInt64>, _ way: Way) -> Int32 {
        var hasFailed = false
        for seed in seeds {
            let least = Minimiser.least(way.options(seed)) { Simulation.run($0) }
            guard let least else {
                say("# seed \(seed) has no violation")
                continue
            }
            hasFailed = true
            say("simulate \(least.options.arguments)")
            say("# \(least.options.summary)")
            for violation in least.violations { say("# VIOLATION: \(violation)") }
            say("# \(least.faults) of \(least.dueFaults) scheduled faults were injected")
            _ = Simulation.run(least.options) { line in
                if Self.isTold(line) { say("# \(line)") }
            }
        }
        return hasFailed ? 1 : 0
    }

    /// Returns whether a trace line helps explain the failure: faults, and node actions and log
    /// messages.
    private static func isTold(_ line: String) -> Bool {
        let text = line.drop { $0 != " " }.dropFirst()
        return [
            "fault", "crash", "node", "halt", "network", "healed", "VIOLATION",
        ]
        .contains { text.hasPrefix($0) } || text.contains(": leader ")
    }
}
