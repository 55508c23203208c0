import ClusterController
import KafkaConfig
import KafkaProtocol
import RemoteLog

extension ClusterBackup {
    /// Copies the parts of `image` that a restore needs.
    ///
    /// Only the listed types of records are copied, and only the configs whose values
    /// DescribeConfigs would return, so that no secret reaches the store.
    init(_ image: MetadataImage, clusterID: String, offset: Int64) {
        self.init(clusterID: clusterID, metadataOffset: offset)
        nextProducerID = max(0, image.nextProducerID)
        brokers = image.sortedBrokers.map(\.id)
        for record in image.snapshotRecords() {
            switch record {
            case .featureLevelRecord, .clientQuotaRecord, .accessControlEntryRecord:
                records.append(record)
            case .configRecord(let config): add(config)
            case .userScramCredentialRecord(let credential):
                let mechanism = credential.mechanism == 1 ? "SCRAM-SHA-256" : "SCRAM-SHA-512"
                omitted.append("the \(mechanism) credential of user \(credential.name)")
            default: break
            }
        }
        // A restored cluster must not contact a source before an operator has looked at it.
        for link in ConfiguredLinks(image).links.keys.sorted() {
            let key = LinkConfigs.name(of: "paused", in: link)
            let type = ConfigResourceType.broker.rawValue
            records.append(
                .configRecord(.init(resourceType: type, resourceName: "", name: key, value: "true"))
            )
        }
        let tokens = image.security.delegationTokens.count
        if tokens > 0 { omitted.append("\(tokens) delegation tokens") }
        topics = image.topics.sorted.map { topic in
            Topic(
                name: topic.name, id: topic.id,
                configs: image.configs[.topic(topic.name)].texts.filter {
                    // A restored cluster does not continue a deletion.
                    Self.isPublic($0.key, of: .topic)
                        && $0.key != ConfigKey.martletRemoteDeleting.name
                },
                partitions: topic.partitions.map { partition in
                    // A reassignment in progress is restored as if it had finished.
                    Partition(
                        replicas: partition.targetReplicas, leaderEpoch: partition.leaderEpoch)
                }, graceMs: image.markedGraceMs(of: topic.name))
        }
    }

    private mutating func add(_ config: ConfigRecord) {
        let type = ConfigResourceType(rawValue: config.resourceType)
        guard Self.isPublic(config.name, of: type) else {
            let name = config.resourceName.isEmpty ? "<default>" : config.resourceName
            let resource = "\(type.description.lowercased()) \(name)"
            return omitted.append("the config \(config.name) of \(resource)")
        }
        let state = [OwnerConfig.key, HistoryConfig.key, ConfigKey.martletRemoteGracePeriods.name]
        guard type != .topic, !state.contains(config.name) else { return }
        records.append(.configRecord(config))
    }

    /// An unknown key may be a plug-in's password.
    private static func isPublic(_ key: String, of type: ConfigResourceType) -> Bool {
        let definition: ConfigDefinition? =
            switch type {
            case .topic: TopicConfigs.definition(key)
            case .broker: BrokerConfigs.definition(key)
            case .group: GroupConfigs.definition(key)
            case .clientMetrics: ClientMetricsConfigs.definition(key)
            default: nil
            }
        return definition?.isSensitive == false
    }
}
