import BrokerCore
import BrokerMetrics
import ClusterPeers
import Dispatch
import KafkaProtocol
import KafkaWire
import NIOCore
import Synchronization

/// Detects an event loop that is blocked, usually in a write to a hung disk, and performs the I/O
/// of `BlockedBroker` (ADR 58). It runs on the thread that accepts connections.
///
/// The controller thread postpones the check whenever it finds no loop in a long event, which it
/// does with every heartbeat. So a healthy node runs no check.
final class LoopWatchdog: @unchecked Sendable {
    // Sendable: `timer` is set by the initializer; the other variables are used on `eventLoop`.

    /// The interval of checks while a loop is in a long event, in ms.
    private static let intervalMs: Int64 = 250

    let peers: PeerShell
    private let node: NodeShell
    private let eventLoop: any EventLoop
    private let clients: ClientListeners
    private let log: EventLog
    /// Writes the events, because the log may be on the hung disk.
    private let logQueue = DispatchQueue(label: "watchdog")
    private let clock = Clock()
    private var timer: WatchdogTimer?
    private let isArmed = Atomic(false)
    /// Whether there are suspects, whose next check must not be postponed.
    private let isChecking = Atomic(false)
    private var broker = BlockedBroker()
    /// By loop, the start of its long event, and for how long that was seen to be blocked.
    private var suspects: [Int: (eventStart: Int64, blockedMs: Int64)] = [:]
    private var lastCheckMs: Int64 = 0
    /// The directories that were logged as stalled.
    private var reported: [String] = []
    /// The voters whose failure was logged during this incident.
    private var failedVoters: Set<BrokerID> = []

    init(
        _ node: NodeShell, on eventLoop: any EventLoop, peers: PeerShell, clients: ClientListeners,
        log: EventLog
    ) throws {
        self.node = node
        self.eventLoop = eventLoop
        self.peers = peers
        self.clients = clients
        self.log = log
        peers.answered = { [unowned self] in responded(BrokerID(Int32($0)), $1) }
        timer = try WatchdogTimer { [self] in execute { [self] in check() } }
    }

    /// Postpones the next check, unless a loop is in a long event. May be called from any thread.
    func postpone() {
        guard let ms = node.view.watchdogMs else { return }
        let now = clock.monotonicNs
        let isSuspect = node.loops.contains { Self.isLong($0.progress.eventStart, now: now) }
        if !isArmed.exchange(true, ordering: .relaxed)
            || !isSuspect && !isChecking.load(ordering: .relaxed)
        {
            timer?.expire(afterMs: ms)
        }
    }

    func stop() { timer?.stop() }

    private static func isLong(_ eventStart: Int64, now: Int64) -> Bool {
        eventStart != 0 && now - eventStart >= intervalMs * 1_000_000
    }

    private func execute(_ work: @escaping @Sendable () -> Void) {
        node.whileLoopsRun { eventLoop.execute(work) }
    }

    private func responded(_ voter: BrokerID, _ outcome: PeerOutcome) {
        switch outcome.decoded(AssignReplicasToDirsResponse.self) {
        case .success(let response): broker.responded(voter, response, now: clock.now)
        case .failure(let error):
            broker.responded(voter, nil, now: clock.now)
            guard failedVoters.insert(voter).inserted else { return }
            let reason = "voter \(voter): \(error.description)"
            report(.controller(.requestFailed(api: "AssignReplicasToDirs", reason: reason)))
        }
    }

    private func check() {
        let view = node.view
        let now = clock.now
        guard let periodMs = view.watchdogMs else {
            suspects = [:]
            isChecking.store(false, ordering: .relaxed)
            isArmed.store(false, ordering: .relaxed)
            return recover(view)
        }
        let blockedMs = measure(periodMs: periodMs, now: now)
        isChecking.store(!suspects.isEmpty, ordering: .relaxed)
        timer?.expire(afterMs: suspects.isEmpty ? periodMs : Self.intervalMs)
        if suspects.isEmpty { failedVoters = [] }
        if blockedMs < view.stallMs { recover(view) }
        let wasStalled = !broker.directories.isEmpty
        let id = view.settings.nodeID
        let effects = broker.step(blockedMs: blockedMs, view, now: now) { [self] response in
            execute { [self] in broker.responded(id, response, now: clock.now) }
        }
        node.wake(effects.wakes, except: nil)
        for request in effects.requests { peers.submit(request) }
        if let job = effects.job { node.submit(job) }
        if broker.hasHandedOver { ClientSockets(listeners: clients.addresses).disconnect() }
        // If the first loop is running, it logs the stall.
        guard !wasStalled, suspects[0] != nil else { return }
        reported = broker.directories
        for path in reported { report(.stall(.diskStalled(path, ms: blockedMs))) }
    }

    /// Returns the longest time for which a loop has been blocked, in ms. A pause of the process
    /// adds at most one period, and time spent running or waiting for a CPU does not count.
    private func measure(periodMs: Int64, now: ClockReading) -> Int64 {
        let elapsedMs = now.monotonicMs - exchange(&lastCheckMs, with: now.monotonicMs)
        let known = exchange(&suspects, with: [:])
        var longest: Int64 = 0
        for (index, loop) in node.loops.enumerated() {
            let start = loop.progress.eventStart
            guard Self.isLong(start, now: now.monotonicNs) else { continue }
            let isAsleep = loop.progress.isAsleep
            if var suspect = known[index], suspect.eventStart == start {
                if isAsleep { suspect.blockedMs += min(elapsedMs, 4 * Self.intervalMs) }
                suspects[index] = suspect
                if isAsleep || !broker.directories.isEmpty {
                    longest = max(longest, suspect.blockedMs)
                }
            } else {
                suspects[index] = (start, min((now.monotonicNs - start) / 1_000_000, periodMs))
                // A loop that is merely idle clears the suspicion with this event.
                loop.submit { _, _ in }
            }
        }
        return longest
    }

    private func recover(_ view: BrokerView) {
        node.wake(broker.end(view), except: nil)
        for path in exchange(&reported, with: []) {
            report(.stall(.diskRecovered(path, isWritable: true)))
        }
    }

    private func report(_ event: NodeEvent) {
        logQueue.async { [log] in log.report(event) }
    }
}
