import BrokerMetrics
import KafkaConfig
import KafkaReplication
import KafkaWire
import PartitionCells

/// The running syncs that requests may be waiting for, and the state of their log directories.
///
/// Any thread may use it. Its lock is never held during I/O. Instants are monotonic, in ns.
package final class SyncMonitor: @unchecked Sendable {
    // Sendable: the variables are accessed only with `lock` held.

    /// Identifies a running sync.
    package struct Token: Equatable, Sendable {
        fileprivate let began: Int64
        fileprivate let directory: String
    }

    /// The duration from which a sync is reported as slow, in ms.
    static let slowMs: Int64 = 2000
    /// The number of recent syncs from which quantiles are computed.
    private static let sampleCount = 1024

    private let lock: any PartitionLock
    private var running: [Token] = []
    /// By directory, the syncs that have ended since `takeDurations`.
    private var ended: [String: DelayTotals] = [:]
    /// Whether `WithdrawalDriver` will call `takeDurations` without being woken.
    private var isWatched = false
    private var countAtLastCheck = 0
    private var slow: Set<String> = []
    private var persistent: Set<String> = []
    private var lagging: Set<String> = []
    private var recentMs: [Double] = []
    private var total = (count: 0, ms: 0.0)

    init(lock: any PartitionLock) { self.lock = lock }

    /// Records the start of a sync. The caller must wake `wakes` before it blocks.
    package func begin(in directory: String, now: Int64) -> (token: Token, wakes: [WaitTicket]) {
        let token = Token(began: now, directory: directory)
        return lock.locked {
            running.append(token)
            return (token, exchange(&isWatched, with: true) ? [] : [WaitTicket.withdrawals])
        }
    }

    /// Returns the tickets to wake so that `WithdrawalDriver` runs a check.
    func requestCheck() -> [WaitTicket] {
        lock.locked { exchange(&isWatched, with: true) ? [] : [WaitTicket.withdrawals] }
    }

    /// Records the end of a sync, whether or not it has succeeded.
    package func end(_ token: Token, now: Int64) {
        let ms = Double(now - token.began) / 1e6
        lock.locked {
            if let index = running.firstIndex(of: token) { running.remove(at: index) }
            if recentMs.count < Self.sampleCount { recentMs.append(ms) }
            recentMs[total.count % Self.sampleCount] = ms
            total = (total.count + 1, total.ms + ms)
            ended[token.directory, default: DelayTotals()].add(Int64(ms))
        }
    }

    /// Ends a measurement that has not included a sync.
    package func cancel(_ token: Token) {
        lock.locked { if let index = running.firstIndex(of: token) { running.remove(at: index) } }
    }

    /// Returns the age of the directory's oldest running sync, or 0.
    package func ageMs(in directory: String, now: Int64) -> Int64 {
        agesMs(now: now)[directory] ?? 0
    }

    /// Returns the age of the oldest running sync of each directory that has one.
    func agesMs(now: Int64) -> [String: Int64] {
        let ages = lock.locked {
            running.map { ($0.directory, max(0, now - $0.began) / 1_000_000) }
        }
        return Dictionary(ages, uniquingKeysWith: max)
    }

    /// Returns the syncs that have ended since the last call, by directory. Returns `nil` if no
    /// sync has run at all; the next one then wakes the driver.
    func takeDurations() -> [String: DelayTotals]? {
        lock.locked {
            isWatched = !running.isEmpty || total.count != countAtLastCheck
            countAtLastCheck = total.count
            return isWatched ? exchange(&ended, with: [:]) : nil
        }
    }

    /// The directories that `StallDetector` considers slow or stalled.
    var slowDirectories: Set<String> {
        get { lock.locked { slow } }
        set { lock.locked { slow = newValue } }
    }

    /// The directories whose syncs stay above `martlet.replica.slow.ms`.
    var persistentlySlow: Set<String> {
        get { lock.locked { persistent } }
        set { lock.locked { persistent = newValue } }
    }

    /// The directories with replicas that withdraw because their peers' disks are far faster.
    var laggingDirectories: Set<String> {
        get { lock.locked { lagging } }
        set { lock.locked { lagging = newValue } }
    }

    /// `slowDirectories` and `laggingDirectories`, for which replica fetchers do not wait.
    var delaying: (slow: Set<String>, lagging: Set<String>) { lock.locked { (slow, lagging) } }

    /// The durations of the syncs that have ended, in ms.
    var summary: MetricFamily.Summary {
        let (samples, total) = lock.locked { (recentMs, self.total) }
        let sorted = samples.sorted()
        let quantiles = MetricFamily.Summary.quantiles.map { quantile -> Double in
            sorted.isEmpty ? 0 : sorted[Int(quantile * Double(sorted.count))]
        }
        return MetricFamily.Summary(recent: quantiles, count: total.count, sum: total.ms)
    }
}

extension BrokerView {
    /// `martlet.disk.stall.ms`; `.max` if it is disabled.
    package var stallMs: Int64 {
        let value = controller.brokerConfigs.number(.martletDiskStallMs)
        return value > 0 ? value : .max
    }

    /// Returns the stalled log directories at `now` (monotonic ns). It depends on no other thread.
    package func stalledDirectories(now: Int64) -> Set<String> {
        let known = withdrawals.reasons.directories.filter { $0.value.contains(.diskStalled) }
        return Set(known.keys).union(syncs.agesMs(now: now).filter { $0.value >= stallMs }.keys)
    }
}
