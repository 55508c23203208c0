import KafkaWire
import NodeStatus
import RecordDigests

/// Chooses the queries of a comparison, and derives the differences from their digests.
///
/// Each round divides the ranges that differed in the last one. A difference therefore counts only
/// if two rounds, with their own reads and hash keys, have shown it.
struct DifferenceSearch {
    /// The maximum number of rounds for one difference, which narrow it by a factor of 2^28.
    static let maxRounds = 4
    /// How often a range is read again because retention has deleted its start meanwhile.
    private static let maxRepeats = 2
    /// The maximum number of ranges in a verdict.
    private static let maxReported = 2 * DigestQuery.maxRanges
    private static let wholeLog = [Offset.zero..<Offset(.max)]

    private struct Probe {
        var form: DigestQuery.Form
        var ranges: [Range<Offset>]
        var round = 1
        var repeats = 0
    }

    private struct Finding {
        var range: Range<Offset>
        let form: DigestQuery.Form
        let groups: [[BrokerID]]
        /// Whether the largest group has fewer records than another one, and whether it has more.
        let hasFewer: Bool
        let hasMore: Bool
    }

    private var probes: [Probe]
    private var findings: [Finding] = []
    private var hasProbedFinalValues: Bool
    /// Whether `cleanup.policy` includes compaction.
    private var isCompacted = false
    /// The replicas that a cleaner has worked on.
    private var cleaned: Set<BrokerID> = []
    /// Whether a replica has a record at every offset; `nil` before the first digests.
    private var hasDenseReplica: Bool?

    /// Starts with the whole log.
    init(_ extents: [LogExtent]) {
        hasProbedFinalValues = extents.contains(where: \.isCompacted)
        probes = [
            Probe(form: hasProbedFinalValues ? .finalValues : .records, ranges: Self.wholeLog)
        ]
    }

    /// Whether no query remains.
    var isComplete: Bool { probes.isEmpty }

    /// Continues a complete search with the part before `limit`, which only some logs have.
    mutating func addRecords(before limit: Offset) {
        precondition(isComplete, "the logs of a running search must not change")
        probes = [Probe(form: isCompacted ? .finalValues : .records, ranges: [.zero..<limit])]
    }

    /// Returns the next query for the part that all logs have, or `nil` if none remains.
    mutating func nextQuery(_ extents: [BrokerID: LogExtent], secret: UInt64) -> DigestQuery? {
        let start = extents.values.map(\.start).max() ?? .zero
        let end = max(start, extents.values.map(\.end).max() ?? .zero)
        isCompacted = extents.values.contains(where: \.isCompacted)
        cleaned = Set(extents.filter(\.value.wasCleaned).keys)
        while let probe = probes.first {
            let ranges = Self.divided(probe.ranges.map { $0.clamped(to: start..<end) })
            if let query = DigestQuery(form: probe.form, secret: secret, ranges: ranges, end: end) {
                return query
            }
            precondition(ranges.isEmpty, "the ranges of a query must be valid")
            probes.removeFirst()
        }
        return nil
    }

    /// Applies the replicas' digests for the last query.
    mutating func apply(_ results: [BrokerID: LogDigests], to query: DigestQuery) {
        var probe = probes.removeFirst()
        let start = results.values.map(\.start).max() ?? .zero
        if probe.repeats < Self.maxRepeats,
            let cut = query.ranges.first(where: { $0.lowerBound < start && start < $0.upperBound })
        {
            probes.append(
                Probe(
                    form: probe.form, ranges: [cut], round: probe.round, repeats: probe.repeats + 1)
            )
        }
        let mayBeCompacted = mayBeCompacted(results, query)
        var differing: [Finding] = []
        for (index, range) in query.ranges.enumerated() where range.lowerBound >= start {
            let digests = results.mapValues { $0.ranges[index] }
            guard let finding = Self.finding(in: range, digests, query.form) else { continue }
            let hasGap = digests.values.contains { $0.count < range.width }
            if query.form == .records, hasGap, mayBeCompacted {
                probeFinalValues()
            } else {
                differing.append(finding)
            }
        }
        let canNarrow =
            differing.count <= DigestQuery.maxRanges / 2
            && differing.contains { $0.range.width > 1 }
        if probe.round > 1, !canNarrow || probe.round >= Self.maxRounds {
            findings += differing
        } else if !differing.isEmpty {
            probe.ranges = differing.map(\.range)
            probe.round += 1
            probes.append(probe)
        }
    }

