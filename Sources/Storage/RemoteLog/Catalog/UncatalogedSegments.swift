import KafkaWire

/// Finds the orphans that may be the only copy of their records (ADR 44).
///
/// A complete segment that no catalog names is normally left by a leader that stopped before its
/// next catalog, and the next leader uploads its records again. If that leader's log lacks them,
/// the store may instead have lost the catalog, so the segment stays until it expires.
package struct UncatalogedSegments {
    private static let parallelManifests = 8

    private let lineage: Lineage
    private let isBackup: Bool
    private let isExpired: (RemoteSegment, _ sinceMs: Int64) -> Bool

    /// - Parameter isExpired: receives a segment and the time of its upload, in ms since 1970.
    package init(
        _ lineage: Lineage, isBackup: Bool,
        isExpired: @escaping (RemoteSegment, _ sinceMs: Int64) -> Bool
    ) {
        self.lineage = lineage
        self.isBackup = isBackup
        self.isExpired = isExpired
    }

    /// Returns the sorted keys, without suffixes, of the segments to keep among `orphans`.
    package func find(
        among orphans: [String], in store: StoreClient, then: @escaping StoreClient.Then<[String]>
    ) {
        let candidates = ListedSegment.all(inKeys: orphans.sorted()).filter {
            $0.isComplete && SegmentManifest.isMartlets($0.id)
                && $0.baseOffset >= lineage.logStartOffset
        }
        var kept: [String] = []
        inParallel(candidates.map(\.key), limit: Self.parallelManifests) { key, done in
            SegmentManifest.load(segmentKey: key, from: store) { result in
                switch result {
                case .success(let manifest): if mustKeep(manifest) { kept.append(key) }
                case .failure(let error) where error.kind == .corrupt: kept.append(key)
                case .failure(let error) where error.kind == .notFound: break
                case .failure(let error): return done(.failure(error))
                }
                done(.success(()))
            }
        } then: { result in
            then(result.map { kept.sorted() })
        }
    }

    private func mustKeep(_ manifest: SegmentManifest) -> Bool {
        let end = manifest.segment.offsets.upperBound
        guard !isExpired(manifest.segment, manifest.writtenMs) else { return false }
        guard end <= lineage.endOffset else { return true }
        let history = lineage.epochs.prefix { $0.startOffset < end }
        guard let first = history.first, let last = history.last,
            let uploaded = manifest.epochs.last
        else { return false }
        // A replica that has copied a compacted log lacks the epochs of the removed records, so
        // for a backup only a log that started again proves a difference.
        return isBackup ? first.epoch > uploaded.epoch : last.epoch != uploaded.epoch
    }
}

extension ListedSegment {
    /// Groups the sorted keys of one partition's segment objects, and ignores other keys.
    fileprivate static func all(inKeys keys: [String]) -> [ListedSegment] {
        let own = keys.filter { BucketLayout.segmentKey(ofObject: $0) != nil }
        guard let first = own.first, let slash = first.lastIndex(of: "/") else { return [] }
        return all(in: own.map { ListedObject(key: $0, size: 0) }, folder: String(first[...slash]))
    }

    fileprivate var isComplete: Bool { sizes.count == 3 }
}
