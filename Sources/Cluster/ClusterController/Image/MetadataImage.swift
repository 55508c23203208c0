import KafkaProtocol
import KafkaWire

/// The cluster state after replaying a prefix of the metadata log. It is immutable once published.
///
/// Only `replay` changes it, whether on the leader, on a follower or after a restart. A copy shares
/// all storage with the original, and a later change clones only small pieces (`SortedMap`).
public struct MetadataImage: Equatable, Sendable {
    public internal(set) var features = FeaturesImage()
    public internal(set) var brokers = BrokersImage()
    public internal(set) var controllers: [Int32: ControllerRegistration] = [:]
    public internal(set) var topics = TopicsImage()
    public internal(set) var configs = ConfigsImage()
    public internal(set) var quotas = ClientQuotasImage()
    public internal(set) var security = SecurityImage()
    /// The first unallocated producer id, or -1 before the first block is allocated.
    public internal(set) var nextProducerID: Int64 = -1
    /// The open metadata transaction, with the state before it began (KIP-868).
    var transaction: MetadataTransaction?

    /// The image before any record.
    public static let empty = MetadataImage()

    /// The `metadata.version` at which records are written: the finalized one, or the minimum if
    /// there is none yet.
    public var metadataVersion: MetadataVersion { features.metadataVersion ?? .minimum }

    /// Whether a metadata transaction is open. If so, the image must not be published or
    /// snapshotted.
    public var isInTransaction: Bool { transaction != nil }

    /// The image without the records of an open transaction.
    public var committed: MetadataImage { transaction?.image ?? self }

    /// All registrations in ascending order of id, copied on each access.
    public var sortedBrokers: [BrokerRegistration] { Array(brokers.values) }

    public var sortedControllers: [ControllerRegistration] {
        controllers.values.sorted { $0.id < $1.id }
    }

    /// The number of partitions, config resources, quota entities, ACLs, credentials and tokens.
    package var entryCount: Int {
        topics.partitionCount + configs.count + quotas.count + security.acls.count
            + security.scram.count + security.delegationTokens.count
    }

    /// Indexes the partitions by broker, in this image and those that replay derives from it, so
    /// that a decision about a broker visits only its partitions. Only a controller needs this.
    public mutating func indexReplicas() { topics.indexReplicas() }

    /// The options that determine the format of new records.
    var recordOptions: RecordOptions {
        RecordOptions(
            version: metadataVersion, eligibleLeaderReplicas: features.keepsEligibleLeaders)
    }
}

/// An open metadata transaction, holding the state that an abort restores.
final class MetadataTransaction: Equatable, Sendable {
    let name: String?
    let image: MetadataImage
    let delta: MetadataDelta

    init(name: String?, image: MetadataImage, delta: MetadataDelta) {
        self.name = name
        self.image = image
        self.delta = delta
    }

    static func == (a: MetadataTransaction, b: MetadataTransaction) -> Bool {
        a === b || (a.name == b.name && a.image == b.image)
    }
}
