import BrokerCore
import KafkaConfig
import KafkaWire
import NIOCore
import Synchronization

/// Runs `log.cleaner.threads` log cleaners, each with its own thread and share of the logs. A node
/// without compacted logs starts no thread. A new thread count takes effect once all cleaners are
/// idle.
final class CleanerThreads: @unchecked Sendable {
    // Sendable: `busy` has its own lock, and the other mutable state is accessed only on the
    // maintenance thread.
    private let shell: NodeShell
    private let environment: NodeEnvironment
    private let threads = IOThreads(count: 1, name: "cleaner")
    private let pace: CleanerThrottle
    private let clock = Clock()
    /// No round starts before this instant (monotonic ns).
    private let firstRoundNs: Int64
    private var cleaners: [NodeCleaner] = []
    private let busy = Mutex<Set<Int>>([])
    /// The last view that was found to have no compacted logs.
    private weak var uncompactedView: BrokerView?

    /// - Parameter firstRound: the delay before the first round.
    init(shell: NodeShell, environment: NodeEnvironment, firstRound: TimeAmount) {
        self.shell = shell
        self.environment = environment
        firstRoundNs = Clock().monotonicNs.saturatingSum(firstRound.nanoseconds)
        pace = CleanerThrottle {
            shell.view.controller.brokerConfigs.real(.logCleanerIOMaxBytesPerSecond)
        }
    }

    /// The number of cleaner threads.
    var count: Int { threads.count }

    /// Starts a compaction round on each idle log cleaner that is due for one. Returns the time
    /// until the next round is due under the current configs; zero if a cleaner is still busy.
    func startRounds() -> TimeAmount {
        let waitNs = firstRoundNs - clock.monotonicNs
        guard waitNs <= 0 else { return .nanoseconds(waitNs) }
        let view = shell.view
        let running = busy.withLock { $0 }
        let wanted = Int(view.controller.brokerConfigs.number(.logCleanerThreads))
        if wanted != cleaners.count {
            // Change the number of cleaners only while all are idle, because it could assign a log
            // that is being cleaned to another cleaner.
            guard running.isEmpty else { return .zero }
            threads.resize(to: wanted)
            cleaners = (0..<wanted).map { makeCleaner(CleanerAssignment(index: $0, of: wanted)) }
            shell.fold.cleanersChanged()
        }
        let now = clock.wallMs
        let backoffMs = view.controller.brokerConfigs.number(.logCleanerBackoffMs)
        var nextMs = running.isEmpty ? backoffMs : 0
        for (index, cleaner) in cleaners.enumerated() where !running.contains(index) {
            let remainingMs = cleaner.remainingBackoffMs(view, now: now)
            if remainingMs > 0 {
                nextMs = min(nextMs, remainingMs)
            } else {
                startRound(of: cleaner, index, view, now: now)
            }
        }
        return .nanoseconds(nextMs.saturatingProduct(1_000_000))
    }

    private func startRound(of cleaner: NodeCleaner, _ index: Int, _ view: BrokerView, now: Int64) {
        guard view !== uncompactedView, view.hasCompactedLogs else {
            uncompactedView = view
            cleaner.recordEmptyRound(view, now: now)
            return shell.fold.take(cleaner.report, of: index)
        }
        busy.withLock { _ = $0.insert(index) }
        threads.submit { [self] state in
            guard case .active = state else { return }
            shell.carryOut(cleaner.round(view, now: now, expiryMs: view.compactionTime(clock.now)))
            shell.fold.take(cleaner.report, of: index)
            busy.withLock { _ = $0.remove(index) }
        }
    }

    private func makeCleaner(_ share: CleanerAssignment) -> NodeCleaner {
        var seeds = SystemRandomNumberGenerator()
        return NodeCleaner(
            environment: environment, seed: seeds.next(), share: share,
            pace: { [pace] in pace.use($0) })
    }

    /// Stops the cleaners and waits for the rounds in progress.
    func stop() {
        pace.stop()
        threads.stop()
    }
}
