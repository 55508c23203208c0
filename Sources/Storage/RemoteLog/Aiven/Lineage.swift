import KafkaWire
import LogStorage

/// A replica's history, which decides whether a remote segment belongs to its log.
///
/// Two logs that have the same leader epoch at an offset have the same record there.
package struct Lineage: Equatable, Sendable {
    package var logStartOffset: Offset
    /// The first offset on local disk. The store must hold every offset before it.
    package var localStartOffset: Offset
    /// The offset from which segments are not used, such as the log end offset.
    package var endOffset: Offset
    /// The replica's leader epochs, ascending.
    package var epochs: [EpochStart]

    package init(
        logStartOffset: Offset, localStartOffset: Offset, endOffset: Offset, epochs: [EpochStart]
    ) {
        self.logStartOffset = logStartOffset
        self.localStartOffset = localStartOffset
        self.endOffset = endOffset
        self.epochs = epochs
    }

    /// Returns the epochs of `history` that have offsets in `range`, with the first one starting no
    /// earlier than the range.
    static func epochs(_ history: [EpochStart], within range: Range<Offset>) -> [EpochStart] {
        var kept: [EpochStart] = []
        for var entry in history where entry.startOffset < range.upperBound && !range.isEmpty {
            entry.startOffset = max(entry.startOffset, range.lowerBound)
            if kept.last?.startOffset == entry.startOffset { kept.removeLast() }
            kept.append(entry)
        }
        return kept
    }

    /// Returns the offsets of a segment that belong to this log: those from the log start up to the
    /// first one whose epoch differs. Returns `nil` if there are none.
    func offsets(sharedWith manifest: SegmentManifest) -> Range<Offset>? {
        let start = max(manifest.segment.offsets.lowerBound, logStartOffset)
        var end = min(manifest.segment.offsets.upperBound, endOffset)
        guard start < end else { return nil }
        let ours = Self.epochs(epochs, within: start..<end)
        let theirs = Self.epochs(manifest.epochs, within: start..<end)
        guard ours.first?.startOffset == start, ours.first == theirs.first else { return nil }
        let common = zip(ours, theirs).prefix { $0 == $1 }.count
        for list in [ours, theirs] where common < list.count {
            end = min(end, list[common].startOffset)
        }
        return start..<end
    }
}
