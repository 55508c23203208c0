package import MartletClient
import SchemaLanguages

/// The configuration of a schema registry.
package struct RegistrySettings: Sendable {
    package var network: NetworkSettings
    /// `kafkastore.topic`: the topic that stores the registry's state.
    package var topic = defaultTopic
    /// The conventional topic name of schema registries.
    package static let defaultTopic = "_schemas"
    /// `kafkastore.topic.replication.factor`, used when creating the topic and capped at the broker
    /// count.
    package var replicationFactor = 3
    /// `kafkastore.init.timeout.ms`: how long a request waits for the topic to be read.
    package var startTimeout = Duration.seconds(60)
    /// The timeout for writing a change to the registry's topic and reading it back.
    package var writeTimeout = Duration.seconds(30)
    /// `schema.compatibility.level`: the level of subjects for which none is configured.
    package var defaultLevel = CompatibilityLevel.backward

    package init(network: NetworkSettings) {
        self.network = network
        // A broker would replace a deleted topic by one whose retention deletes schemas.
        self.network.createsTopics = false
    }

    var partition: TopicPartition { TopicPartition(topic: topic, partition: 0) }
    /// The transactional ID that all registries on the topic share. Only the last one to initialize
    /// it can write.
    var transactionalID: String { "martlet-schema-registry-\(topic)" }
}
