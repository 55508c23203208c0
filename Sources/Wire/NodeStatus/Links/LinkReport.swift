import KafkaText

/// A transaction that was open at the end of a partition's copy.
package struct OpenLinkTransaction: Equatable, Sendable {
    package var partition: Int32
    package var producerID: Int64
    package var firstOffset: Int64

    package init(partition: Int32, producerID: Int64, firstOffset: Int64) {
        self.partition = partition
        self.producerID = producerID
        self.firstOffset = firstOffset
    }

    var row: [Int64] { [Int64(partition), producerID, firstOffset] }

    init(row: [Int64]) {
        self.init(partition: Int32(clamping: row[0]), producerID: row[1], firstOffset: row[2])
    }
}

/// The outcome of a topic's last promotion or alignment: the value of `martlet.link.report`.
package struct LinkReport: Equatable, Sendable {
    /// A range of one partition's offsets.
    package struct Offsets: Equatable, Sendable {
        package var partition: Int32
        package var start: Int64
        /// Exclusive; -1 if it is unknown.
        package var end: Int64
        /// The broker that led the partition.
        package var broker: Int32

        package init(partition: Int32, start: Int64, end: Int64, broker: Int32) {
            self.partition = partition
            self.start = start
            self.end = end
            self.broker = broker
        }

        fileprivate var row: [Int64] { [Int64(partition), start, end, Int64(broker)] }

        fileprivate init(row: [Int64]) {
            self.init(
                partition: Int32(clamping: row[0]), start: row[1], end: row[2],
                broker: Int32(clamping: row[3]))
        }
    }

    /// The maximum length of each list, with which the report fits into a config value.
    package static let maxEntries = 250
    package static let maxExpired = 50

    /// For each partition, from the promotion point to the source's end at the last contact. The
    /// source's records from `start` on were not copied. The largest ranges are first.
    package private(set) var uncopied: [Offsets] = []
    /// The transactions that the promotion aborted.
    package private(set) var aborted: [OpenLinkTransaction] = []
    /// The offsets that an alignment moved to set-aside directories.
    package private(set) var setAside: [Offsets] = []
    /// For each partition, a range that spans the offsets which the source deleted before the first
    /// copy reached them. There are at most `maxExpired`, and the leaders' logs have all of them.
    package private(set) var expired: [Offsets] = []
    /// The number of entries beyond `maxEntries`. The leaders' logs have all of them.
    package private(set) var omitted = 0
    /// The sum of the source's known end offsets in the partitions that `uncopied` omits. It is
    /// `nil` if there are none, and in the reports of 0.2.0.
    package private(set) var omittedEnds: Int64?

    /// Creates the report of a promotion.
    package init(uncopied: [Offsets], aborted: [OpenLinkTransaction]) {
        let sorted = uncopied.sorted {
            ($1.end &- $1.start, $0.partition) < ($0.end &- $0.start, $1.partition)
        }
        self.uncopied = Array(sorted.prefix(Self.maxEntries))
        self.aborted = Array(aborted.prefix(Self.maxEntries))
        omitted = uncopied.count + aborted.count - self.uncopied.count - self.aborted.count
        let rest = sorted.dropFirst(Self.maxEntries)
        if !rest.isEmpty { omittedEnds = rest.reduce(0) { $0 &+ max($1.start, $1.end) } }
    }

    /// Creates the report of an alignment.
    package init(setAside: [Offsets]) {
        self.setAside = Array(setAside.prefix(Self.maxEntries))
        omitted = setAside.count - self.setAside.count
    }

    /// Returns the report with `expired` extended by some ranges.
    package func adding(expired ranges: [Offsets]) -> LinkReport {
        var report = self
        for range in ranges {
            if let index = report.expired.firstIndex(where: { $0.partition == range.partition }) {
                report.expired[index].start = min(report.expired[index].start, range.start)
                report.expired[index].end = max(report.expired[index].end, range.end)
            } else if report.expired.count < Self.maxExpired {
                report.expired.append(range)
            }
        }
        return report
    }

    /// The report as a JSON object. Each entry is an array of its properties in order.
    package var value: JSONValue {
        .members([
            "uncopied": .rows(uncopied.map(\.row)), "aborted": .rows(aborted.map(\.row)),
            "setAside": .rows(setAside.map(\.row)), "omitted": .integer(omitted),
            "omittedEnds": omittedEnds.map { .integer($0) }, "expired": .rows(expired.map(\.row)),
        ])
    }

    /// Parses the object of `value`.
    package init(_ fields: JSONFields) {
        uncopied = fields.rows("uncopied", width: 4).map(Offsets.init(row:))
        aborted = fields.rows("aborted", width: 3).map(OpenLinkTransaction.init(row:))
        setAside = fields.rows("setAside", width: 4).map(Offsets.init(row:))
        expired = fields.rows("expired", width: 4).map(Offsets.init(row:))
        omitted = fields.number("omitted") ?? 0
        omittedEnds = fields.number("omittedEnds")
    }
}
