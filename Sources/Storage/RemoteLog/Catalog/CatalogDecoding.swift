import KafkaText
import KafkaWire
import LogStorage

/// A catalog's own object, whose pages have not been read yet.
package struct CatalogDecoding {
    /// The maximum number of segments in a catalog, including abandoned ones.
    package static let maxSegments = 4_000_000

    private let root: StoredJSON
    private let layout: BucketLayout
    private let version: CatalogVersion
    /// The keys of the pages that `catalog(pages:)` needs.
    package private(set) var pageKeys: [String] = []

    /// Parses the object with this key.
    ///
    /// - Throws: `corrupt` if it is malformed, `rejected` if its format version is unknown.
    package init(_ bytes: [UInt8], key: String) throws(StoreError) {
        let root = try StoredJSON(decoding: bytes, key: key)
        guard let (layout, entry) = BucketLayout.parse(key), case .catalog(let version) = entry,
            try root.uuid("topicId") == layout.topicID,
            try root.integer("partition") as Int32 == layout.partition
        else { throw root.corrupt("it is not a catalog of the partition in its key") }
        self.root = root
        self.layout = layout
        self.version = version
        for list in try [root] + root.objects("abandoned") {
            for entry in try list.objects("segments") {
                if let key = try pageKey(entry) { pageKeys.append(key) }
            }
        }
    }

    /// Parses the page with this key.
    package static func page(_ bytes: [UInt8], key: String) throws(StoreError) -> CatalogPage {
        var segments: [RemoteSegment] = []
        for entry in try StoredJSON(decoding: bytes, key: key).objects("segments") {
            segments.append(try segment(entry))
        }
        return CatalogPage(key: key, segments: segments)
    }

    /// Returns the catalog, given its pages by key.
    package func catalog(
        pages: [String: CatalogPage], maxSegments: Int = maxSegments
    ) throws(StoreError) -> Catalog {
        var budget = maxSegments
        let segments = try segments(of: root, pages, &budget)
        var abandoned: [CatalogBranch] = []
        for branch in try root.objects("abandoned") {
            abandoned.append(
                CatalogBranch(
                    sinceMs: try branch.integer("sinceMs"), epochs: try Self.epochs(of: branch),
                    segments: try self.segments(of: branch, pages, &budget)))
        }
        let start = Offset(try root.integer("logStartOffset") as Int64)
        guard start >= .zero, start <= segments.last?.used.upperBound ?? start else {
            throw root.invalid("logStartOffset")
        }
        return Catalog(
            topic: try root.string("topic"), topicID: layout.topicID, partition: layout.partition,
            version: version, writtenMs: try root.integer("writtenMs"), logStartOffset: start,
            epochs: try Self.epochs(of: root), segments: segments, abandoned: abandoned,
            discardedEnd: Offset(try root.integer("discardedEnd") as Int64),
            isBackup: root.value["backup"]?.boolean == true,
            pages: pageKeys.compactMap { pages[$0] })
    }

    private func pageKey(_ entry: StoredJSON) throws(StoreError) -> String? {
        guard entry.value["page"] != nil else { return nil }
        let name = try entry.string("page")
        guard case .page? = BucketLayout.entry(named: name[...].utf8) else {
            throw entry.invalid("page")
        }
        return layout.catalogsPrefix + name
    }

    private func segments(
        of list: StoredJSON, _ pages: [String: CatalogPage], _ budget: inout Int
    ) throws(StoreError) -> [RemoteSegment] {
        var segments: [RemoteSegment] = []
        for entry in try list.objects("segments") {
            if let key = try pageKey(entry) {
                let skip: UInt32 = try entry.integer("skip")
                guard let page = pages[key] else { throw entry.invalid("page") }
                segments += page.segments.dropFirst(Int(skip))
            } else {
                segments.append(try Self.segment(entry))
            }
            guard segments.count <= budget else {
                throw list.corrupt("it has more than \(Self.maxSegments) segments")
            }
        }
        budget -= segments.count
        if let offset = segments.discontinuity {
            throw list.corrupt("its segments are not contiguous at offset \(offset)")
        }
        return segments
    }

    private static func epochs(of list: StoredJSON) throws(StoreError) -> [EpochStart] {
        var epochs: [EpochStart] = []
        for entry in try list.objects("epochs") {
            let epoch = LeaderEpoch(try entry.integer("epoch") as Int32)
            let start = Offset(try entry.integer("startOffset") as Int64)
            guard epoch > epochs.last?.epoch ?? LeaderEpoch.none,
                start > epochs.last?.startOffset ?? Offset(-1)
            else { throw list.invalid("epochs") }
            epochs.append(EpochStart(epoch: epoch, startOffset: start))
        }
        return epochs
    }

    private static func segment(_ entry: StoredJSON) throws(StoreError) -> RemoteSegment {
        func range(_ name: String) throws(StoreError) -> Range<Int> {
            guard let pair = entry.value[name]?.array, pair.count == 2, let low = pair[0].integer,
                let high = pair[1].integer, low >= 0, low <= high
            else { throw entry.invalid(name) }
            return low..<high
        }
        func offsets(_ name: String) throws(StoreError) -> Range<Offset> {
            let numbers = try range(name)
            return Offset(Int64(numbers.lowerBound))..<Offset(Int64(numbers.upperBound))
        }
        let all = try offsets("offsets")
        let used = try offsets("used")
        guard !used.isEmpty, used.clamped(to: all) == used else { throw entry.invalid("used") }
        let size: UInt32 = try entry.integer("size")
        var segment = RemoteSegment(
            key: try entry.string("key"), offsets: all, used: used, size: Int(size),
            maxTimestamp: try entry.integer("maxTimestamp"),
            indexes: RemoteSegment.Indexes(
                offset: try range("offsetIndex"), timestamp: try range("timeIndex"),
                producerSnapshot: try range("producers"), leaderEpoch: try range("epochs"),
                transaction: try range("aborts")),
            isCompressed: entry.value["compressed"]?.boolean == true)
        if entry.value["fingerprint"] != nil {
            segment.fingerprint = try entry.integer("fingerprint") as UInt32
        }
        if let list = entry.value["indexCrcs"] {
            let checksums = list.array?.compactMap { $0.int64.flatMap { UInt32(exactly: $0) } }
            guard let checksums, checksums.count == list.array?.count,
                checksums.count == segment.indexes.partCount
            else { throw entry.invalid("indexCrcs") }
            segment.indexChecksums = checksums
        }
        return segment
    }
}
