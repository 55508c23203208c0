import KafkaRecords

/// Compares a range of offsets in the source's log with the copy's, without I/O.
///
/// The caller fetches for each side that `needsFetch`, and calls `advance`, until `isFinished`.
/// A pass merges both logs by offset. If compaction has removed records from only one of them, the
/// pass continues with the records beyond the range, and `UnmatchedKeys` may require more passes.
/// Only the first pass reports records; every pass may report final values.
struct RangeComparison {
    /// The meaning of a record that only one log has.
    enum Absence {
        /// It is a difference.
        case differs
        /// The range is beyond the end of the copy, so only the source is read.
        case uncopied
        /// Compaction may explain it, and the range is a sample that cannot decide that.
        case ignored
        /// It is a difference if it is the final record of its key.
        case finalValue(tracesTombstones: Bool)
    }

    /// The properties of the topic and the range.
    struct Rules {
        var absence = Absence.differs
        /// The age from which the copy's retention may have deleted a record, in ms.
        var expiryMs: Int64?
        /// Whether the topic is `_schemas`, whose differing records are named one by one.
        var holdsSchemas = false
    }

    private enum Phase {
        case merging
        /// The number of times that the range may still grow with the logs.
        case beyond(extensions: Int)
        case finished
    }

    /// The maximum number of differences that are listed.
    static let maxDifferences = 100
    private static let maxExtensions = 3
    private static let maxLabels = 100_000

    let range: Range<Int64>
    private(set) var differences: [RecordDifference] = []
    /// The number of differences beyond `maxDifferences`.
    private(set) var unlisted = 0
    /// The number of records that both logs have, without markers.
    private(set) var compared = 0
    private let rules: Rules
    private var source: LogCursor
    private var copy: LogCursor
    private var phase = Phase.merging
    private var isFirstPass = true
    /// Whether no equal record has followed the last difference, which may therefore grow.
    private var isRunOpen = false
    private var keys = UnmatchedKeys()
    private var labels: [Int64: String] = [:]

    init(_ range: Range<Int64>, source: LogBounds, copy: LogBounds, _ rules: Rules) {
        self.range = range
        self.rules = rules
        self.source = LogCursor(source, range)
        self.copy = LogCursor(copy, range)
        guard case .uncopied = rules.absence else { return }
        self.copy.seek(from: range.upperBound, to: range.upperBound)
    }

    var isFinished: Bool { if case .finished = phase { true } else { false } }
    /// The number of offsets that the first pass has left behind.
    var progress: Int64 {
        guard isFirstPass, case .merging = phase else { return Int64(range.count) }
        return min(source.position, range.upperBound) - range.lowerBound
    }

    /// The cursor of one side.
    subscript(side: LinkSide) -> LogCursor {
        get { side == .source ? source : copy }
        _modify { if side == .source { yield &source } else { yield &copy } }
    }

    /// Limits the keys that one pass tracks.
    mutating func limitKeys(to count: Int) { keys.maxKeys = count }

    /// Passes a fetch response to a side's cursor. A damaged batch ends the comparison.
    mutating func receive(
        _ data: [UInt8], aborted: [LogCursor.Aborted], stable: Int64, from side: LinkSide
    ) {
        guard !isFinished else { return }
        do { try self[side].receive(data, aborted: aborted, stable: stable) } catch {
            fail(side, error)
        }
    }

    /// Compares the fetched records, until a side needs a fetch or the comparison is finished.
    ///
    /// - Parameter nowMs: the time since 1970, which retention refers to.
    mutating func advance(nowMs: Int64) {
        while !isFinished, !source.needsFetch, !copy.needsFetch {
            if case .merging = phase, keys.isEmpty, let count = source.skipBatch(sharedWith: &copy)
            {
                if isFirstPass { compared += count }
                isRunOpen = false
            } else if decode(.source) || decode(.copy) {
                continue
            } else if case .beyond(let extensions) = phase {
                replaceKeys(extensions: extensions)
            } else {
                merge(nowMs)
            }
        }
    }

    /// Releases the fetched records, which a finished comparison would otherwise keep.
    private mutating func finish() {
        phase = .finished
        keys = UnmatchedKeys()
        labels = [:]
        for side in LinkSide.allCases {
            self[side].seek(from: range.upperBound, to: range.upperBound)
        }
    }

    private mutating func decode(_ side: LinkSide) -> Bool {
        do throws(BatchError) { return try self[side].decode() } catch {
            fail(side, error)
            return true
        }
    }

    private mutating func fail(_ side: LinkSide, _ error: BatchError) {
        let first = min(self[side].position, range.upperBound - 1)
        differences.append(.init(kind: .damaged(side, "\(error)"), offsets: first..<first + 1))
        finish()
    }

    // MARK: The range

    private mutating func merge(_ nowMs: Int64) {
        let original = source.next
        let copied = copy.next
        if let original, let copied, original.offset == copied.offset {
            source.drop()
            copy.drop()
            compare(original, copied)
        } else if let original, original.offset < copied?.offset ?? .max {
            source.drop()
            take(original, onlyAt: .source, nowMs)
        } else if let copied {
            copy.drop()
            if copied.offset >= source.bounds.start { take(copied, onlyAt: .copy, nowMs) }
        } else {
            readBeyond(extensions: Self.maxExtensions)
        }
    }

