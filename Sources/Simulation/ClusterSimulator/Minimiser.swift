/// Shrinks a failing simulation by removing everything that is not needed for it to fail: first
/// kinds of faults and workloads, then individual faults.
///
/// Each removal changes all later random draws, so the result fails, but not necessarily for the
/// original reason. It is usually short enough to read.
public struct Minimiser {
    /// Runs one simulation with the given options.
    private let run: (SimulationOptions) -> Simulation.Outcome
    /// The remaining budget of runs.
    private var runsLeft: Int
    /// The outcome of the smallest failing simulation so far.
    private var least: Simulation.Outcome

    /// Shrinks a failing simulation, running it at most `runs` more times.
    ///
    /// - Parameter run: Runs one simulation, with a planted bug if needed.
    /// - Returns: The outcome of the smallest failing simulation found; `nil` if the initial one
    ///   passes.
    public static func minimise(
        _ options: SimulationOptions, runs: Int = 400,
        run: @escaping (SimulationOptions) -> Simulation.Outcome
    ) -> Simulation.Outcome? {
        let first = run(options)
        guard !first.violations.isEmpty else { return nil }
        var minimiser = Minimiser(run: run, runsLeft: runs, least: first)
        minimiser.dropParts()
        minimiser.dropFaults()
        return minimiser.least
    }

    private init(
        run: @escaping (SimulationOptions) -> Simulation.Outcome, runsLeft: Int,
        least: Simulation.Outcome
    ) {
        self.run = run
        self.runsLeft = runsLeft
        self.least = least
    }

    /// Runs the simulation and returns whether it fails; if so, it becomes the smallest known
    /// failure. Returns `false` once the budget of runs is spent.
    private mutating func fails(_ options: SimulationOptions) -> Bool {
        guard runsLeft > 0 else { return false }
        runsLeft -= 1
        let outcome = run(options)
        guard !outcome.violations.isEmpty else { return false }
        least = outcome
        return true
    }

    private mutating func dropParts() {
        for part in SimulatedPart.allCases.reversed() where least.options.has(part) {
            var options = least.options
            options.exclude(part)
            _ = fails(options)
        }
    }

    /// Drops halves of the faults, then quarters, down to single ones (delta debugging).
    private mutating func dropFaults() {
        var kept = (least.options.faults ?? Set(1...max(1, least.dueFaults))).sorted()
        var size = (kept.count + 1) / 2
        while size > 0, runsLeft > 0 {
            var start = 0
            while start < kept.count {
                let rest = Array(kept[..<start] + kept[min(kept.count, start + size)...])
                var options = least.options
                options.faults = Set(rest)
                if fails(options) { kept = rest } else { start += size }
            }
            size /= 2
        }
    }
}
