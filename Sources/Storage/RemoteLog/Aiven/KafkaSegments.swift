import KafkaWire
import LogStorage

/// The segments that Apache Kafka left in one partition's part of a store.
///
/// A manifest does not record whether Kafka considers its segment valid, so these include failed,
/// overlapping and half-deleted copies, and those of leaders that lost an unclean election.
struct KafkaSegments: Sendable {
    /// A segment that cannot be read.
    struct Unusable: Sendable {
        let baseOffset: Offset
        let reason: String
        /// Whether an object is missing, as after an interrupted upload or deletion.
        let isIncomplete: Bool
    }

    /// The prefix of the partition's objects.
    var folder = ""
    /// The segments whose objects are complete, sorted by key.
    var manifests: [SegmentManifest] = []
    /// The other segments, sorted by base offset.
    var unusable: [Unusable] = []

    /// Returns the log start, and contiguous segments that continue `base`, or start the log, and
    /// reach at least the local start.
    ///
    /// As in Kafka, only a copy that lies within another is dropped, so that the segments which
    /// Kafka reads stay in the store.
    func cover(
        _ lineage: Lineage, after base: [RemoteSegment]
    ) throws(StoreError) -> (start: Offset, segments: [RemoteSegment]) {
        var candidates: [SegmentManifest] = []
        for var manifest in manifests {
            guard let shared = lineage.offsets(sharedWith: manifest) else { continue }
            manifest.segment.used = shared
            candidates.append(manifest)
        }
        candidates.sort { Self.rank($0) > Self.rank($1) }
        let first = candidates.first?.segment.used.lowerBound
        let start = base.isEmpty ? logStart(firstRemote: first, lineage) : lineage.logStartOffset
        var position = base.last?.used.upperBound ?? start
        var segments = base
        var next = lineage.localStartOffset
        for var segment in candidates.map(\.segment) where segment.used.upperBound > position {
            guard segment.used.lowerBound <= position else {
                next = min(next, segment.used.lowerBound)
                break
            }
            segment.used = position..<segment.used.upperBound
            position = segment.used.upperBound
            segments.append(segment)
        }
        guard position >= lineage.localStartOffset else { throw gap(position..<next) }
        return (start, segments)
    }

    /// Returns the unexpired records that a catalog of `offsets` does not hold: those of another
    /// history, and those beyond its end. A later leader may need them.
    func branches(outside offsets: Range<Offset>, of lineage: Lineage, nowMs: Int64)
        -> [CatalogBranch]
    {
        var branches: [CatalogBranch] = []
        for manifest in manifests {
            var segment = manifest.segment
            let held = lineage.offsets(sharedWith: manifest).map {
                min($0.upperBound, offsets.upperBound)
            }
            let start = max(segment.offsets.lowerBound, offsets.lowerBound, held ?? .zero)
            guard start < segment.offsets.upperBound else { continue }
            segment.used = start..<segment.offsets.upperBound
            let epochs = Lineage.epochs(manifest.epochs, within: segment.used)
            // Only an epoch that continues proves that two segments have the same history.
            let previous = branches.lastIndex {
                $0.segments.last?.used.upperBound == start
                    && $0.epochs.last?.epoch == epochs.first?.epoch
            }
            if let previous {
                branches[previous].segments.append(segment)
                branches[previous].epochs += epochs.dropFirst()
            } else {
                branches.append(CatalogBranch(sinceMs: nowMs, epochs: epochs, segments: [segment]))
            }
        }
        return branches
    }

    /// Returns the segment that holds the preceding offset in the highest epoch up to `limit`.
    func segment(
        before offset: Offset, upTo limit: LeaderEpoch
    ) throws(StoreError) -> RemoteSegment {
        let last = Offset(max(offset.rawValue, 1) - 1)
        var best: (epoch: LeaderEpoch, segment: RemoteSegment)?
        for manifest in manifests where manifest.segment.offsets.contains(last) {
            guard let epoch = manifest.epochs.last(where: { $0.startOffset <= last })?.epoch,
                epoch <= limit || limit == .none, epoch > best?.epoch ?? LeaderEpoch.none
            else { continue }
            best = (epoch, manifest.segment)
        }
        guard let best else { throw gap(last..<last + 1) }
        return best.segment
    }

    /// Ranks the earliest start highest, and then the furthest end. Among equal copies, one that is
    /// valid to its end wins, because only its producer snapshot can be used; then the latest, as
    /// Kafka considers the others failed.
    private static func rank(_ manifest: SegmentManifest) -> (Int64, Offset, Int, Int64) {
        let used = manifest.segment.used
        let isWhole = used.upperBound == manifest.segment.offsets.upperBound
        return (-used.lowerBound.rawValue, used.upperBound, isWhole ? 1 : 0, manifest.writtenMs)
    }

    /// Returns the log start, or the first offset in either tier if expiry explains the difference.
    ///
    /// It does not if the store has no segment of this log, which suggests the wrong store, or if a
    /// segment in between exists but cannot be read.
    private func logStart(firstRemote: Offset?, _ lineage: Lineage) -> Offset {
        guard let first = firstRemote, lineage.logStartOffset < lineage.localStartOffset,
            !unusable.contains(where: { !$0.isIncomplete && $0.baseOffset < first })
        else { return lineage.logStartOffset }
        return min(first, lineage.localStartOffset)
    }

    /// Returns the error for offsets that no usable segment holds.
    private func gap(_ offsets: Range<Offset>) -> StoreError {
        let first = offsets.lowerBound
        let before = manifests.last { $0.segment.offsets.upperBound <= first }?.segment.offsets
        let suspects = unusable.filter {
            $0.baseOffset < offsets.upperBound && $0.baseOffset >= before?.lowerBound ?? .zero
        }
        let cause: String
        if let suspect = suspects.last(where: { $0.baseOffset <= first }) ?? suspects.first {
            cause = suspect.reason
        } else if let other = manifests.first(where: { $0.segment.offsets.contains(first) }) {
            cause = "the leader epochs of \(other.segment.manifestKey) differ from the replica's"
        } else if manifests.isEmpty {
            cause = "the store has no complete segment under \(folder)"
        } else {
            cause = "no segment under \(folder) holds them"
        }
        let last = offsets.upperBound.rawValue - 1
        let kind: StoreError.Kind = manifests.isEmpty && unusable.isEmpty ? .notFound : .corrupt
        return StoreError(kind, "offsets \(first) to \(last) cannot be adopted: \(cause)")
    }
}
