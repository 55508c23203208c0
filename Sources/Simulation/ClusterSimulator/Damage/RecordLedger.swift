/// The records that were sent to one partition of a `--damage` world, and the rules by which they
/// may be deleted.
///
/// Records are identified by their numbers, because a leader that has lost the end of its log
/// assigns the same offsets again.
final class RecordLedger {
    /// A record that was sent once.
    struct Entry {
        let key: UInt16
        let timestamp: Int64
        /// The total size of the batches that were sent up to and including this record's.
        let sentBytes: Int
        /// The offset in the acknowledgement; `nil` without one.
        var offset: Int64?
        /// Identifies a series of acknowledgements with consecutive offsets and no failure between
        /// them. A log with one of its records must have had all the earlier ones.
        var series = 0
    }

    let topic: DamagePlan.Topic
    private unowned let world: SimulatedWorld
    /// The records, by number.
    private(set) var entries: [Entry] = []
    /// The offset after the record that was acknowledged last.
    private(set) var end: Int64 = 0
    private var series = 0
    /// The number of records that were sent before an offset was first acknowledged twice.
    private var unambiguous = Int.max
    private var sentBytes = 0
    /// The size and the keys of the failed batches, which may be appended after later ones.
    private var failedBytes = 0
    private var failedKeys: Set<UInt16> = []

    init(_ world: SimulatedWorld, _ topic: DamagePlan.Topic) {
        self.world = world
        self.topic = topic
    }

    /// Records a batch that is about to be sent. Returns the numbers of its records.
    func send(keys: [UInt16], bytes: Int) -> Range<Int> {
        sentBytes += bytes
        entries += keys.map { Entry(key: $0, timestamp: world.wallMs, sentBytes: sentBytes) }
        return entries.count - keys.count..<entries.count
    }

    /// Records the acknowledgement of a batch.
    func acknowledge(_ numbers: Range<Int>, at base: Int64) {
        if base != end { series += 1 }
        if base < end { unambiguous = min(unambiguous, numbers.lowerBound) }
        end = base
        for number in numbers {
            entries[number].offset = end
            entries[number].series = series
            end += 1
        }
    }

    /// Records that a batch has an unknown outcome.
    func fail(_ numbers: Range<Int>, bytes: Int) {
        series += 1
        failedBytes += bytes
        failedKeys.formUnion(entries[numbers].map(\.key))
    }

    /// Returns whether retention, by the true time, or a client may have deleted a record.
    func mayBeDeleted(_ entry: Entry) -> Bool {
        switch topic {
        case .log: (entry.offset ?? .max) < world.history.deletionLimit(of: topic.key)
        case .expiring: world.wallMs - entry.timestamp >= DamagePlan.retentionMs
        case .bounded: sentBytes - entry.sentBytes + failedBytes >= DamagePlan.retentionBytes
        case .keyed: false
        }
    }

    /// Returns the offset of a record that a log must not have deleted, but has if it starts at
    /// `start`.
    func retainedOffset(below start: Int64) -> Int64? {
        guard start > 0 else { return nil }
        return entries.prefix(unambiguous).first {
            ($0.offset ?? .max) < start && !mayBeDeleted($0)
        }?
        .offset
    }

    /// Returns an offset in `gap` whose absence compaction does not explain, given the number of
    /// the record after the gap.
    func skippedOffset(in gap: Range<Int64>, before next: Int) -> Int64? {
        guard topic == .keyed, !gap.isEmpty else { return gap.first }
        guard entries[next].offset != nil else { return nil }
        for (number, entry) in entries[..<next].enumerated() {
            guard let offset = entry.offset, gap.contains(offset),
                entry.series == entries[next].series, !failedKeys.contains(entry.key),
                !entries[(number + 1)...].contains(where: { $0.key == entry.key })
            else { continue }
            return offset
        }
        return nil
    }
}
