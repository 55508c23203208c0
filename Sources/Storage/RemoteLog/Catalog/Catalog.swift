import KafkaWire
import LogStorage

/// The segments of one partition that a remote store holds. It is immutable.
package final class Catalog: Sendable {
    package let topic: String
    package let topicID: KafkaUUID
    package let partition: Int32
    package let version: CatalogVersion
    /// When the catalog was written, in ms since 1970.
    package let writtenMs: Int64
    /// The partition's log start offset.
    package let logStartOffset: Offset
    /// The leader epochs of the offsets from `logStartOffset` to `endOffset`.
    package let epochs: [EpochStart]
    /// The segments in use, ascending. Their `used` ranges are contiguous.
    package let segments: [RemoteSegment]
    /// The segments that have left the log. They are kept until they expire.
    package let abandoned: [CatalogBranch]
    /// Below this offset, a replica may have deleted records that the store was not meant to keep.
    /// Above it, records that are in neither tier mean that the store has lost a catalog.
    package let discardedEnd: Offset
    /// Whether the segments are a copy of a log that stays whole on local disk.
    package let isBackup: Bool
    /// The objects that hold the older entries; empty unless the catalog was loaded or encoded.
    package let pages: [CatalogPage]
    /// The indexes of the `segments` that have aborted transactions, ascending.
    private let withAborts: [Int]

    package init(
        topic: String, topicID: KafkaUUID, partition: Int32, version: CatalogVersion,
        writtenMs: Int64, logStartOffset: Offset, epochs: [EpochStart], segments: [RemoteSegment],
        abandoned: [CatalogBranch] = [], discardedEnd: Offset = .zero, isBackup: Bool = false,
        pages: [CatalogPage] = []
    ) {
        self.topic = topic
        self.topicID = topicID
        self.partition = partition
        self.version = version
        self.writtenMs = writtenMs
        self.logStartOffset = logStartOffset
        self.epochs = epochs
        self.segments = segments
        self.abandoned = abandoned
        self.isBackup = isBackup
        self.pages = pages
        self.discardedEnd = discardedEnd
        withAborts = segments.indices.filter { !segments[$0].indexes.transaction.isEmpty }
    }

    /// Returns the index of the first segment from `index` that has aborted transactions, or the
    /// number of segments if there is none.
    func firstWithAborts(from index: Int) -> Int {
        let position = withAborts.partitionPoint { $0 < index }
        return position < withAborts.count ? withAborts[position] : segments.count
    }

    /// Creates the catalog with which an operator accepts the loss of all of a partition's objects.
    package static func acceptingLoss(
        topic: String, _ layout: BucketLayout, generation: Int32
    ) -> Catalog {
        Catalog(
            topic: topic, topicID: layout.topicID, partition: layout.partition,
            version: CatalogVersion(writer: .restore(generation: generation), sequence: 0),
            writtenMs: 0, logStartOffset: .zero, epochs: [], segments: [],
            discardedEnd: Offset(.max))
    }

    /// Whether this is the result of `acceptingLoss`.
    package var acceptsLoss: Bool { discardedEnd == Offset(.max) }

    /// The keys of the partition's objects.
    package var layout: BucketLayout { BucketLayout(topicID: topicID, partition: partition) }

    /// The keys of this catalog, its pages and all objects of its segments, abandoned or not.
    package var referencedKeys: Set<String> {
        var keys = Set(pages.map(\.key))
        keys.insert(layout.catalogKey(version))
        for segment in segments + abandoned.flatMap(\.segments) {
            keys.formUnion(segment.objectKeys)
        }
        return keys
    }

    /// Returns the keys that are not in `referencedKeys`, without the memory for that set.
    package func unreferencedKeys(among keys: [String]) -> [String] {
        let own = Set(pages.map(\.key) + [layout.catalogKey(version)])
        // Each commit checks the earlier catalog, which needs no search among the segments.
        let hasSegments = keys.contains { key in
            RemoteSegment.suffixes.contains(where: key.hasSuffix)
        }
        let named = hasSegments ? [segments] + abandoned.map(\.segments) : []
        let stems = Set(named.joined().lazy.map(\.key))
        return keys.filter { key in
            guard let suffix = RemoteSegment.suffixes.first(where: { key.hasSuffix($0) }) else {
                return !own.contains(key)
            }
            return !stems.contains(String(key.dropLast(suffix.count)))
        }
    }

    /// The offset after the last uploaded record; the log start offset if there are no segments.
    package var endOffset: Offset { segments.last?.used.upperBound ?? logStartOffset }

    /// Returns the index of the segment that is used for `offset`, or `nil` if there is none.
    package func segmentIndex(of offset: Offset) -> Int? { segments.index(holding: offset) }
}

/// Segments of a history that an unclean election, a lost disk, a rollback or a restore replaced.
package struct CatalogBranch: Equatable, Sendable {
    /// When the segments left the log, in ms since 1970.
    package var sinceMs: Int64
    /// The leader epochs of the segments' offsets.
    package var epochs: [EpochStart]
    /// The segments, ascending. Their `used` ranges are contiguous.
    package var segments: [RemoteSegment]

    package init(sinceMs: Int64, epochs: [EpochStart], segments: [RemoteSegment]) {
        self.sinceMs = sinceMs
        self.epochs = epochs
        self.segments = segments
    }
}

/// An immutable object with consecutive entries, which successive catalogs share.
package struct CatalogPage: Equatable, Sendable {
    package let key: String
    package let segments: [RemoteSegment]
}

extension [RemoteSegment] {
    /// The first offset at which an entry does not continue the previous one; `nil` if all do.
    var discontinuity: Offset? {
        zip(self, dropFirst()).first { $0.0.used.upperBound != $0.1.used.lowerBound }?.0.used
            .upperBound
    }

    /// Returns the index of the segment that is used for `offset`. The segments must be ascending.
    func index(holding offset: Offset) -> Int? {
        let index = partitionPoint { $0.used.upperBound <= offset }
        return index < count && self[index].used.contains(offset) ? index : nil
    }
}
