import BrokerCore
import KafkaConfig
import NIOCore

/// The node's cleaners: as many as `log.cleaner.threads` says, each with a thread and a share of
/// the logs. One that is done looks again a second later; another number takes over once all are.
final class CleanerThreads: @unchecked Sendable {
    // Sendable: all that changes is reached on `eventLoop` only.
    private let shell: NodeShell
    private let surroundings: NodeSurroundings
    private let eventLoop: any EventLoop
    private let threads = IOThreads(count: 1)
    private let pace: CleanerPace
    private let clock = Clock()
    private var cleaners: [NodeCleaner] = []
    private var busy: Set<Int> = []

    init(shell: NodeShell, surroundings: NodeSurroundings, eventLoop: any EventLoop) {
        self.shell = shell
        self.surroundings = surroundings
        self.eventLoop = eventLoop
        pace = CleanerPace {
            shell.view.controller.brokerConfigs.real("log.cleaner.io.max.bytes.per.second")
        }
    }

    /// How many threads there are.
    var count: Int { threads.count }

    /// Starts a round of each cleaner that has none under way and is due; on the event loop.
    func startRounds() {
        let view = shell.view
        let wanted = Int(view.controller.brokerConfigs.number("log.cleaner.threads"))
        if wanted != cleaners.count {
            // Another share may hold what is being cleaned.
            guard busy.isEmpty else { return }
            threads.resize(to: wanted)
            cleaners = (0..<wanted).map { makeCleaner(CleanerShare(index: $0, of: wanted)) }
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

    private func makeCleaner(_ share: CleanerShare) -> NodeCleaner {
        var seeds = SystemRandomNumberGenerator()
        return NodeCleaner(
            surroundings: surroundings, seed: seeds.next(), share: share,
            pace: { [pace] in pace.use($0) })
    }

    /// Returns once all that was begun is done.
    func stop() throws {
        pace.stop()
        try threads.stop()
    }
}