    /// Adds the differences to a verdict, and the outvoted replicas if more than half of all
    /// `replicaCount` are on the larger side of every difference.
    func conclude(_ verdict: inout ComparisonVerdict, replicaCount: Int) {
        var seen: [[[BrokerID]]] = []
        let sorted = findings.sorted { $0.range.lowerBound < $1.range.lowerBound }
        var reported = Array(sorted.prefix(Self.maxReported))
        if let last = reported.last, let end = sorted.map(\.range.upperBound).max(),
            sorted.count > reported.count
        {
            reported[reported.count - 1].range = last.range.lowerBound..<end
        }
        for groups in reported.map(\.groups) where !seen.contains(groups) {
            seen.append(groups)
            let ranges = Self.merged(reported.filter { $0.groups == groups }.map(\.range))
            verdict.differences.append(.init(offsets: ranges, groups: groups))
        }
        let losers = Set(findings.flatMap { $0.groups.dropFirst().joined() })
        let winners = findings.map { Set($0.groups[0]) }
        let right = winners.reduce(winners.first ?? []) { $0.intersection($1) }
        if 2 * right.count > replicaCount, !mayBeWrong(right, sorted) {
            verdict.outvoted = losers.sorted()
        }
    }

    /// Returns whether a majority shows the signs of a replica that has missed records, for which
    /// one cause can be enough: its members may have been absent together, or copied each other.
    private func mayBeWrong(_ majority: Set<BrokerID>, _ findings: [Finding]) -> Bool {
        let wasCleaned = !cleaned.isDisjoint(with: majority)
        if findings.contains(where: { $0.hasFewer && ($0.form == .records || !wasCleaned) }) {
            return true
        }
        // A missed tombstone or abort marker leaves a value that is newer than any that it hides.
        return findings.last { $0.form == .finalValues }?.hasMore == true
    }

    /// Returns whether compaction can explain the gaps of a log. A log stays compacted after
    /// `cleanup.policy` has changed. So do its later copies, which have no cleaner's checkpoint.
    private mutating func mayBeCompacted(_ results: [BrokerID: LogDigests], _ query: DigestQuery)
        -> Bool
    {
        let isDense =
            hasDenseReplica
            ?? results.values.contains { log in
                zip(query.ranges, log.ranges).allSatisfy {
                    $0.lowerBound < log.start || $1.count == $0.width
                }
            }
        hasDenseReplica = isDense
        if isCompacted || !cleaned.isEmpty { return true }
        return !isDense && !results.values.contains(where: \.hasKeylessRecords)
    }

    private mutating func probeFinalValues() {
        guard !exchange(&hasProbedFinalValues, with: true) else { return }
        probes.append(Probe(form: .finalValues, ranges: Self.wholeLog))
    }

    private static func finding(
        in range: Range<Offset>, _ digests: [BrokerID: RangeDigest], _ form: DigestQuery.Form
    ) -> Finding? {
        let groups = Dictionary(grouping: digests.keys.sorted()) { digests[$0] }.values
            .sorted { ($1.count, $0[0]) < ($0.count, $1[0]) }
        guard groups.count > 1 else { return nil }
        let count = digests[groups[0][0]]?.count ?? 0
        return Finding(
            range: range, form: form, groups: groups,
            hasFewer: digests.values.contains { $0.count > count },
            hasMore: digests.values.contains { $0.count < count })
    }

    /// Joins ascending ranges that touch, and drops empty ones.
    private static func merged(_ ranges: [Range<Offset>]) -> [Range<Offset>] {
        var result: [Range<Offset>] = []
        for range in ranges where !range.isEmpty {
            if let last = result.last, last.upperBound >= range.lowerBound {
                result[result.count - 1] = last.lowerBound..<max(last.upperBound, range.upperBound)
            } else {
                result.append(range)
            }
        }
        return result
    }

    /// Divides at most `DigestQuery.maxRanges` ranges into as many parts as a query can have.
    private static func divided(_ ranges: [Range<Offset>]) -> [Range<Offset>] {
        let ranges = merged(ranges)
        return ranges.flatMap { range -> [Range<Offset>] in
            let width = (range.width - 1) / Int64(DigestQuery.maxRanges / ranges.count) + 1
            return (0...(range.width - 1) / width).map { index in
                let first = range.lowerBound + index * width
                return first..<first + min(width, range.upperBound - first)
            }
        }
    }
}

extension Range<Offset> {
    fileprivate var width: Int64 { upperBound - lowerBound }
}
