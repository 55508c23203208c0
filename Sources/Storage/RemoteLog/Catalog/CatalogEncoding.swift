import KafkaText
import KafkaWire
import LogStorage

/// The objects that store a catalog.
///
/// Runs of `pageSize` entries move to pages, so that the cost of a write does not grow with the
/// number of segments.
package struct CatalogEncoding {
    /// The number of entries in a page.
    package static let pageSize = 256

    /// The catalog, with its `pages` set.
    package private(set) var catalog: Catalog
    /// The pages that must be written before the catalog's own object.
    package private(set) var newPages: [(key: String, bytes: [UInt8])] = []
    /// The content of the catalog's own object.
    package private(set) var bytes: [UInt8] = []
    private var pages: [CatalogPage] = []

    /// Encodes a catalog.
    ///
    /// - Parameter stored: Pages that exist in the store and are not about to be deleted.
    package init(_ catalog: Catalog, reusing stored: [CatalogPage] = [], pageSize: Int = pageSize) {
        self.catalog = catalog
        let segments = entries(catalog.segments, stored, pageSize)
        var branches: [JSONValue] = []
        for branch in catalog.abandoned {
            let segments = entries(branch.segments, stored, pageSize)
            branches.append([
                "sinceMs": .integer(branch.sinceMs), "epochs": Self.json(branch.epochs),
                "segments": segments,
            ])
        }
        bytes = StoredJSON.encode([
            ("topic", .string(catalog.topic)), ("topicId", .string(catalog.topicID.description)),
            ("partition", .integer(catalog.partition)), ("writtenMs", .integer(catalog.writtenMs)),
            ("backup", .boolean(catalog.isBackup)),
            ("logStartOffset", .integer(catalog.logStartOffset.rawValue)),
            ("discardedEnd", .integer(catalog.discardedEnd.rawValue)),
            ("epochs", Self.json(catalog.epochs)), ("segments", segments),
            ("abandoned", .array(branches)),
        ])
        self.catalog = Catalog(
            topic: catalog.topic, topicID: catalog.topicID, partition: catalog.partition,
            version: catalog.version, writtenMs: catalog.writtenMs,
            logStartOffset: catalog.logStartOffset, epochs: catalog.epochs,
            segments: catalog.segments, abandoned: catalog.abandoned,
            discardedEnd: catalog.discardedEnd, isBackup: catalog.isBackup, pages: pages)
    }

    /// The key of the catalog's own object.
    package var key: String { catalog.layout.catalogKey(catalog.version) }

    /// Returns a list of segments and of references to pages.
    private mutating func entries(
        _ segments: [RemoteSegment], _ stored: [CatalogPage], _ pageSize: Int
    ) -> JSONValue {
        var entries: [JSONValue] = []
        var next = 0
        for page in stored {
            guard let range = Self.range(of: page, in: segments), range.lowerBound >= next else {
                continue
            }
            entries += paged(segments[next..<range.lowerBound], pageSize)
            entries.append(reference(page, skipping: page.segments.count - range.count))
            next = range.upperBound
        }
        return .array(entries + paged(segments[next...], pageSize))
    }

    /// Returns the indexes of a page's entries in `segments`. Its first entries may have expired.
    private static func range(of page: CatalogPage, in segments: [RemoteSegment]) -> Range<Int>? {
        guard let last = page.segments.last,
            let index = segments.index(holding: last.used.lowerBound)
        else { return nil }
        let range = max(0, index + 1 - page.segments.count)..<index + 1
        return segments[range].elementsEqual(page.segments.suffix(range.count)) ? range : nil
    }

    private mutating func paged(_ segments: ArraySlice<RemoteSegment>, _ size: Int) -> [JSONValue] {
        var entries: [JSONValue] = []
        var rest = segments
        while rest.count >= size {
            let page = CatalogPage(
                key: catalog.layout.pageKey(catalog.version, index: newPages.count),
                segments: Array(rest.prefix(size)))
            let list = JSONValue.array(page.segments.map { Self.json($0) })
            newPages.append((page.key, StoredJSON.encode([("segments", list)])))
            entries.append(reference(page, skipping: 0))
            rest = rest.dropFirst(size)
        }
        return entries + rest.map { Self.json($0) }
    }

    private mutating func reference(_ page: CatalogPage, skipping count: Int) -> JSONValue {
        pages.append(page)
        let name = page.key.dropFirst(catalog.layout.catalogsPrefix.count)
        return ["page": .string(String(name)), "skip": .integer(count)]
    }

    private static func json(_ epochs: [EpochStart]) -> JSONValue {
        .array(
            epochs.map { entry -> JSONValue in
                [
                    "epoch": .integer(entry.epoch.rawValue),
                    "startOffset": .integer(entry.startOffset.rawValue),
                ]
            })
    }

    private static func json(_ segment: RemoteSegment) -> JSONValue {
        func range(_ range: Range<Int>) -> JSONValue {
            [.integer(range.lowerBound), .integer(range.upperBound)]
        }
        func offsets(_ range: Range<Offset>) -> JSONValue {
            [.integer(range.lowerBound.rawValue), .integer(range.upperBound.rawValue)]
        }
        let indexes = segment.indexes
        var object: JSONObject = [
            "key": .string(segment.key), "offsets": offsets(segment.offsets),
            "used": offsets(segment.used), "size": .integer(segment.size),
            "maxTimestamp": .integer(segment.maxTimestamp), "offsetIndex": range(indexes.offset),
            "timeIndex": range(indexes.timestamp), "producers": range(indexes.producerSnapshot),
            "epochs": range(indexes.leaderEpoch), "aborts": range(indexes.transaction),
        ]
        if segment.isCompressed { object["compressed"] = true }
        if let fingerprint = segment.fingerprint { object["fingerprint"] = .integer(fingerprint) }
        if let checksums = segment.indexChecksums {
            object["indexCrcs"] = .array(checksums.map { JSONValue.integer($0) })
        }
        return .object(object)
    }
}
