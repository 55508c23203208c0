import BrokerMetrics
import KafkaWire
import LogStorage

/// Compaction metrics as of the last round (`LogCleanerManager`), for one cleaner or for all
/// combined.
public struct CleanerReport: Sendable {
    public init() {}

    /// When the log cleaner last started a run, in milliseconds since 1970; `nil` before the first.
    fileprivate var lastRound: Int64?
    /// The highest dirty ratio of any log, 0 to 1.
    fileprivate var maxDirtyPercent = 0.0
    /// The number of logs that are no longer compacted because they contain unreadable data, by log
    /// directory.
    fileprivate var uncleanable: [String: Int] = [:]
    /// The number of log compactions completed since the node started.
    var cleaned = 0

    /// Records the start of a log cleaner run and resets the highest dirty ratio.
    mutating func begin(now: Int64, uncleanable: [String: Int]) {
        lastRound = now
        maxDirtyPercent = 0
        self.uncleanable = uncleanable
    }

    /// Updates the highest dirty ratio from the compaction candidates.
    mutating func note(_ candidates: [CleaningSchedule.Candidate]) {
        maxDirtyPercent = candidates.reduce(maxDirtyPercent) { max($0, $1.range.dirtyRatio) }
    }

    /// Returns this report combined with those of other cleaners.
    public func joined(with others: some Collection<CleanerReport>) -> CleanerReport {
        others.reduce(into: self) { all, one in
            all.lastRound = [all.lastRound, one.lastRound].compactMap(\.self).max()
            all.maxDirtyPercent = max(all.maxDirtyPercent, one.maxDirtyPercent)
            all.uncleanable.merge(one.uncleanable, uniquingKeysWith: +)
            all.cleaned += one.cleaned
        }
    }

    /// Returns this report combined with those of cleaners that are being replaced. It keeps the
    /// compaction count and the last run time, and resets the dirty ratio and uncleanable counts.
    public func past(_ cleaners: some Collection<CleanerReport>) -> CleanerReport {
        var past = joined(with: cleaners)
        past.maxDirtyPercent = 0
        past.uncleanable = [:]
        return past
    }
}

extension NodeMetrics {
    func cleanerFamilies() -> [MetricFamily] {
        func name(_ name: String) -> MetricName { MetricName("log", "LogCleanerManager", name) }
        var directories = LabelTable()
        var counts: [Int] = []
        for status in view.directories.statuses() {
            directories.add([(label("logDirectory", "logdirectory"), status.path)])
            counts.append(cleaner?.uncleanable[status.path] ?? 0)
        }
        let sinceLast = cleaner?.lastRound.map { max(0, now.wallMs - $0) } ?? -1
        return [
            MetricFamily(
                name("max-dirty-percent"), .gauge,
                "Highest percentage of uncompacted bytes in any compacted log.",
                100 * (cleaner?.maxDirtyPercent ?? 0)),
            MetricFamily(
                name("time-since-last-run-ms"), .gauge,
                "Milliseconds since the log cleaner last started a run; -1 before the first run.",
                Int(sinceLast)),
            MetricFamily(
                name("uncleanable-partitions-count"), .gauge,
                "Partitions that the log cleaner has marked uncleanable; the node's log gives "
                    + "the reason.", directories,
                counts),
            MetricFamily(
                MetricName("martlet_log_cleaner_logs_total"), .counter,
                "Total number of log compactions completed.",
                cleaner?.cleaned ?? 0),
        ]
    }
}
