import KafkaWire
import LogStorage

/// The value of `martlet.remote.source.topic`: `name`, or `name:id` once the topic's id is known.
///
/// The id keeps a read-only topic from serving a later topic of the same name at its old offsets.
package struct SourceTopic: Equatable, Sendable, CustomStringConvertible {
    /// The topic config.
    package static let key = "martlet.remote.source.topic"

    package let name: String
    package let id: KafkaUUID?

    package init(name: String, id: KafkaUUID?) {
        self.name = name
        self.id = id
    }

    /// Parses `description`. A string without a valid id is a name.
    package init(_ text: String) {
        guard let colon = text.lastIndex(of: ":"),
            let id = KafkaUUID(String(text[colon...].dropFirst()))
        else {
            self.init(name: text, id: nil)
            return
        }
        self.init(name: String(text[..<colon]), id: id)
    }

    package var description: String { id.map { "\(name):\($0)" } ?? name }
}

/// A partition in another cluster's store, as of one of its catalogs.
package struct SourcePartition: Sendable {
    package let catalog: Catalog
    /// From the log start offset to the last stable offset of the uploaded records. The
    /// transactions below it have their markers in the store.
    package let stableOffsets: Range<Offset>

    /// Creates a partition of which nothing is uploaded.
    package init(empty topic: String, id: KafkaUUID, partition: Int32) {
        let catalog = Catalog(
            topic: topic, topicID: id, partition: partition, version: AdoptionScan.version,
            writtenMs: 0, logStartOffset: .zero, epochs: [], segments: [])
        self.init(catalog, stableEnd: .zero)
    }

    private init(_ catalog: Catalog, stableEnd: Offset) {
        self.catalog = catalog
        stableOffsets = catalog.logStartOffset..<max(catalog.logStartOffset, stableEnd)
    }

    /// Loads a partition, or `nil` if it has no catalog. If the catalog is still that of `known`,
    /// this takes one request.
    package static func load(
        _ partition: Int32, of topicID: KafkaUUID, known: SourcePartition?,
        from client: StoreClient,
        then: @escaping StoreClient.Then<SourcePartition?>
    ) {
        CatalogLoader(client, topicID: topicID, partition: partition).newest(known: known?.catalog)
        {
            $0.continuing(then) { catalog in
                guard let catalog else { return then(.success(nil)) }
                if catalog === known?.catalog { return then(.success(known)) }
                // The snapshot of a segment that was cut describes records beyond the log's end.
                let last = catalog.segments.last { $0.used.upperBound == $0.offsets.upperBound }
                guard let last else {
                    return then(.success(SourcePartition(catalog, stableEnd: .zero)))
                }
                client.producerSnapshot(of: last) { result in
                    result.continuing(then) { snapshot in
                        let end = last.used.upperBound
                        let stableEnd = min(end, snapshot?.firstOpenOffset ?? end)
                        then(.success(SourcePartition(catalog, stableEnd: stableEnd)))
                    }
                }
            }
        }
    }

    /// Returns whether this partition still has the stable records of `earlier`, unless they have
    /// expired. An unclean election or a restore of the source can remove them.
    package func continues(_ earlier: SourcePartition) -> Bool {
        let end = earlier.stableOffsets.upperBound
        guard end > catalog.logStartOffset, !earlier.stableOffsets.isEmpty else { return true }
        func lastEpoch(_ catalog: Catalog) -> LeaderEpoch? {
            catalog.epochs.last { $0.startOffset < end }?.epoch
        }
        return catalog.endOffset >= end && lastEpoch(catalog) == lastEpoch(earlier.catalog)
    }
}
