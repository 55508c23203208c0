import ClusterController
import KafkaConfig
import KafkaProtocol
import KafkaWire
import LogStorage
import MetadataQuorum
import TieredStorage

/// The parts of the metadata on disk that a node needs before it changes any file.
struct StoredMetadata {
    /// The records that an empty metadata log starts with; `nil` if the directory has none.
    let bootstrap: [MetadataRecord]?
    /// Whether the log can be opened without a repair.
    private(set) var isIntact = false
    private var topicNames: [KafkaUUID: String] = [:]
    /// By topic, the value of `remote.storage.enable` where it is set.
    private var remoteStorage: [String: ConfigSet] = [:]
    private var featureLevels: [String: Int16] = [:]

    /// Reads the metadata log in `directory`, including records that are not committed.
    ///
    /// - Throws: if a record is of an unknown type or version, or a file cannot be read.
    init(in directory: String, _ fileSystem: any FileSystem, isAlone: Bool) throws(NodeError) {
        do throws(QuorumError) {
            bootstrap = try QuorumFormat.readBootstrap(in: directory, fileSystem)
            isIntact = try StoredRecords.forEach(in: directory, fileSystem, isAlone: isAlone) {
                apply($0)
            }
        } catch .corrupt(let path, let reason) {
            throw NodeError(
                "\(path) is damaged or was written by a newer version of Kafka: \(reason). "
                    + "No file was changed; start the version that wrote it, or restore the file")
        } catch {
            if case .lostRecords = error { throw NodeError(error.description) }
            throw NodeError("cannot read the metadata log in \(directory): \(error)")
        }
        guard featureLevels.isEmpty else { return }
        for record in bootstrap ?? [] { apply(record) }
    }

    private mutating func apply(_ record: MetadataRecord) {
        switch record {
        case .topicRecord(let topic): topicNames[topic.topicID] = topic.name
        case .removeTopicRecord(let topic):
            if let name = topicNames.removeValue(forKey: topic.topicID) {
                remoteStorage[name] = nil
            }
        case .configRecord(let config)
        where config.resourceType == ConfigResourceType.topic.rawValue
            && config.name == TieredTopics.configKey.name:
            remoteStorage[config.resourceName] = config.value.map { [config.name: $0] }
        case .featureLevelRecord(let feature): featureLevels[feature.name] = feature.featureLevel
        default: break
        }
    }

    /// Returns the replicas on disk that may have remote segments, if the node has no store.
    func replicasLackingStore(
        _ tiered: TieredTopics, _ environment: NodeEnvironment
    ) -> [TieredStorageTraces.Replica] {
        guard environment.stores.own == nil else { return [] }
        func wasTiered(_ replica: TieredStorageTraces.Replica) -> Bool {
            do throws(FileError) {
                return try replica.hasRemoteStart(in: environment.fileSystem)
            } catch {
                // Opening the directory runs into the same error and reports it.
                return false
            }
        }
        let known = Set(topicNames.values)
        return tiered.traces.replicas.filter { replica in
            let topic = replica.partition.topic
            // A broker's copy of the metadata log can be missing or behind. Read-only topics leave
            // the same traces, so a node with a source store waits for the metadata.
            guard known.contains(topic) else {
                return environment.stores.source == nil
                    && (tiered.traces.checkpointedTopics.contains(topic) || wasTiered(replica))
            }
            guard remoteStorage[topic]?.flagIfSet(TieredTopics.configKey) == true else {
                return false
            }
            return tiered.contains(topic) { remoteStorage[$0] ?? [:] } || wasTiered(replica)
        }
    }

    /// Returns `supported`, extended to the stored feature levels, so that the node can register in
    /// its own cluster. Every stored record is decoded, so a level alone need not prevent startup.
    func admittingStoredLevels(_ supported: [String: VersionRange]) -> [String: VersionRange] {
        var ranges = supported
        for (name, level) in featureLevels where level > 0 {
            ranges[name, default: .disabled].max = max(ranges[name]?.max ?? 0, level)
        }
        return ranges
    }
}
