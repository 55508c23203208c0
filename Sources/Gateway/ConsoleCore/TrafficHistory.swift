import KafkaText

/// The throughput and lag of the last hour, for the console's charts.
///
/// Only topics with traffic and groups with lag or progress take memory. Beyond `maxValues`,
/// neighbouring intervals are merged, so a busy cluster gets a coarser history, not a shorter one.
package struct TrafficHistory: Sendable {
    /// The time that is kept, in milliseconds.
    package static let span: Int64 = 3_600_000
    /// The maximum number of topic and group entries in all intervals, about 10 MB.
    package static let maxValues = 100_000

    /// A group's consumption of one topic.
    package struct Subscription: Hashable, Sendable {
        let group: UTF8Key
        let topic: String

        /// Creates the key for a group ID and a topic name.
        package init(group: String, topic: String) {
            self.group = UTF8Key(group)
            self.topic = topic
        }
    }

    /// What happened between two samples.
    package struct Interval: Sendable {
        /// The times of the samples, in milliseconds since 1970.
        let start: Int64
        var end: Int64
        /// The records and bytes appended, by topic.
        package var written: [String: (records: Int64, bytes: Int64)] = [:]
        /// The records by which committed offsets advanced, and the lag at the end.
        package var read: [Subscription: (records: Int64, lag: Int64)] = [:]
        /// Whether all of the writes, of the log sizes, and of the groups' offsets are known.
        package var knows = (records: true, bytes: true, groups: true)

        /// Creates an interval in which nothing happened.
        package init(from start: Int64, to end: Int64) {
            self.start = start
            self.end = max(end, start + 1)
        }

        var count: Int { 1 + written.count + read.count }

        mutating func append(_ next: Interval) {
            end = next.end
            written.merge(next.written) { ($0.records + $1.records, $0.bytes + $1.bytes) }
            read = read.compactMapValues { $0.records == 0 ? nil : (records: $0.records, lag: 0) }
            read.merge(next.read) { ($0.records + $1.records, $1.lag) }
            knows = (
                knows.records && next.knows.records, knows.bytes && next.knows.bytes,
                knows.groups && next.knows.groups
            )
        }
    }

    /// One point of the charts. Rates are per second; nil stands for unknown.
    package struct Point: Sendable, Equatable {
        /// The end of the interval, in milliseconds since 1970.
        package let time: Int64
        /// The rate of appended records.
        package let records: Double?
        /// The rate at which the leaders' logs grew.
        package let bytes: Double?
        /// The rate at which the groups' committed offsets advanced.
        package let consumed: Double?
        /// The records that the groups have not read.
        package let lag: Int64?
    }

    private var intervals: [Interval] = []

    /// Creates an empty history.
    package init() {}

    /// The number of entries that are kept.
    package var count: Int { intervals.reduce(0) { $0 + $1.count } }

    /// Adds the newest interval, and drops or merges older ones.
    package mutating func append(_ interval: Interval) {
        intervals.removeAll { $0.end <= interval.end - Self.span || $0.end >= interval.end }
        intervals.append(interval)
        while count > Self.maxValues {
            // An interval that absorbed all later ones would never expire, and would keep every
            // topic and group that has existed.
            guard intervals.count > 2 else { return intervals.removeFirst(intervals.count - 1) }
            let shortest = intervals.indices.dropLast().min {
                intervals[$0 + 1].end - intervals[$0].start
                    < intervals[$1 + 1].end - intervals[$1].start
            }
            guard let shortest else { return }
            let next = intervals.remove(at: shortest + 1)
            intervals[shortest].append(next)
        }
    }

    /// Returns the sums over the selected topics and groups, oldest first.
    package func points(topics: (String) -> Bool, groups: (String) -> Bool) -> [Point] {
        intervals.map { interval in
            var sums = (records: Int64(0), bytes: Int64(0), consumed: Int64(0), lag: Int64(0))
            for (topic, written) in interval.written where topics(topic) {
                sums.records += written.records
                sums.bytes += written.bytes
            }
            for (key, read) in interval.read where topics(key.topic) && groups(key.group.string) {
                sums.consumed += read.records
                sums.lag += read.lag
            }
            let seconds = Double(interval.end - interval.start) / 1000
            let knows = interval.knows
            return Point(
                time: interval.end, records: knows.records ? Double(sums.records) / seconds : nil,
                bytes: knows.records && knows.bytes ? Double(sums.bytes) / seconds : nil,
                consumed: knows.groups ? Double(sums.consumed) / seconds : nil,
                lag: knows.groups && knows.records ? sums.lag : nil)
        }
    }
}
