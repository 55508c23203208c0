import ClusterSimulator
import Dispatch
import Foundation

/// `simulate`: runs whole clusters with injected faults. A seed determines each run.
///
///     simulate --minutes 3              run random seeds for three minutes
///     simulate --seeds 1...1000         run a range of seeds
///     simulate --alone --seeds 1...1000 the same, with single-node clusters
///     simulate --short --jobs 2 …       use three to five nodes and a light load, on two threads
///     simulate --seed 42 --trace        run one seed and print its events
///     simulate --seed 42 --dump log-0   the same, and print each node's replica of a partition
///     simulate --seed 42 --minimise     find a minimal failing run and print how to replay it
///     simulate --seed 42 --without crash,group --faults 3,9
///                                       replay a reduced run, as printed by --minimise
///     simulate --operators …            add operator actions: reassignments, lost disks, …
///     simulate --swift-clients …        add applications that use the production client
///     simulate --streams …              run only a stream-processing application
///     simulate --shares …               run only a share group, on three brokers
///     simulate --tiers …                run only tiered topics, with a faulty remote store
///     simulate --damage …               damage the disk or the clock of one broker in three
///     simulate --tiers --damage …       give a node a wrong view of the remote store
///     simulate --healing …              inject gray faults, which must heal without an operator
///     simulate --mixed …                combine damage, absences and slow disks with compaction
///     simulate --backups …              destroy all disks, restore, and let applications continue
///     simulate --links …                copy a cluster through a link, promote it, and reverse
///     simulate --balance …              let the balancer replace, fill and drain brokers
///     simulate --marks --seeds 1...500  report coverage of rare paths; fail if one is never taken
///     simulate --planted unsynced-ack --seeds 1...100 --times 3
///                                       run until a planted bug is found 3 times (make planted)
@main struct Simulate {
    static func main() {
        do {
            exit(try run(try Arguments(CommandLine.arguments.dropFirst())))
        } catch {
            FileHandle.standardError.write(Data("simulate: \(error)\n".utf8))
            exit(2)
        }
    }

    private static func run(_ arguments: Arguments) throws -> Int32 {
        guard !arguments.way.hasDamage || [.any, .tiers].contains(arguments.way.shape) else {
            throw UsageError("--damage cannot be combined with --\(arguments.way.shape)")
        }
        if let planted = arguments.planted {
            let run = PlantedRun(
                seeds: arguments.seeds, times: arguments.times, minutes: arguments.minutes,
                way: arguments.way)
            return try run.run(planted) ? 0 : 1
        }
        if arguments.minimises { return Minimised.run(arguments.seeds, arguments.way) }
        let start = Date()
        let queue = SeedQueue(arguments.seeds, minutes: arguments.minutes)
        let ended = DispatchSemaphore(value: 0)
        let way = arguments.way
        for _ in 0..<arguments.jobs {
            let thread = Thread {
                while let seed = queue.next() { queue.add(run(seed, way)) }
                ended.signal()
            }
            // Give each simulation thread an 8 MiB stack, as a main thread has.
            thread.stackSize = 8 << 20
            thread.start()
        }
        for _ in 0..<arguments.jobs { ended.wait() }
        let total = queue.totals
        printLine(total.summary(seconds: Date().timeIntervalSince(start)))
        if let tiers = total.tierCounts.summary { printLine("tiered storage: \(tiers)") }
        if let damage = total.damageCounts.summary { printLine(damage) }
        if let links = total.linkCounts.summary { printLine(links) }
        if let balance = total.balanceCounts.summary { printLine(balance) }
        if let lack = total.lack(of: way.shape) {
            printLine("NOT ENOUGH: \(lack)")
            return 1
        }
        let isWhole = arguments.reportsMarks ? total.marks.printReport(of: way) : true
        return total.violated == 0 && isWhole ? 0 : 1
    }

    /// Runs one seed and prints its results.
    private static func run(_ seed: UInt64, _ way: Way) -> Simulation.Outcome {
        let options = way.options(seed)
        let outcome = Simulation.run(
            options, dump: way.dump, print: way.isTraced ? { printLine($0) } : nil)
        if way.isTraced || way.isVerbose { printLine(line(outcome)) }
        for violation in outcome.violations {
            printLine("VIOLATION seed \(seed): \(violation)")
        }
        if !outcome.violations.isEmpty {
            printLine(
                "  \(options.summary)\n  replay:   simulate \(options.arguments) --trace\n  "
                    + "minimise: simulate \(options.arguments) --minimise"
                    + outcome.details.map { "\n  | " + $0 }.joined())
        }
        return outcome
    }

