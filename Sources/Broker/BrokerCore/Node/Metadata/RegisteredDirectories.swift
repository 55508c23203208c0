import ClusterController
import KafkaProtocol
import KafkaWire
import LogStorage
import MetadataQuorum

/// The directory IDs that the metadata on disk names for one broker. Its registration omits the
/// directories that have failed, but their replicas still name them.
struct RegisteredDirectories {
    private let broker: Int32
    private var registered: [KafkaUUID] = []
    /// The broker's index among the replicas of each of its partitions, and its directory.
    private var replicas: [ReplicaKey: (index: Int, directory: KafkaUUID)] = [:]

    /// Reads the node's metadata log, including records that are not committed.
    init(_ options: NodeOptions, _ fileSystem: any FileSystem) throws(QuorumError) {
        broker = options.nodeID.rawValue
        try StoredRecords.forEach(in: options.metadataDirectory, fileSystem) { apply($0) }
    }

    /// The IDs, without the reserved ones.
    var ids: Set<KafkaUUID> {
        Set(replicas.values.map(\.directory)).union(registered)
            .filter { !DirectoryID.isReserved($0) }
    }

    private mutating func apply(_ record: MetadataRecord) {
        switch record {
        case .registerBrokerRecord(let registration) where registration.brokerID == broker:
            registered = registration.logDirs
        case .partitionRecord(let partition):
            let key = ReplicaKey(topicID: partition.topicID, partition: partition.partitionID)
            assign(key, at: partition.replicas.firstIndex(of: broker), partition.directories)
        case .partitionChangeRecord(let change):
            let key = ReplicaKey(topicID: change.topicID, partition: change.partitionID)
            var index = replicas[key]?.index
            if let changed = change.replicas { index = changed.firstIndex(of: broker) }
            assign(key, at: index, change.directories ?? [])
        case .removeTopicRecord(let topic):
            replicas = replicas.filter { $0.key.topicID != topic.topicID }
        default: break
        }
    }

    private mutating func assign(_ key: ReplicaKey, at index: Int?, _ directories: [KafkaUUID]) {
        guard let index else {
            replicas[key] = nil
            return
        }
        let kept = replicas[key]?.directory ?? DirectoryID.unassigned
        replicas[key] = (index, index < directories.count ? directories[index] : kept)
    }
}
