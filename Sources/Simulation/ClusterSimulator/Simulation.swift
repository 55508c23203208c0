import KafkaConfig
import KafkaWire

/// Runs one seed: injects faults, heals the cluster, rereads all data and checks it.
public struct Simulation {
    /// The result of running a seed.
    public struct Outcome: Sendable {
        public var seed: UInt64
        public var violations: [String]
        public var traceHash: UInt64
        /// The numbers of completed client operations, faults and events.
        public var operations: Int
        public var faults: Int
        /// The number of scheduled faults, whether injected or skipped (see
        /// `SimulationOptions.faults`).
        public var dueFaults: Int
        public var events: Int
        /// Virtual time in ns.
        public var virtualTime: Int64
        public var options: SimulationOptions
        /// The events of tiered storage that occurred.
        public var tierCounts: TierCounts
        /// The faults of the damaged node, and their outcomes.
        public var damageCounts: DamageCounts
        /// The cases of links that occurred.
        public var linkCounts: LinkCounts
        /// The episodes and the moves of a `balance` simulation.
        public var balanceCounts: BalanceCounts
        /// Lines that describe the tiered partitions at the first violation.
        public var details: [String]
        /// How often each instrumented rare code path was taken; empty in builds that do not count
        /// it.
        package var marks: [Mark: Int] = [:]
    }

    /// Returns the virtual seconds within which all work must finish after the faults end: a minute
    /// plus the session timeout of a group member that died unnoticed. With clock skew, a killed
    /// streams instance's open transaction may take two more minutes to time out.
    private static func settleSeconds(of options: SimulationOptions) -> Int64 {
        let skew: Int64 = options.skewMs > 0 && options.clients.counters > 0 ? 120 : 0
        var sessionMs = options.groupSessionMs
        if options.clients.counters > 0 {
            let key = "group.streams.session.timeout.ms"
            let value = options.configs[key] ?? BrokerConfigs.definition(key)?.defaultValue
            if let streamsMs = value.flatMap({ Int64($0) }) {
                sessionMs = max(sessionMs, streamsMs)
            }
        }
        let session = sessionMs * (1000 + options.changes.driftPermille) / 1_000_000
        return 60 + skew + session
    }
    /// The interval between checks of whether the work has finished, in ns of virtual time.
    static let checkIntervalNs: Int64 = 20_000_000

    #if DEBUG || PLANTED_BUGS
        /// Runs one simulation with a deliberate bug enabled, which the checks are expected to
        /// detect.
        package static func run(
            _ options: SimulationOptions, planted bug: PlantedBug, print: ((String) -> Void)? = nil
        ) -> Outcome {
            PlantedBug.$active.withValue(bug) { run(options, print: print) }
        }
    #endif

    /// Runs one simulation and returns its outcome.
    ///
    /// - Parameters:
    ///   - dump: A partition (`log-0`) whose replicas are printed at the end.
    ///   - print: Receives a line for each notable event.
    public static func run(
        _ options: SimulationOptions, dump: String? = nil, print: ((String) -> Void)? = nil
    ) -> Outcome {
        #if DEBUG || PLANTED_BUGS
            let counts = MarkCounts()
            var outcome = Mark.$counts.withValue(counts) {
                runOnce(options, dump: dump, print: print)
            }
            outcome.marks = counts.reached
            return outcome
        #else
            runOnce(options, dump: dump, print: print)
        #endif
    }

    private static func runOnce(
        _ options: SimulationOptions, dump: String?, print: ((String) -> Void)?
    ) -> Outcome {
        let world =
            options.backups.map { BackupSimulation(options, $0, print: print).run() }
            ?? options.links.map { LinkSimulation(options, $0, print: print).run(dump: dump) }
            ?? runScenarios(options, print: print)
        if let dump { LogDump.lines(of: dump, in: world).forEach { print?($0) } }
        defer { world.end() }
        return Outcome(
            seed: options.seed, violations: world.violations, traceHash: world.trace.hash,
            operations: world.history.operations, faults: world.faults,
            dueFaults: world.dueFaults,
            events: world.scheduler.count, virtualTime: world.scheduler.now, options: options,
            tierCounts: world.tierCounts,
            damageCounts: world.damageChecker?.counts ?? world.healingChecker?.counts ?? .init(),
            linkCounts: world.linkCounts, balanceCounts: world.balanceCounts, details: world.details
        )
    }

    private static func runScenarios(
        _ options: SimulationOptions, print: ((String) -> Void)?
    ) -> SimulatedWorld {
        let world = SimulatedWorld(options)
        world.trace.print = print
        let scenario = Scenarios(world)
        world.start()
        world.checker.start()
        scenario.start()
        if let delayMs = options.shares?.faultStartMs {
            world.scheduler.after(delayMs * 1_000_000) { Faults(world).start() }
        } else {
            Faults(world).start()
        }
        while !world.isHealed, world.scheduler.runNext(upTo: options.seconds * 1_000_000_000) {}
        if !world.isHealed { world.heal() }
        let settleSeconds = settleSeconds(of: options)
        let end = world.scheduler.now + settleSeconds * 1_000_000_000
        while world.scheduler.now < end, !(scenario.isSettled && world.checker.isConverged) {
            let look = min(end, world.scheduler.now + checkIntervalNs)
            while world.scheduler.runNext(upTo: look) {}
        }
        if !scenario.isSettled {
            world.violation(
                "the workloads have not finished \(settleSeconds) s after the faults healed: "
                    + "\(scenario.state)")
        } else if let obstacle = world.checker.obstacle {
            world.violation("the cluster has not recovered after \(settleSeconds) s: \(obstacle)")
        } else {
            world.checker.compareReplicas()
            scenario.readAll()
            let last = end + settleSeconds * 1_000_000_000
            while !scenario.isChecked, world.scheduler.runNext(upTo: last) {}
            if !scenario.isChecked {
                world.violation("the final read did not finish: \(scenario.unchecked)")
            }
        }
        TierRollback(world)?.run()
        return world
    }
}
