import ClusterController
import KafkaReplication
import KafkaWire

/// Checks the node's syncs and requests its withdrawals (ADR 58, 72). It has a timer only while
/// syncs are running or a fault lasts.
///
/// It runs on the first event loop, because the controller thread and the maintenance thread may be
/// blocked on a hung disk. If that loop is blocked too, `BlockedBroker` takes over.
final class WithdrawalDriver: Resumable {
    /// The time between two checks, in ms.
    static let intervalMs: Int64 = 500
    /// The least time for which an unreachable replica stays withdrawn, in ms.
    static let unreachableHoldMs: Int64 = 15_000

    private let requests = WithdrawalRequests()
    private let slowReplicas = SlowReplicas()
    private var detectors: [String: StallDetector] = [:]
    /// When the next check is due (monotonic ms); `nil` if none is scheduled.
    private var dueMs: Int64?
    private var hasSkippedCheck = false
    /// When each unreachable replica was first seen (monotonic ms).
    private var unreachableSince: [ReplicaKey: Int64] = [:]

    /// Schedules a check unless one is scheduled.
    func start(on loop: BrokerLoop, now: ClockReading) {
        guard dueMs == nil else { return }
        dueMs = now.monotonicMs + Self.intervalMs
        loop.delayed.resume(self, at: now.deadline(afterMs: Self.intervalMs))
    }

    func resume(on loop: BrokerLoop, now: ClockReading) {
        let lateMs = now.monotonicMs - (dueMs ?? now.monotonicMs)
        slowReplicas.recordCheck(lateByMs: lateMs, now: now.monotonicMs)
        dueMs = nil
        // After a pause of the process, the other threads need time to finish their syncs.
        hasSkippedCheck = lateMs >= SyncMonitor.slowMs && !hasSkippedCheck
        guard !hasSkippedCheck else { return start(on: loop, now: now) }
        let isBusy = checkSyncs(on: loop, now: now)
        checkUnreachable(on: loop, now: now.monotonicMs)
        let shortageMs = checkDescriptors(on: loop, now: now.monotonicMs)
        let reasons = loop.view.withdrawals.reasons
        var impaired = Set(detectors.filter { $0.value.isImpaired(now: now.monotonicMs) }.keys)
        impaired.formUnion(reasons.directories.keys)
        if isCutOff(loop.view, now: now.monotonicMs)
            || shortageMs ?? 0 >= DescriptorShortage.limitMs / 2
        {
            impaired.formUnion(loop.view.directoryIDs.keys)
        }
        requests.send(reasons, impaired: impaired, on: loop, now: now)
        if isBusy || shortageMs != nil || !reasons.isEmpty || !impaired.isEmpty {
            start(on: loop, now: now)
        }
    }

    /// Returns for how long the process has lacked file descriptors, if it does.
    private func checkDescriptors(on loop: BrokerLoop, now: Int64) -> Int64? {
        let withdrawals = loop.view.withdrawals
        let shortageMs = withdrawals.descriptors.durationMs(now: now)
        let isOn = shortageMs ?? 0 >= DescriptorShortage.limitMs
        for path in loop.view.directoryIDs.keys.sorted() {
            loop.emit(.wake(withdrawals.set(.noDescriptors, isOn: isOn, in: path)))
        }
        return shortageMs
    }

    /// Returns whether no broker reaches this one. It must then replace no other leader, whose
    /// unreplicated records would be lost without any gain.
    private func isCutOff(_ view: BrokerView, now: Int64) -> Bool {
        guard let last = view.withdrawals.contacts.lastSilence else { return false }
        return !unreachableSince.isEmpty || now - last < 2 * FollowerSilence.stepMs
    }

    /// Returns whether another check is needed.
    private func checkSyncs(on loop: BrokerLoop, now: ClockReading) -> Bool {
        let syncs = loop.view.syncs
        let ended = syncs.takeDurations()
        let ages = syncs.agesMs(now: now.monotonicNs)
        for path in Set(detectors.keys).union(ages.keys).union((ended ?? [:]).keys).sorted() {
            let detector = detectors[path] ?? StallDetector(path, stallMs: loop.view.stallMs)
            detectors[path] = detector
            detector.observe(
                ageMs: ages[path] ?? 0, endedMs: ended?[path]?.longestMs ?? 0, on: loop, now: now)
        }
        let slow = Set(detectors.filter { $0.value.isSlow(now: now.monotonicMs) }.keys)
        syncs.slowDirectories = slow
        let isComparing = slowReplicas.check(
            ended: ended ?? [:], agesMs: ages, on: loop, at: now)
        return ended != nil || !slow.isEmpty || isComparing
    }

    /// Ends the reason of each unreachable replica that another replica has reached since.
    private func checkUnreachable(on loop: BrokerLoop, now: Int64) {
        let view = loop.view
        let known = exchange(&unreachableSince, with: [:])
        for (key, reasons) in view.withdrawals.reasons.replicas where reasons.contains(.unreachable)
        {
            let since = known[key] ?? now
            let peers = view.expectedFollowers(of: key)
            let isHeld =
                now - since < Self.unreachableHoldMs
                && view.partition(key)?.isWithdrawn(view.settings.nodeID.rawValue) == true
            let lastContact = view.withdrawals.contacts.latest(of: peers)
            if isHeld || !peers.isEmpty && lastContact < since - FollowerSilence.limitMs / 2 {
                unreachableSince[key] = since
            } else {
                loop.emit(.wake(view.withdrawals.set(.unreachable, isOn: false, for: key)))
            }
        }
    }
}
