import ClusterController
import KafkaText
import KafkaWire

/// Chooses the ranges of a partition that are compared, and describes their differences.
struct PartitionComparison {
    /// The reason why the source may have records beyond the end of the copy.
    enum Ending: Equatable {
        /// The link stopped copying at this offset. Later records here are this cluster's own.
        case promoted(at: Int64)
        /// The link copies the partition, and the copy is given time to reach the source's end.
        case copying
        /// The copy was still growing when the time to wait for it ended.
        case catchingUp
    }

    /// The number of offsets in each sample of the quick form.
    static let sampleOffsets: Int64 = 100

    let partition: TopicPartition
    var source: LogBounds
    var copy: LogBounds
    /// The source's end, read after the copy's. `source.end` was read before it.
    var laterSourceEnd: Int64
    var ending = Ending.copying
    /// Whether the link was promoted without its source.
    var isFailover = false
    /// The offset from which the link's `start` selects records.
    var firstSelected: Int64 = 0
    /// The first offset of the transactions that the promotion aborted.
    var firstAborted: Int64?
    var isCompacted = false
    /// See `RangeComparison.Rules`.
    var expiryMs: Int64?
    /// Whether a key that was deleted here after the promotion may have left no tombstone.
    var mayHaveDeletedKeys = false

    /// The end of the copied records.
    var copiedEnd: Int64 {
        if case .promoted(let point) = ending { min(point, copy.end) } else { copy.end }
    }
    private var holdsSchemas: Bool { partition.topic == TopicName.schemas }
    private var takeover: String { isFailover ? "failover" : "promotion" }

    /// Returns the comparisons, in order of offset. `_schemas` is always compared in full.
    func ranges(isFull: Bool) -> [RangeComparison] {
        var first = max(source.start, firstSelected)
        if expiryMs ?? 1 <= 0 { first = max(first, copy.start) }
        let end = min(source.end, copiedEnd)
        let shared =
            first >= end ? [] : isFull || holdsSchemas ? [first..<end] : samples(first, end)
        var rules = RangeComparison.Rules(expiryMs: expiryMs, holdsSchemas: holdsSchemas)
        var all = shared.map { range in
            let finals = RangeComparison.Absence.finalValue(
                tracesTombstones: range.lowerBound == first)
            rules.absence = !isCompacted ? .differs : range.upperBound == end ? finals : .ignored
            return RangeComparison(range, source: source, copy: copy, rules)
        }
        let rest = max(end, source.start, firstSelected)
        if rest < source.end {
            rules.absence = .uncopied
            all.append(RangeComparison(rest..<source.end, source: source, copy: copy, rules))
        }
        return all
    }

    /// Returns the offsets at the start of the source, the start of the copy, and the end.
    private func samples(_ first: Int64, _ end: Int64) -> [Range<Int64>] {
        let size = Self.sampleOffsets
        let wanted = [
            first..<first + size, copy.start - size..<copy.start + size,
            min(end - size, firstAborted ?? end)..<end,
        ]
        var merged: [Range<Int64>] = []
        let clamped = wanted.map { $0.clamped(to: first..<end) }.filter { !$0.isEmpty }
        for range in clamped.sorted(by: { $0.lowerBound < $1.lowerBound }) {
            if let last = merged.last, last.upperBound >= range.lowerBound {
                merged[merged.count - 1] = last.lowerBound..<max(last.upperBound, range.upperBound)
            } else {
                merged.append(range)
            }
        }
        return merged
    }

    /// Returns the findings of the bounds, and of the finished `ranges`.
    func findings(_ ranges: [RangeComparison]) -> [VerificationFinding] {
        var found = boundFindings
        var hasDeleted = false
        for difference in ranges.flatMap(\.differences) {
            // Each sample below the copy's start finds the same deletion.
            if difference.kind == .deleted, hasDeleted { continue }
            hasDeleted = hasDeleted || difference.kind == .deleted
            found.append(finding(difference))
        }
        let unlisted = ranges.map(\.unlisted).reduce(0, +)
        guard unlisted > 0 else { return found }
        let message = "\(unlisted) more records differ, and are not listed."
        return found + [VerificationFinding(.difference, .records, "\(partition)", message)]
    }

    private var boundFindings: [VerificationFinding] {
        var found: [VerificationFinding] = []
        let next = max(copiedEnd, firstSelected)
        let expired = min(source.start, source.end)
        if next < expired {
            found.append(finding(next..<expired, "not copied, and no longer stored at the source"))
        }
        if laterSourceEnd < copiedEnd {
            found.append(finding(laterSourceEnd..<copiedEnd, "beyond the end of the source's log"))
        }
        if copiedEnd >= source.end, copy.stable < source.stable {
            let text =
                "hidden from read_committed consumers here by a transaction that is complete at "
                + "the source"
            found.append(finding(copy.stable..<source.stable, text))
        }
        return found
    }

    private func finding(_ difference: RecordDifference) -> VerificationFinding {
        var weight = VerificationFinding.Weight.difference
        var text = describe(difference.kind)
        var isLag = false
        if difference.kind == .uncopied, ending == .copying || ending == .catchingUp {
            isLag = true
            weight = ending == .catchingUp ? .unchecked : weight
            text =
                ending == .catchingUp
                ? "not copied yet. Repeat the command, or raise --timeout-ms"
                : "not copied yet, and the copy is not growing. See martlet link describe"
        } else if difference.kind == .uncopied, case .promoted(let point) = ending,
            difference.offsets.lowerBound < point
        {
            text = "missing here, where the log ends before the point of the \(takeover)"
        } else if difference.kind == .final(.source, isTombstone: false), mayHaveDeletedKeys {
            weight = .unchecked
            text += ", but the key may have been deleted here since the \(takeover)"
        }
        return finding(difference.offsets, text, weight, isLag: isLag, label: difference.label)
    }

    private func finding(
        _ offsets: Range<Int64>, _ text: String, _ weight: VerificationFinding.Weight = .difference,
        isLag: Bool = false, label: String? = nil
    ) -> VerificationFinding {
        let first = offsets.lowerBound
        let range =
            offsets.count == 1 ? "offset \(first)" : "offsets \(first) to \(offsets.upperBound - 1)"
        return VerificationFinding(
            weight, isLag ? .lag : holdsSchemas ? .schema : .records, "\(partition)",
            "\(range)\(label.map { " (\($0))" } ?? ""): \(text).",
            details: ["start": .integer(first), "end": .integer(offsets.upperBound)])
    }

    private func describe(_ kind: RecordDifference.Kind) -> String {
        switch kind {
        case .only(let side): "missing \(side.other.location)"
        case .changed(let fields): "different \(fields.joined(separator: ", "))"
        case .committedOnly(let side):
            "committed \(side.location), and aborted \(side.other.location)"
        case .final(let side, isTombstone: false):
            "the final value of a key is missing \(side.other.location)"
        case .final(let side, isTombstone: true):
            "a tombstone is missing \(side.other.location), where its key still has a value"
        case .deleted: "deleted here, although the topic's retention keeps them"
        case .uncopied: "only at the source, beyond the point of the \(takeover)"
        case .damaged(let side, let reason):
            "a batch \(side.location) is damaged (\(reason)), so later records are not compared"
        }
    }
}
