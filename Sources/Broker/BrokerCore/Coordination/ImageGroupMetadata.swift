import ClusterController
import KafkaConfig
import KafkaCoordinators
import KafkaWire

/// The metadata image as group coordinators see it.
struct ImageGroupMetadata: GroupMetadataSource {
    let image: MetadataImage
    /// The last metadata log offset included in `image`.
    let version: Int64
    let changes: GroupTopicChanges
    let links: ConfiguredLinks

    var topicNames: [String] { image.topics.names }
    var groupVersion: Int16 { image.features.level(of: .group) }
    var streamsVersion: Int16 { image.features.level(of: .streams) }
    var shareVersion: Int16 { image.features.level(of: .share) }

    func topicChanges(since version: Int64) -> ArraySlice<GroupTopicChange>? {
        changes.since(version)
    }

    func topicID(of name: String) -> KafkaUUID? { image.topics.id(of: name) }
    func topicName(of id: KafkaUUID) -> String? { image.topics[id]?.name }
    func partitionCount(of topic: KafkaUUID) -> Int32? {
        image.topics[topic].map { Int32(clamping: $0.partitions.count) }
    }

    func racks(of topic: KafkaUUID, partition: Int32) -> [String] {
        let replicas = image.topics[topic]?[partition]?.replicas ?? []
        return replicas.compactMap { image.brokers[$0]?.rack }.sorted()
    }

    func wasLinked(_ topic: String) -> Bool { image.linkState(of: topic) != nil }
    func linkGeneration(of topic: String) -> Int32? { links.generation(ofCopy: topic, in: image) }

    func groupConfigs(of group: String) -> ConfigSet {
        image.configs[ConfigResource(.group, group)]
    }
}