    private static func line(_ outcome: Simulation.Outcome) -> String {
        let hash = String(outcome.traceHash, radix: 16)
        return "seed \(outcome.seed) trace \(hash) operations \(outcome.operations) "
            + "faults \(outcome.faults) events \(outcome.events): \(outcome.options.summary)"
    }
}

/// Writes a line unbuffered, so that findings are not lost if a long run is killed.
func printLine(_ line: String) { FileHandle.standardOutput.write(Data((line + "\n").utf8)) }

/// The settings for running a seed and reporting on it.
struct Way: Sendable {
    var shape = SimulatedShape.any
    var without: [SimulatedPart] = []
    var faults: Set<Int>?
    var hasOperators = false
    var hasSwiftClients = false
    var hasDamage = false
    var isTraced = false
    var isVerbose = false
    var dump: String?

    /// Returns the simulation options for a seed.
    func options(_ seed: UInt64) -> SimulationOptions {
        var options = SimulationOptions(
            seed: seed, shape: shape, hasOperators: hasOperators,
            hasSwiftClients: hasSwiftClients, hasDamage: hasDamage)
        for part in without { options.exclude(part) }
        options.faults = faults
        return options
    }
}

/// A thread-safe queue of the remaining seeds, with the totals of the completed ones.
private final class SeedQueue: @unchecked Sendable {
    // `@unchecked Sendable` is sound because all state is accessed with `lock` held.
    private let lock = NSLock()
    private var left: AnyIterator<UInt64>
    private var sum = Totals()
    private let deadline: Date

    init(_ seeds: AnySequence<UInt64>, minutes: Int?) {
        left = seeds.makeIterator()
        deadline = minutes.map { Date() + Double($0) * 60 } ?? .distantFuture
    }

    /// Returns the next seed, or `nil` if none remains or the time limit has passed.
    func next() -> UInt64? {
        lock.withLock { Date() < deadline ? left.next() : nil }
    }

    func add(_ outcome: Simulation.Outcome) { lock.withLock { sum.add(outcome) } }

    var totals: Totals { lock.withLock { sum } }
}

/// The aggregate results of all seeds.
private struct Totals {
    var seeds = 0
    var violated = 0
    var operations = 0
    var faults = 0
    var events = 0
    var virtualSeconds = 0.0
    /// A hash of all seeds' traces that is independent of their order, and equal for identical
    /// runs.
    var hash: UInt64 = 0
    /// The lowest numbers of operations and of injected faults in any one seed's run.
    var minOperations = Int.max
    var minFaults = Int.max
    /// The number of seeds with fewer operations or faults than a short simulation should have,
    /// which indicates a long stall.
    var lean = 0
    var marks = MarkReport()
    var tierCounts = TierCounts()
    var damageCounts = DamageCounts()
    var linkCounts = LinkCounts()
    var balanceCounts = BalanceCounts()

    mutating func add(_ outcome: Simulation.Outcome) {
        seeds += 1
        if !outcome.violations.isEmpty { violated += 1 }
        operations += outcome.operations
        faults += outcome.faults
        events += outcome.events
        virtualSeconds += Double(outcome.virtualTime) / 1e9
        hash &+= (outcome.seed ^ outcome.traceHash) &* 0x0000_0100_0000_01B3
        minOperations = min(minOperations, outcome.operations)
        minFaults = min(minFaults, outcome.faults)
        if outcome.operations < SimulatedShape.minOperations
            || outcome.faults < SimulatedShape.minFaults
        {
            lean += 1
        }
        marks.add(outcome)
        tierCounts.add(outcome.tierCounts)
        damageCounts.add(outcome.damageCounts)
        linkCounts.add(outcome.linkCounts)
        balanceCounts.add(outcome.balanceCounts)
    }

