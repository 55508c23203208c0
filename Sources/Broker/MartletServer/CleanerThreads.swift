import BrokerCore
import KafkaConfig
import NIOCore

/// Runs `log.cleaner.threads` log cleaners, each with its own thread and share of the logs. An idle
/// cleaner checks for work again after a second. A new thread count takes effect once all cleaners
/// are idle.
final class CleanerThreads: @unchecked Sendable {
    // Sendable: mutable state is accessed only on `eventLoop`.
    private let shell: NodeShell
    private let environment: NodeEnvironment
    private let eventLoop: any EventLoop
    private let threads = IOThreads(count: 1)
    private let pace: CleanerThrottle
    private let clock = Clock()
    private var cleaners: [NodeCleaner] = []
    private var busy: Set<Int> = []

    init(shell: NodeShell, environment: NodeEnvironment, eventLoop: any EventLoop) {
        self.shell = shell
        self.environment = environment
        self.eventLoop = eventLoop
        pace = CleanerThrottle {
            shell.view.controller.brokerConfigs.real("log.cleaner.io.max.bytes.per.second")
        }
    }

    /// The number of cleaner threads.
    var count: Int { threads.count }

    /// Starts a compaction round on each idle log cleaner that is due for one. Must be called on
    /// the event loop.
    func startRounds() {
        let view = shell.view
        let wanted = Int(view.controller.brokerConfigs.number("log.cleaner.threads"))
        if wanted != cleaners.count {
            // Change the number of cleaners only while all are idle, because it could assign a log
            // that is being cleaned to another cleaner.
            guard busy.isEmpty else { return }
            threads.resize(to: wanted)
            cleaners = (0..<wanted).map { makeCleaner(CleanerAssignment(index: $0, of: wanted)) }
            shell.fold.cleanersChanged()
        }
        for (index, cleaner) in cleaners.enumerated() where !busy.contains(index) {
            guard cleaner.isDue(view, now: clock.wallMs) else { continue }
            busy.insert(index)
            threads.submit { [self] state in
                guard case .active = state else { return }
                shell.carryOut(cleaner.round(view, now: clock.wallMs))
                shell.fold.take(cleaner.report, of: index)
                shell.whileLoopsRun { eventLoop.execute { [self] in busy.remove(index) } }
            }
        }
    }

    private func makeCleaner(_ share: CleanerAssignment) -> NodeCleaner {
        var seeds = SystemRandomNumberGenerator()
        return NodeCleaner(
            environment: environment, seed: seeds.next(), share: share,
            pace: { [pace] in pace.use($0) })
    }

    /// Stops the cleaners and waits for the rounds in progress.
    func stop() throws {
        pace.stop()
        try threads.stop()
    }
}