    private mutating func compare(_ original: LogCursor.Entry, _ copied: LogCursor.Entry) {
        let isCommitted = original.outcome == .committed || copied.outcome == .committed
        if !keys.isEmpty, isCommitted, !original.header.isControl { track(original, onlyAt: nil) }
        guard isFirstPass else { return }
        if !original.header.isControl { compared += 1 }
        let fields = original.differingFields(from: copied)
        if !fields.isEmpty {
            report(.changed(fields), original)
        } else if isCommitted, original.outcome == .aborted || copied.outcome == .aborted {
            report(.committedOnly(copied.outcome == .aborted ? .source : .copy), original)
        } else {
            isRunOpen = false
        }
    }

    private mutating func take(_ entry: LogCursor.Entry, onlyAt side: LinkSide, _ nowMs: Int64) {
        if rules.holdsSchemas, entry.record.isRegistryNoop { return }
        if case .uncopied = rules.absence {
            guard entry.isVisible else { return }
            guard !rules.holdsSchemas else { return report(.uncopied, entry) }
            differences = [RecordDifference(kind: .uncopied, offsets: range)]
            return finish()
        }
        let isDeleted = side == .source && entry.offset < copy.bounds.start
        let hasExpired = rules.expiryMs.map { entry.record.timestamp <= nowMs - $0 } ?? false
        if isDeleted, !entry.isVisible || hasExpired || rules.expiryMs ?? 1 <= 0 { return }
        switch rules.absence {
        case .differs where isDeleted, .ignored where isDeleted:
            add(RecordDifference(kind: .deleted, offsets: entry.offset..<copy.bounds.start))
            source.seek(from: copy.bounds.start, to: range.upperBound)
        case .differs: report(.only(side), entry)
        case .ignored, .uncopied: break
        case .finalValue where entry.offset >= self[side.other].bounds.stable:
            // Compaction stops at the last stable offset.
            report(.only(side), entry)
        case .finalValue:
            if entry.isVisible, entry.outcome == .committed { track(entry, onlyAt: side) }
        }
    }

    /// Compaction removes the records without a key.
    private mutating func track(_ entry: LogCursor.Entry, onlyAt side: LinkSide?) {
        guard let key = entry.record.key else { return }
        keys.add(key: key, offset: entry.offset, hasValue: entry.record.value != nil, onlyAt: side)
        if rules.holdsSchemas, side != nil, labels.count < Self.maxLabels {
            labels[entry.offset] = entry.record.registryLabel
        }
    }

    // MARK: Beyond the range

    /// Continues with the stable records that may have replaced missing ones, or ends the pass.
    private mutating func readBeyond(extensions: Int) {
        for side in LinkSide.allCases where extensions >= 0 && keys.isIncomplete(side) {
            let stable = self[side].bounds.stable
            let limit = self[side].limit
            if stable > limit { self[side].seek(from: limit, to: stable) }
        }
        guard !source.needsFetch, !copy.needsFetch else {
            return phase = .beyond(extensions: extensions - 1)
        }
        finishPass()
    }

    private mutating func replaceKeys(extensions: Int) {
        let side: LinkSide = source.next == nil ? .copy : .source
        guard !keys.isEmpty else { return finishPass() }
        guard let entry = self[side].next else { return readBeyond(extensions: extensions) }
        self[side].drop()
        if entry.isVisible, let key = entry.record.key { keys.replace(key: key, at: side) }
    }

    private mutating func finishPass() {
        guard case .finalValue(let traces) = rules.absence else { return finish() }
        var found: [UnmatchedKeys.Mismatch] = []
        let needsPass = keys.finishPass(tracesTombstones: traces) { found.append($0) }
        for one in found.sorted(by: { $0.offset < $1.offset }) {
            isRunOpen = differences.last?.offsets.upperBound == one.offset
            add(
                RecordDifference(
                    kind: .final(one.side, isTombstone: one.isTombstone),
                    offsets: one.offset..<one.offset + 1, label: labels[one.offset]))
        }
        guard needsPass else { return finish() }
        isFirstPass = false
        phase = .merging
        for side in LinkSide.allCases {
            self[side].seek(from: range.lowerBound, to: range.upperBound)
        }
    }

    // MARK: Differences

    private mutating func report(_ kind: RecordDifference.Kind, _ entry: LogCursor.Entry) {
        guard isFirstPass else { return }
        let label = rules.holdsSchemas ? entry.record.registryLabel : nil
        add(RecordDifference(kind: kind, offsets: entry.offset..<entry.offset + 1, label: label))
    }

    private mutating func add(_ difference: RecordDifference) {
        defer { isRunOpen = true }
        if isRunOpen, unlisted == 0, let last = differences.last, last.kind == difference.kind,
            last.label == nil, difference.label == nil
        {
            let offsets = last.offsets.lowerBound..<difference.offsets.upperBound
            differences[differences.count - 1].offsets = offsets
        } else if differences.count < Self.maxDifferences {
            differences.append(difference)
        } else {
            unlisted += 1
        }
    }
}