    /// Returns an error message if too many `--short` runs had too few operations or faults. One
    /// seed, or one in a hundred, is tolerated.
    func lack(of shape: SimulatedShape) -> String? {
        guard shape == .short, lean > max(1, seeds / 100) else { return nil }
        return "\(lean) of \(seeds) seeds had fewer than \(SimulatedShape.minOperations) "
            + "operations or \(SimulatedShape.minFaults) faults"
    }

    func summary(seconds: Double) -> String {
        let rate = Double(seeds) / max(seconds, 0.001) * 60
        return "\(seeds) seeds, \(violated) with violations; \(operations) operations "
            + "(\(minOperations) or more each), \(faults) faults (\(minFaults) or more), "
            + "\(events) events; \(Int(virtualSeconds / 3600)) virtual hours in "
            + "\(Int(seconds)) s: \(Int(rate)) seeds a minute, "
            + "\(Int(virtualSeconds / max(seconds, 0.001))) times real time; trace "
            + String(hash, radix: 16)
    }
}

/// The parsed command-line arguments of `simulate`.
private struct Arguments {
    var seeds: AnySequence<UInt64>
    var minutes: Int?
    var way = Way()
    /// The number of threads that run seeds.
    var jobs = 1
    var planted: String?
    /// Whether to search for a minimal failing simulation.
    var minimises = false
    /// Whether to report how often rare paths were reached.
    var reportsMarks = false
    /// How many times a planted bug must be found.
    var times = 1

    init(_ words: some Sequence<String>) throws {
        let first = UInt64(UInt32.random(in: .min ... .max))
        seeds = AnySequence((0...).lazy.map { first &+ UInt64($0) })
        var iterator = words.makeIterator()
        func value(_ flag: String) throws -> String {
            guard let value = iterator.next() else { throw UsageError("\(flag) requires a value") }
            return value
        }
        func count(_ flag: String, atMost most: Int = .max) throws -> Int {
            guard let count = Int(try value(flag)), 1...most ~= count else {
                let range = most == .max ? "of at least 1" : "from 1 to \(most)"
                throw UsageError("\(flag) requires a number \(range)")
            }
            return count
        }
        var isBounded = false
        while let word = iterator.next() {
            switch word {
            case "--seed":
                guard let seed = UInt64(try value(word)) else {
                    throw UsageError("--seed requires a number")
                }
                seeds = AnySequence(CollectionOfOne(seed))
                isBounded = true
            case "--seeds":
                seeds = AnySequence(try Self.seedRange(try value(word)))
                isBounded = true
            case "--minutes":
                minutes = try count(word)
                isBounded = true
            case "--marks":
                guard MarkReport.isCounted else {
                    throw UsageError("this build does not count marks; use make marks")
                }
                reportsMarks = true
            case "--planted": planted = try value(word)
            case "--times": times = try count(word)
            case "--without":
                guard let parts = SimulatedPart.list(try value(word)) else {
                    let all = SimulatedPart.allCases.map(\.rawValue).joined(separator: ",")
                    throw UsageError("--without requires a comma-separated list of: \(all)")
                }
                way.without = parts
            case "--faults":
                guard let numbers = SimulationOptions.faults(try value(word)) else {
                    throw UsageError("--faults requires fault numbers such as 3,9, or none")
                }
                way.faults = numbers
            case "--minimise": minimises = true
            case "--trace": way.isTraced = true
            case "--dump":
                way.dump = try value(word)
                way.isTraced = true
            case "--verbose": way.isVerbose = true
            case "--operators": way.hasOperators = true
            case "--swift-clients": way.hasSwiftClients = true
            case "--damage": way.hasDamage = true
            case "--jobs": jobs = try count(word, atMost: 256)
            default:
                guard let shape = SimulatedShape(option: word) else {
                    throw UsageError("unknown argument '\(word)'")
                }
                way.shape = shape
            }
        }
        guard isBounded else {
            throw UsageError("specify what to run with --minutes, --seeds or --seed")
        }
    }

    private static func seedRange(_ text: String) throws -> ClosedRange<UInt64> {
        let ends = text.split(separator: ".").compactMap { UInt64($0) }
        guard ends.count == 2, ends[0] <= ends[1] else {
            throw UsageError("--seeds requires a range such as 1...1000, got '\(text)'")
        }
        return ends[0]...ends[1]
    }
}

struct UsageError: Error, CustomStringConvertible {
    let description: String
    init(_ description: String) { self.description = description }
}
