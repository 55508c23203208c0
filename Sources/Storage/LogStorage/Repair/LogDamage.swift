package import KafkaWire

/// The segments of a log that are damaged, or suspected to be (ADR 55). Missing segments count as
/// damage to the segment before them.
package struct LogDamage {
    /// A segment that a repair must verify.
    package struct Finding: Sendable {
        /// The segment's base offset.
        package let segment: Offset
        /// Names the file and the fault.
        package let reason: String
        /// Whether the segment is rewritten even if its batches are intact.
        fileprivate(set) var rewrites: Bool
        /// The offsets that verification could not read. Reads of them fail.
        package fileprivate(set) var ranges: [Range<Offset>] = []
        /// The error of the read that found the damage, if it met a bad block.
        package fileprivate(set) var readError: FileError?
    }

    /// The findings, at most one for each segment.
    package private(set) var findings: [Finding] = []
    /// The number of repairs that have replaced segments since the log was opened.
    package private(set) var repairCount = 0
    /// Whether a truncation that meets damage may end the log below its target. That is safe only
    /// while no election can choose this replica.
    package var mayTruncateFurther = false

    private static let markerPrefix = "damaged-"

    /// Returns the name of the empty file that keeps a finding across restarts.
    static func markerName(_ segment: Offset) -> String { "\(markerPrefix)\(segment)" }

    /// Returns the path of that file.
    static func marker(_ segment: Offset, in directory: String) -> String {
        SmallFile.path(directory, markerName(segment))
    }

    /// Restores the findings whose markers are among the names in a partition's directory.
    mutating func restore(from names: [String], in directory: String) {
        for name in names where name.utf8.starts(with: Self.markerPrefix.utf8) {
            guard let base = Int64(name.dropFirst(Self.markerPrefix.count)) else { continue }
            let file = SegmentFileName(baseOffset: Offset(base), kind: .log).text
            let reason = "\(directory)/\(file): its repair had not finished at the last shutdown"
            add(Offset(base), reason: reason, rewrites: true)
        }
    }

    /// The finding of the segment with this base offset.
    package subscript(segment: Offset) -> Finding? { findings.first { $0.segment == segment } }

    /// Adds a finding. A segment keeps its first reason.
    mutating func add(_ segment: Offset, reason: String, rewrites: Bool, error: FileError? = nil) {
        guard let index = findings.firstIndex(where: { $0.segment == segment }) else {
            return findings.append(
                Finding(segment: segment, reason: reason, rewrites: rewrites, readError: error))
        }
        if rewrites { findings[index].rewrites = true }
    }

    /// Records the result of a segment's verification.
    mutating func confirm(_ segment: Offset, ranges: [Range<Offset>]) {
        guard let index = findings.firstIndex(where: { $0.segment == segment }) else { return }
        findings[index].ranges = ranges
    }

    /// Drops the finding of a segment that is intact or gone.
    mutating func remove(_ segment: Offset) {
        findings.removeAll { $0.segment == segment }
        if findings.isEmpty { mayTruncateFurther = false }
    }

    /// Records that a repair has replaced segments.
    mutating func countRepair() { repairCount += 1 }

    /// Drops the findings and ranges whose offsets new records will take.
    mutating func truncated(to end: Offset) {
        for finding in findings where finding.segment >= end { remove(finding.segment) }
        for index in findings.indices { findings[index].ranges.removeAll { $0.upperBound > end } }
    }

    /// Returns where a read from `offset` to `end` must stop.
    ///
    /// - Throws: `corrupt` if `offset` is damaged.
    func readableEnd(from offset: Offset, upTo end: Offset) throws(LogError) -> Offset {
        var end = end
        for finding in findings {
            for range in finding.ranges where range.upperBound > offset {
                guard range.lowerBound > offset else { throw .corrupt(finding.reason) }
                end = min(end, range.lowerBound)
            }
        }
        return end
    }
}

extension PartitionLog {
    /// Whether a segment is damaged or awaits verification.
    package var hasDamage: Bool { !damage.findings.isEmpty }

    /// Requests the verification of the segment that holds `offset`.
    ///
    /// - Parameter rewrites: whether to rebuild its indexes even if its batches are intact.
    package func suspect(at offset: Offset, reason: String, rewrites: Bool, error: FileError? = nil)
    {
        let index = segmentIndex(of: offset)
        guard order(ofSegment: index).end > logStartOffset else { return }
        damage.add(segments[index].baseOffset, reason: reason, rewrites: rewrites, error: error)
    }

    /// Like `suspect(at:reason:rewrites:)`, for the segment to which a file belongs.
    package func suspect(file path: String, reason: String, rewrites: Bool) {
        guard let file = SegmentFileName(path: path) else { return }
        suspect(at: file.baseOffset, reason: "\(path): \(reason)", rewrites: rewrites)
    }

    /// Requests the rewrite of the segment in whose files a read has met a bad block. Returns the
    /// reason to report, or `nil` for any other error.
    @discardableResult
    package func suspect(unreadable error: FileError) -> String? {
        guard error.isUnreadable, let file = SegmentFileName(path: error.path) else { return nil }
        let reason = "\(error.path): a block is unreadable (\(error.message))"
        suspect(at: file.baseOffset, reason: reason, rewrites: true, error: error)
        return reason
    }

    /// Removes a finding and its marker. A marker that survives a crash only costs a rewrite.
    func dismissDamage(of segment: Offset) throws(FileError) {
        try fileSystem.removeTree(LogDamage.marker(segment, in: directory))
        damage.remove(segment)
    }
}
