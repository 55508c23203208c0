import KafkaProtocol
import KafkaWire

/// The metadata that a restore needs, without secrets. The plan of a restore is the backup of the
/// new cluster before its first metadata record.
package struct ClusterBackup: Equatable, Sendable {
    package struct Topic: Equatable, Sendable {
        package var name: String
        package var id: KafkaUUID
        /// The configs that are set on the topic.
        package var configs: [String: String]
        /// The partitions, by index.
        package var partitions: [Partition]
        /// The grace period in ms with which the topic's deletion was requested, if it was.
        package var graceMs: Int64?

        package init(
            name: String, id: KafkaUUID, configs: [String: String], partitions: [Partition],
            graceMs: Int64? = nil
        ) {
            self.name = name
            self.id = id
            self.configs = configs
            self.partitions = partitions
            self.graceMs = graceMs
        }
    }

    package struct Partition: Equatable, Sendable {
        /// The brokers, the preferred leader first.
        package var replicas: [Int32]
        package var leaderEpoch: Int32
        /// In a plan, the data from which the replicas are built; `nil` if there is none.
        package var source: Source?

        package init(replicas: [Int32], leaderEpoch: Int32, source: Source? = nil) {
            self.replicas = replicas
            self.leaderEpoch = leaderEpoch
            self.source = source
        }
    }

    /// The catalog from which a partition is restored.
    package struct Source: Equatable, Sendable {
        package let version: CatalogVersion
        /// The catalog's log start offset and end offset.
        package let offsets: Range<Offset>
        /// The largest timestamp of the last segment; -1 if there is none.
        package let maxTimestamp: Int64
        /// The end at the recovery point, if it is earlier. No restored position is above it.
        package var positionLimit: Offset?
        /// The records that each replica appends after those of the catalog.
        package var appended: [AppendedRecord] = []

        package init(version: CatalogVersion, offsets: Range<Offset>, maxTimestamp: Int64) {
            self.version = version
            self.offsets = offsets
            self.maxTimestamp = maxTimestamp
        }
    }

    /// A record that a restore adds to a coordinator's or the schema registry's topic.
    package struct AppendedRecord: Equatable, Sendable {
        package let key: [UInt8]
        package let value: [UInt8]

        package init(key: [UInt8], value: [UInt8]) {
            self.key = key
            self.value = value
        }
    }

    package var clusterID: String
    /// The last committed metadata offset that the backup includes; 0 in a plan.
    package var metadataOffset: Int64
    /// The first producer id that was not allocated.
    package var nextProducerID: Int64 = 0
    /// The ids of the registered brokers, ascending.
    package var brokers: [Int32] = []
    /// The topics, by name.
    package var topics: [Topic] = []
    /// Feature levels, ACLs, quotas, and the configs of resources other than topics.
    package var records: [MetadataRecord] = []
    /// Descriptions of the items that were omitted and, in a plan, of other differences from the
    /// lost cluster.
    package var omitted: [String] = []
    /// In a plan, the positions that may be ahead of the restored records, the transactions that
    /// may be incomplete, and their causes. It is empty if the restored cluster is consistent.
    package var warnings: [String] = []
    /// In a plan, the options that selected its records. Releases without recovery points set none.
    package var choices: [String] = []
    /// In a plan, when its recovery point was taken, in ms since 1970.
    package var recoveryPointMs: Int64?

    package init(clusterID: String, metadataOffset: Int64) {
        self.clusterID = clusterID
        self.metadataOffset = metadataOffset
    }

    /// Returns whether both backups restore the same cluster, whatever their offsets.
    package func hasSameContent(as other: ClusterBackup) -> Bool {
        var moved = other
        moved.metadataOffset = metadataOffset
        return moved == self
    }
}

extension StoreClient {
    /// Reads a backup, and parses it in the background.
    package func load(_ backup: ClusterObjects.Backup, then: @escaping Then<ClusterBackup>) {
        let key = backup.key
        get(key) { result in
            let parse: @Sendable () -> Result<ClusterBackup, StoreError> = {
                result.tryMap { bytes throws(StoreError) in
                    try ClusterBackup(decoding: bytes, key: key)
                }
            }
            scheduler.inBackground(parse, then: then)
        }
    }

    /// Encodes a backup in the background, and writes it as `entry`.
    package func put(
        _ backup: ClusterBackup, as entry: ClusterObjects.Backup, then: @escaping Then<Void>
    ) {
        let encode: @Sendable () -> Result<[UInt8], StoreError> = {
            Result { () throws(StoreError) in try backup.encoded() }
        }
        scheduler.inBackground(encode) { result in
            result.continuing(then) { put(entry.key, [.bytes($0)], then: then) }
        }
    }
}
