import ClusterController
import KafkaConfig
import KafkaProtocol
import KafkaWire
import LogStorage
import MetadataQuorum
import RemoteLog

extension AdoptionCheck {
    /// Finds the node's replicas that Apache Kafka has tiered. No file is changed.
    ///
    /// A replica is no longer found once Martlet has flushed it, so later starts need no store.
    package init(_ options: some StartingNode, _ fileSystem: any FileSystem) {
        var metadata = StoredTopics()
        do throws(QuorumError) {
            try StoredRecords.forEach(in: options.metadataDirectory, fileSystem) {
                metadata.apply($0)
            }
        } catch {
            // The node's start reports the same error before it changes a file.
            self.init([])
            return
        }
        let traces = TieredTopics(directories: options.logDirectories, fileSystem).traces
        var replicas = options.logDirectories.flatMap { directory in
            UnadoptedReplica.all(in: directory, fileSystem) { metadata.isTiered($0, traces) }
        }
        replicas.removeAll { metadata.deleted.contains($0.topicID) }
        for (index, replica) in replicas.enumerated() where !metadata.hasOneReplica(replica) {
            replicas[index].mayHaveStaleStart = true
        }
        self.init(replicas)
    }
}

/// What the metadata log on disk has recorded about tiered topics.
private struct StoredTopics {
    private var names: [KafkaUUID: String] = [:]
    private var existing: Set<String> = []
    /// By topic, the value of `remote.storage.enable` where it is set.
    private var enabled: [String: Bool] = [:]
    private var unreplicated: [KafkaUUID: Set<Int32>] = [:]
    private(set) var deleted: Set<KafkaUUID> = []

    mutating func apply(_ record: MetadataRecord) {
        switch record {
        case .topicRecord(let topic):
            names[topic.topicID] = topic.name
            existing.insert(topic.name)
        case .removeTopicRecord(let topic):
            deleted.insert(topic.topicID)
            guard let name = names.removeValue(forKey: topic.topicID) else { return }
            existing.remove(name)
            enabled[name] = nil
        case .configRecord(let config)
        where config.resourceType == ConfigResourceType.topic.rawValue
            && config.name == TieredTopics.configKey.name:
            enabled[config.resourceName] = config.value.map { text in
                let configs: ConfigSet = [config.name: text]
                return configs.flagIfSet(TieredTopics.configKey) == true
            }
        case .partitionRecord(let partition):
            assign(partition.replicas, partition.topicID, partition.partitionID)
        case .partitionChangeRecord(let change):
            if let replicas = change.replicas {
                assign(replicas, change.topicID, change.partitionID)
            }
        default: break
        }
    }

    /// Returns whether Kafka may have tiered a topic. A broker's copy of the metadata log can be
    /// missing or behind.
    func isTiered(_ topic: String, _ traces: TieredStorageTraces) -> Bool {
        let isCheckpointed = traces.checkpointedTopics.contains(topic)
        guard existing.contains(topic) else { return isCheckpointed }
        return enabled[topic] == true
            && (isCheckpointed || enabled[TopicName.remoteLogMetadata] != nil)
    }

    /// Returns whether no other broker can have led the partition since this one stopped.
    func hasOneReplica(_ replica: UnadoptedReplica) -> Bool {
        unreplicated[replica.topicID]?.contains(replica.partition.partition) == true
    }

    private mutating func assign(_ replicas: [Int32], _ topicID: KafkaUUID, _ partition: Int32) {
        if replicas.count == 1 {
            unreplicated[topicID, default: []].insert(partition)
        } else {
            unreplicated[topicID]?.remove(partition)
        }
    }
}
