import KafkaText
import KafkaWire
import LogStorage

/// The ends of a cluster's uploaded partitions at one consistent moment (ADR 61).
///
/// Below these ends, no position is ahead of its output, every record has its schema, and a
/// transaction has either all of its commit markers or none.
package struct RecoveryPoint: Equatable, Sendable {
    /// One partition's part of a point.
    package struct Partition: Equatable, Sendable {
        /// The log start offset and the end, which is a batch boundary. If the range is empty, the
        /// partition may have no catalog.
        package var offsets: Range<Offset>
        /// The leader epoch of the last offset; `.none` if there is none.
        package var lastEpoch: LeaderEpoch
        /// The only catalog from which the partition can be restored, because later ones may be
        /// compacted or purged. Its objects stay as long as the point. `nil` means the newest.
        package var pinned: CatalogVersion?

        package init(offsets: Range<Offset>, lastEpoch: LeaderEpoch, pinned: CatalogVersion? = nil)
        {
            self.offsets = offsets
            self.lastEpoch = lastEpoch
            self.pinned = pinned
        }

        /// Returns whether a catalog has the records up to the end, except those that have expired.
        package func isCovered(by catalog: Catalog) -> Bool {
            let end = offsets.upperBound
            if let pinned { return catalog.version == pinned && catalog.endOffset >= end }
            if offsets.isEmpty || catalog.logStartOffset >= end { return true }
            let epoch = catalog.epochs.last { $0.startOffset < end }?.epoch ?? LeaderEpoch.none
            return catalog.endOffset >= end && epoch == lastEpoch
        }
    }

    /// The maximum size of an encoded point, in bytes.
    package static let maxBytes = StoreRequest.maxReadBytes

    /// The metadata just after the ends were captured.
    package var metadata: ClusterBackup
    /// The partitions of the topics that the point covers, by topic id and index.
    package var topics: [KafkaUUID: [Partition]]

    package init(metadata: ClusterBackup, topics: [KafkaUUID: [Partition]]) {
        self.metadata = metadata
        self.topics = topics
    }

    /// Returns a partition's part, or `nil` if the point does not cover it.
    package subscript(layout: BucketLayout) -> Partition? {
        let index = Int(layout.partition)
        return topics[layout.topicID].flatMap { $0.indices.contains(index) ? $0[index] : nil }
    }

    /// The topics that have pinned catalogs, without the metadata; `nil` if there are none.
    package var pins: RecoveryPoint? {
        let pinned = topics.filter { $0.value.contains { $0.pinned != nil } }
        let empty = ClusterBackup(
            clusterID: metadata.clusterID, metadataOffset: metadata.metadataOffset)
        return pinned.isEmpty ? nil : RecoveryPoint(metadata: empty, topics: pinned)
    }

    /// Returns the object's content: the members of a metadata backup, and `ends`.
    ///
    /// - Throws: `rejected` if it would be larger than `limit`.
    package func encoded(limit: Int = maxBytes) throws(StoreError) -> [UInt8] {
        let ends = topics.sorted { $0.key < $1.key }.map { id, partitions -> JSONValue in
            ["id": .string(id.description), "partitions": .array(partitions.map(\.json))]
        }
        let bytes = StoredJSON.encode(try metadata.members() + [("ends", .array(ends))])
        guard bytes.count <= limit else {
            throw StoreError(
                .rejected,
                "the recovery point has \(bytes.count) bytes, but the limit is \(limit); delete "
                    + "topics, ACLs or quotas")
        }
        return bytes
    }

    /// Parses the object with this key.
    ///
    /// - Throws: `corrupt` if it is malformed, `rejected` if its format version is unknown.
    package init(decoding bytes: [UInt8], key: String, limit: Int = maxBytes) throws(StoreError) {
        let root = try StoredJSON(decoding: bytes, key: key, limit: limit)
        self.init(metadata: try ClusterBackup(root), topics: [:])
        for topic in try root.objects("ends") {
            let entries = try topic.objects("partitions")
            let partitions = entries.compactMap { Partition($0.value) }
            guard partitions.count == entries.count else { throw topic.invalid("partitions") }
            guard topics.updateValue(partitions, forKey: try topic.uuid("id")) == nil else {
                throw topic.invalid("id")
            }
        }
    }
}

