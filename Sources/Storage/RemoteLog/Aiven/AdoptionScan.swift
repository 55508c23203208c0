import KafkaWire
import LogStorage

/// Builds catalogs of one partition from the segments that Apache Kafka uploaded with Aiven's
/// plug-in. It only reads the store.
///
/// Each scan lists the partition's objects, and downloads the manifests that the previous scan of
/// this instance did not have. Segments that Martlet uploaded are never adopted.
package final class AdoptionScan {
    /// The version of a catalog that was built by a scan. Every stored catalog is greater.
    package static let version = CatalogVersion(generation: 0, epoch: .none, sequence: 0)

    private let client: StoreClient
    private let topic: String
    private let topicID: KafkaUUID
    private let partition: Int32
    private var previous = KafkaSegments()

    package init(_ client: StoreClient, topic: String, topicID: KafkaUUID, partition: Int32) {
        self.client = client
        self.topic = topic
        self.topicID = topicID
        self.partition = partition
    }

    /// Returns the catalog of the segments that belong to a replica's log. It has no segments if
    /// Kafka uploaded none. Complete segments of other histories are listed as abandoned.
    ///
    /// The catalog starts above the replica's log start if the oldest segments no longer exist: a
    /// Kafka leader deletes expired segments before its followers have learned the new start.
    ///
    /// - Parameter base: a catalog, already cut to `lineage`, that the scan continues.
    /// - Parameter then: receives `corrupt`, with the offsets and the cause, if the result would
    ///   not reach the local start. The caller must then not write a catalog or delete objects.
    ///   It receives `notFound` instead if the store has no object of the partition at all.
    package func catalog(
        for lineage: Lineage, after base: Catalog? = nil, then: @escaping StoreClient.Then<Catalog>
    ) {
        list(skipping: base) { [self] result in
            result.continuing(then) { build($0, lineage, after: base, then: then) }
        }
    }

    /// Returns the catalog of a Kafka leader's log below `offset`, for a follower that has no
    /// history of its own.
    ///
    /// The history is that of the segment which holds the preceding offset in the highest epoch up
    /// to `epoch`. The leader verifies that epoch with the follower's first fetch.
    ///
    /// - Parameter epoch: the leader's epoch at `offset`, as ListOffsets returns it.
    package func catalog(
        from logStartOffset: Offset, before offset: Offset, epoch: LeaderEpoch,
        then: @escaping StoreClient.Then<Catalog>
    ) {
        list(skipping: nil) { [self] result in
            let found: KafkaSegments
            let last: RemoteSegment
            do throws(StoreError) {
                found = try result.get()
                last = try found.segment(before: offset, upTo: epoch)
            } catch {
                return then(.failure(error))
            }
            history(of: last) { [self] result in
                result.continuing(then) { epochs in
                    let lineage = Lineage(
                        logStartOffset: logStartOffset, localStartOffset: offset,
                        endOffset: offset, epochs: epochs)
                    build(found, lineage, after: nil, then: then)
                }
            }
        }
    }

    /// Returns the catalog of the history that reaches furthest in the highest leader epoch, for a
    /// partition that has no replica left; `nil` if it has no complete segment.
    package func latestCatalog(then: @escaping StoreClient.Then<Catalog?>) {
        func rank(_ manifest: SegmentManifest) -> (LeaderEpoch, Offset) {
            let offsets = manifest.segment.offsets
            let epoch = Lineage.epochs(manifest.epochs, within: offsets).last?.epoch
            return (epoch ?? LeaderEpoch.none, offsets.upperBound)
        }
        list(skipping: nil) { [self] result in
            result.continuing(then) { found in
                let last = found.manifests.max { rank($0) < rank($1) }?.segment
                let end = last?.offsets.upperBound ?? .zero
                for later in found.unusable where !later.isIncomplete && later.baseOffset >= end {
                    return then(.failure(StoreError(.corrupt, later.reason)))
                }
                guard let last else { return then(.success(nil)) }
                history(of: last) { [self] result in
                    result.continuing(then) { epochs in
                        // A leader's history begins at its log start offset.
                        let lineage = Lineage(
                            logStartOffset: min(epochs.first?.startOffset ?? .zero, end),
                            localStartOffset: end, endOffset: end, epochs: epochs)
                        build(found, lineage, after: nil) { then($0.map { $0 }) }
                    }
                }
            }
        }
    }

    /// Returns whether the last scan found the remains of a segment that starts at or before
    /// `offset`, which Kafka leaves when it stops during an expiry.
    package func foundInterruptedDeletion(at offset: Offset) -> Bool {
        previous.unusable.contains { $0.isIncomplete && $0.baseOffset <= offset }
    }

    /// Reads the leader epochs of the log from which a segment was uploaded.
    private func history(of segment: RemoteSegment, then: @escaping StoreClient.Then<[EpochStart]>)
    {
        let key = segment.indexesKey
        client.get(key, range: segment.indexes.leaderEpoch) { result in
            then(result.tryMap { bytes throws(StoreError) in try Self.epochs(in: bytes, key: key) })
        }
    }

    private static func epochs(in bytes: [UInt8], key: String) throws(StoreError) -> [EpochStart] {
        do throws(LogDirectoryError) {
            return try LeaderEpochCache(parsing: bytes, path: key).entries
        } catch {
            throw StoreError(.corrupt, error.description)
        }
    }

    private func list(skipping base: Catalog?, then: @escaping StoreClient.Then<KafkaSegments>) {
        let folder = BucketLayout(topicID: topicID, partition: partition).segmentsPrefix(
            topic: topic)
        let known = base.map { $0.segments + $0.abandoned.flatMap(\.segments) } ?? []
        let cataloged = Set(known.map(\.key))
        KafkaSegments.load(folder, skipping: cataloged, reusing: previous, from: client) {
            [self] result in
            if case .success(let found) = result { previous = found }
            then(result)
        }
    }

    private func build(
        _ found: KafkaSegments, _ lineage: Lineage, after base: Catalog?,
        then: @escaping StoreClient.Then<Catalog>
    ) {
        let topic = topic
        let topicID = topicID
        let partition = partition
        let nowMs = client.scheduler.wallMs
        let work: @Sendable () -> Result<Catalog, StoreError> = {
            do throws(StoreError) {
                var lineage = lineage
                if let base {
                    lineage.logStartOffset = max(lineage.logStartOffset, base.logStartOffset)
                }
                let kept = base?.segments.filter { $0.used.upperBound > lineage.logStartOffset }
                let (start, segments) = try found.cover(lineage, after: kept ?? [])
                let end = segments.last?.used.upperBound ?? start
                let branches = found.branches(outside: start..<end, of: lineage, nowMs: nowMs)
                return .success(
                    Catalog(
                        topic: topic, topicID: topicID, partition: partition,
                        version: base?.version ?? Self.version, writtenMs: nowMs,
                        logStartOffset: start,
                        epochs: Lineage.epochs(lineage.epochs, within: start..<end),
                        segments: segments, abandoned: (base?.abandoned ?? []) + branches))
            } catch {
                return .failure(error)
            }
        }
        client.scheduler.inBackground(work, then: then)
    }
}
