import BrokerMetrics
import KafkaProtocol
import KafkaWire
import LogStorage

/// Measures how long the syncs of one log directory take (ADR 72). It runs on the first event
/// loop. All times are monotonic ms.
final class DiskDelays {
    /// The time without a sync after which a disk that must be measured is probed.
    private static let idleMs: Int64 = 1000
    /// The syncs of a probe: one of the file, and one of its directory.
    private static let probeSyncs: Int64 = 2

    private let directory: String
    private var trend = DelayTrend()
    private var runningMs: Int64 = 0
    private var probeStart: Int64?
    private var slowSince: Int64?
    /// Whether the median has reached the limit for `DelayTrend.persistenceMs`.
    private(set) var isPersistentlySlow = false

    init(_ directory: String) { self.directory = directory }

    /// Whether the median reaches the limit.
    var isSlow: Bool { slowSince != nil }
    var medianMs: Int64 { trend.medianMs }

    /// Returns the longest duration that recent evidence supports; `nil` without such evidence.
    func pessimisticMs(now: Int64) -> Int64? {
        guard trend.hasSample(now: now) else { return nil }
        let probeMs = (now - (probeStart ?? now)) / Self.probeSyncs
        return max(trend.medianMs, trend.latestMs, runningMs, probeMs)
    }

    /// Applies the age of the oldest running sync, and the syncs that have ended.
    func observe(
        ageMs: Int64, ended: DelayTotals?, _ limit: SlownessLimit, on loop: BrokerLoop, now: Int64
    ) {
        runningMs = ageMs
        if let ended { trend.add(ended.meanMs, now: now) }
        slowSince = trend.medianMs >= limit.ms ? slowSince ?? now : nil
        let isPersistent = now - (slowSince ?? now) >= DelayTrend.persistenceMs
        guard exchange(&isPersistentlySlow, with: isPersistent) != isPersistent, isPersistent
        else { return }
        loop.emit(.report(.stall(.diskStaysSlow(directory, ms: trend.medianMs))))
    }

    /// Times the write of a checkpoint if nothing else syncs the disk.
    ///
    /// - Parameter isStarved: whether the process is short of CPU. A probe then mostly measures
    ///   that, and adds to it.
    func probeIfIdle(isStarved: Bool, on loop: BrokerLoop, now: Int64) {
        // Past slowness must be disproved before it counts as persistent.
        let idleMs = isStarved ? ReportCredit.periodMs : isSlow ? Self.idleMs / 4 : Self.idleMs
        guard probeStart == nil, runningMs == 0, !trend.hasSample(within: idleMs, now: now) else {
            return
        }
        probeStart = now
        loop.inBackground { [directory, directories = loop.view.directories] _ -> Bool in
            guard
                directories.statuses().contains(where: { $0.path == directory && $0.error == .none }
                )
            else { return false }
            // The periodic checkpoint meets the same error, and reports it.
            do throws(FileError) { try directories.checkpoint(.recoveryPoint, of: directory) } catch
            {
                return false
            }
            return true
        } then: { [self] isWritten, end in
            probeStart = nil
            // A disk that cannot be written provides no evidence.
            guard isWritten else {
                trend = DelayTrend()
                return
            }
            trend.add((end.monotonicMs - now) / Self.probeSyncs, now: end.monotonicMs)
        }
    }
}