extension RecoveryPoint {
    fileprivate func checkPins(_ listing: [ListedObject], _ epochs: [BucketLayout: LeaderEpoch])
        throws(StoreError)
    {
        var found = 0
        for object in listing {
            guard let (layout, entry) = BucketLayout.parse(object.key),
                let pinned = self[layout]?.pinned
            else { continue }
            if entry == .catalog(pinned) { found += 1 }
            // An idle leader pins the catalog of an earlier one, and may claim the partition later.
            guard entry.writer > pinned.writer,
                entry.writer.epoch > epochs[layout] ?? LeaderEpoch.none
            else { continue }
            let topic = metadata.topics.first { $0.id == layout.topicID }?.name
            let name = "\(topic ?? layout.topicID.description)-\(layout.partition)"
            throw StoreError(.unavailable, "the leader of \(name) has changed")
        }
        let missing = topics.values.joined().count { $0.pinned != nil } - found
        guard missing > 0 else { return }
        throw StoreError(.unavailable, "the store lacks \(missing) catalogs that the point needs")
    }
}

extension RecoveryPoint.Partition {
    /// The start, the end and the last epoch, then the five numbers of a pinned catalog's key.
    package var json: JSONValue {
        var numbers = [offsets.lowerBound.rawValue, offsets.upperBound.rawValue]
        numbers.append(Int64(lastEpoch.rawValue))
        if let pinned {
            numbers += [Int64(pinned.generation), Int64(pinned.epoch.rawValue)]
            numbers += [pinned.writer.brokerEpoch, pinned.writer.session, pinned.sequence]
        }
        return .array(numbers.map { .integer($0) })
    }

    /// Parses `json`. Returns `nil` if it is malformed.
    package init?(_ json: JSONValue) {
        let numbers = json.array?.compactMap(\.int64) ?? []
        guard numbers.count == json.array?.count, numbers.count == 3 || numbers.count == 8,
            numbers[0] >= 0, numbers[0] <= numbers[1], let last = Int32(exactly: numbers[2])
        else { return nil }
        self.init(offsets: Offset(numbers[0])..<Offset(numbers[1]), lastEpoch: LeaderEpoch(last))
        guard numbers.count == 8 else { return }
        guard numbers[3...].allSatisfy({ $0 >= 0 }), let generation = Int32(exactly: numbers[3]),
            let epoch = Int32(exactly: numbers[4])
        else { return nil }
        let writer = WriterID(
            generation: generation, epoch: LeaderEpoch(epoch), brokerEpoch: numbers[5],
            session: numbers[6])
        pinned = CatalogVersion(writer: writer, sequence: numbers[7])
    }
}

extension ClusterObjects {
    /// The key of a `RecoveryPoint`. The order does not depend on any clock.
    package struct Point: Hashable, Comparable, Sendable {
        /// The prefix of all points.
        package static let prefix = ClusterObjects.prefix + "points/"

        package let owner: OwnerToken
        /// The last metadata offset that the point includes.
        package let offset: Int64
        /// Counts the store's points from 1. An object with 0 is not a point: it records since when
        /// the cluster has been waiting for its first.
        package let sequence: Int64
        /// When the capture started, in ms since 1970.
        package let takenMs: Int64
        /// Whether the object has only the point's `pins`. It is written first, and is not a point.
        package var isPins = false

        package init(owner: OwnerToken, offset: Int64, sequence: Int64, takenMs: Int64) {
            self.owner = owner
            self.offset = offset
            self.sequence = sequence
            self.takenMs = takenMs
        }

        package var key: String {
            let numbers = ["\(offset)".zeroPadded(to: 20), "\(sequence)".zeroPadded(to: 12)]
            let suffix = isPins ? ".pins" : ""
            return Self.prefix + "\(owner)/\(numbers[0]).\(numbers[1]).\(takenMs)\(suffix)"
        }

        /// Whether this object with sequence 0 was written when the store was new. It proves that
        /// no point exists, because the first one deletes it.
        package var isFirstOrigin: Bool { sequence == 0 && offset == 0 }

        /// The entry of this point's pins.
        package var pins: Self {
            var entry = self
            entry.isPins = true
            return entry
        }

        package static func < (a: Self, b: Self) -> Bool {
            (a.owner, a.offset, a.sequence, a.takenMs) < (b.owner, b.offset, b.sequence, b.takenMs)
        }
    }
}

