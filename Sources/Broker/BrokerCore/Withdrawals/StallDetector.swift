import BrokerMetrics
import ClusterController
import KafkaProtocol
import KafkaWire
import LogStorage

/// Decides whether one log directory is slow, impaired or stalled (ADR 58). It runs on the first
/// event loop, and neither touches the disk nor takes a partition's lock. Times are monotonic ms.
///
/// A directory is *slow* after a sync of `SyncMonitor.slowMs`, *impaired* after one of half of
/// `martlet.disk.stall.ms`, and *stalled* once a running sync has reached all of it.
final class StallDetector {
    /// How long a directory counts as slow after its last slow sync.
    private static let slowHoldMs: Int64 = 10_000
    /// A stall that follows a recovery within this time doubles the next hold.
    private static let relapseMs: Int64 = 600_000

    private let directory: String
    private let stallMs: Int64
    private var slowUntil = Int64.min
    private var lastImpaired: Int64?
    private var isStalled = false
    /// How long no sync must have been impaired before a stall can end.
    private var holdMs: Int64 = 0
    private var lastRecovery: Int64?
    private var isProbing = false

    init(_ directory: String, stallMs: Int64) {
        self.directory = directory
        self.stallMs = stallMs
    }

    /// Returns whether replica fetchers should stop waiting for the directory's syncs.
    func isSlow(now: Int64) -> Bool { now < slowUntil || isImpaired(now: now) }

    /// Returns whether other brokers should not hand their partitions over to this directory.
    func isImpaired(now: Int64) -> Bool { isStalled || wasImpaired(within: stallMs, now: now) }

    private func wasImpaired(within ms: Int64, now: Int64) -> Bool {
        lastImpaired.map { now - $0 < ms } == true
    }

    /// Applies the age of the oldest running sync, and the duration of a slow one that has ended.
    func observe(ageMs: Int64, endedMs: Int64, on loop: BrokerLoop, now reading: ClockReading) {
        let now = reading.monotonicMs
        let longest = max(ageMs, endedMs)
        if longest >= SyncMonitor.slowMs {
            if now >= slowUntil, !isStalled {
                loop.emit(.report(.stall(.diskSlow(directory, ms: longest))))
            }
            slowUntil = now + Self.slowHoldMs
        }
        if ageMs > stallMs / 2 { lastImpaired = now }
        if ageMs >= stallMs, !isStalled, !PlantedBug.ignoredStall.isPlanted {
            let isRelapse = lastRecovery.map { now - $0 < Self.relapseMs } == true
            holdMs = isRelapse ? min(2 * holdMs, 2 * stallMs) : (stallMs + 1) / 2
            setStalled(true, .diskStalled(directory, ms: ageMs), on: loop)
        } else if isStalled, !isProbing, ageMs <= stallMs / 4,
            !wasImpaired(within: holdMs, now: now)
        {
            probe(on: loop, now: reading)
        }
    }

    private func setStalled(_ isOn: Bool, _ event: StallEvent, on loop: BrokerLoop) {
        isStalled = isOn
        loop.emit(.wake(loop.view.withdrawals.set(.diskStalled, isOn: isOn, in: directory)))
        loop.emit(.report(.stall(event)))
    }

    /// Ends the stall if a checkpoint can be written quickly. Withdrawn replicas cause no syncs, so
    /// the absence of slow ones proves nothing.
    private func probe(on loop: BrokerLoop, now: ClockReading) {
        isProbing = true
        let (token, wakes) = loop.view.syncs.begin(in: directory, now: now.monotonicNs)
        loop.emit(.wake(wakes))
        loop.inBackground { [directory, directories = loop.view.directories] effects -> Bool in
            guard
                directories.statuses().contains(where: { $0.path == directory && $0.error == .none }
                )
            else { return false }
            do throws(FileError) { try directories.checkpoint(.recoveryPoint, of: directory) } catch
            {
                effects.failures.append((directory, error))
                return false
            }
            return true
        } then: { [self, unowned loop] isWritable, now in
            isProbing = false
            loop.view.syncs.end(token, now: now.monotonicNs)
            guard !wasImpaired(within: holdMs, now: now.monotonicMs) else { return }
            slowUntil = .min
            lastImpaired = nil
            lastRecovery = now.monotonicMs
            setStalled(false, .diskRecovered(directory, isWritable: isWritable), on: loop)
        }
    }
}
