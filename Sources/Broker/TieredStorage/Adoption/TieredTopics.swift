import ClusterController
import KafkaConfig
import KafkaWire
import LogStorage
import PartitionCells

/// Identifies the topics that may have remote segments (KIP-405), which a node without a remote
/// store must not open.
///
/// Opening such a log raises its start to the first local segment and truncates its leader epochs,
/// after which the remote segments are deleted. `remote.storage.enable=true` alone is not enough:
/// Martlet 0.1.0 accepted that config and kept all records locally.
package struct TieredTopics {
    /// The topic config that enables tiered storage.
    package static let configKey = ConfigKey.remoteStorageEnable
    /// The topic in which Kafka tracks remote segments.
    package static let metadataTopic = TopicName.remoteLogMetadata

    /// The evidence of tiered storage use that was found in the log directories at startup.
    package private(set) var traces = TieredStorageTraces()

    /// Reads the log directories without changing them.
    package init(directories: [String], _ fileSystem: any FileSystem) {
        for directory in directories {
            do throws(LogDirectoryError) {
                try traces.read(directory, in: fileSystem)
            } catch {
                // Opening the directory runs into the same error and reports it. It must not keep
                // the other directories from serving.
            }
        }
    }

    /// Whether `topic` may have remote segments.
    ///
    /// - Parameter configs: returns the configs that are set for a topic.
    package func contains(_ topic: String, configs: (String) -> ConfigSet) -> Bool {
        guard configs(topic).flagIfSet(Self.configKey) == true else { return false }
        // Kafka creates its metadata topic with the key set to false; a client that auto-creates a
        // topic of that name does not.
        return configs(Self.metadataTopic)[Self.configKey] != nil || traces.hasIndexCache
            || traces.checkpointedTopics.contains(topic)
    }

    /// Returns the reason why a node with these replicas does not start; `nil` if there are none.
    package static func startFailure(_ replicas: [TieredStorageTraces.Replica]) -> String? {
        guard let first = replicas.first else { return nil }
        let topics = Set(replicas.map(\.partition.topic)).sorted().joined(separator: ", ")
        return "\(first.path) may have segments in remote storage, but this node has no remote "
            + "store (topics with \(configKey)=true: \(topics)). Set martlet.remote.storage to the "
            + "store's location. To stop using the store, first set \(configKey)=false and "
            + "remote.log.delete.on.disable=true on these topics, which deletes their remote "
            + "records"
    }

    /// Returns whether `topic` needs a remote store that this node does not have.
    package func lacksStore(for topic: String, in image: MetadataImage, _ stores: RemoteStores)
        -> Bool
    {
        let configs = image.configs[.topic(topic)]
        if configs[.martletRemoteSourceTopic] != nil { return stores.source == nil }
        guard stores.own == nil else { return false }
        // The controller sets the owner before any broker uploads a segment.
        if image.configs[.allBrokers][.martletRemoteOwner] != nil {
            return configs.flagIfSet(Self.configKey) == true
        }
        return contains(topic) { image.configs[.topic($0)] }
    }

    /// Returns why this node must not open its logs according to the committed metadata, if at all.
    package func missingStoreFailure(_ controller: Controller, _ stores: RemoteStores) -> String? {
        let image = controller.image
        // A read-only topic has no records on this node that opening it could lose.
        return Self.startFailure(
            traces.replicas.filter {
                let topic = $0.partition.topic
                return lacksStore(for: topic, in: image, stores)
                    && controller.topicConfigs(of: topic).flag(Self.configKey)
            })
    }
}