extension StoreClient {
    /// Reads a recovery point, and parses it in the background.
    package func load(_ point: ClusterObjects.Point, then: @escaping Then<RecoveryPoint>) {
        let key = point.key
        get(key) { result in
            let parse: @Sendable () -> Result<RecoveryPoint, StoreError> = {
                result.tryMap { bytes throws(StoreError) in
                    try RecoveryPoint(decoding: bytes, key: key)
                }
            }
            scheduler.inBackground(parse, then: then)
        }
    }

    /// Encodes a recovery point in the background, and writes it as `entry`.
    package func put(
        _ point: RecoveryPoint, as entry: ClusterObjects.Point, then: @escaping Then<Void>
    ) {
        let encode: @Sendable () -> Result<[UInt8], StoreError> = {
            Result { () throws(StoreError) in try point.encoded() }
        }
        scheduler.inBackground(encode) { result in
            result.continuing(then) { put(entry.key, [.bytes($0)], then: then) }
        }
    }

    /// Fails unless each catalog that `point` pins exists, and no later leader has claimed its
    /// partition.
    ///
    /// - Parameter epochs: The epochs of the leaders that pinned the catalogs.
    package func checkPins(
        of point: RecoveryPoint, epochs: [BucketLayout: LeaderEpoch], then: @escaping Then<Void>
    ) {
        list(BucketLayout.partitionsPrefix) { result in
            let check: @Sendable () -> Result<Void, StoreError> = {
                result.tryMap { listing throws(StoreError) in try point.checkPins(listing, epochs) }
            }
            scheduler.inBackground(check, then: then)
        }
    }
}

extension CatalogLoader {
    /// Returns the candidates that are these catalogs, their pages or objects of their segments. A
    /// catalog that is missing pins all pages and segments, because it may return with its mount.
    ///
    /// - Parameters:
    ///   - forfeited: The versions that pin nothing if they are missing.
    ///   - known: Any catalog of the partition. Its pages are not read again.
    package func keys(
        among candidates: [String], pinnedBy versions: Set<CatalogVersion>,
        forfeited: Set<CatalogVersion> = [], known: Catalog?,
        then: @escaping StoreClient.Then<Set<String>>
    ) {
        var pinned = Set(versions.map(layout.catalogKey)).intersection(candidates)
        // Each upload supersedes a catalog, whose key alone shows whether it is pinned.
        var undecided = candidates.filter { key in
            switch BucketLayout.parse(key)?.entry {
            case .claim, .catalog: false
            case .page, nil: true
            }
        }
        inParallel(versions.sorted(), limit: 1) { version, done in
            guard !undecided.isEmpty else { return done(.success(())) }
            read(version, known: known) { result in
                if case .failure(let error) = result, error.kind == .notFound {
                    if forfeited.contains(version) { return done(.success(())) }
                    pinned.formUnion(undecided)
                    undecided = []
                    return done(.success(()))
                }
                done(
                    result.map { catalog in
                        let rest = catalog.unreferencedKeys(among: undecided)
                        pinned.formUnion(Set(undecided).subtracting(rest))
                        undecided = rest
                    })
            }
        } then: { result in
            then(result.map { pinned })
        }
    }
}
