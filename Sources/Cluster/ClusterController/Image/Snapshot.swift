import KafkaProtocol
import KafkaWire

extension MetadataImage {
    /// Returns the records that re-create this image when replayed on an empty one, in Kafka's
    /// snapshot order: features with `metadata.version` first, brokers, controllers, topics,
    /// configs, quotas, producer ids, ACLs, SCRAM, delegation tokens.
    ///
    /// Data that an older `version` does not support is omitted, as for a downgrade. Records of an
    /// open transaction are excluded.
    public func snapshotRecords(at version: MetadataVersion? = nil) -> [MetadataRecord] {
        let image = committed
        let version = version ?? image.metadataVersion
        let options = RecordOptions(
            version: version, eligibleLeaderReplicas: image.features.keepsEligibleLeaders)
        var records = image.featureRecords(at: version) + image.nodeRecords(at: version)
        var rest = image.configs.records.map { MetadataRecord.configRecord($0) }
        rest += image.quotas.records.map { .clientQuotaRecord($0) }
        rest += image.producerIDRecords + image.securityRecords(at: version)
        records.reserveCapacity(
            records.count + image.topics.count + image.topics.partitionCount + rest.count)
        image.appendTopicRecords(to: &records, options)
        records += rest
        return records
    }

    private func featureRecords(at version: MetadataVersion) -> [MetadataRecord] {
        // `metadata.version` is first because it determines how the remaining records are read.
        var records = [
            MetadataRecord.featureLevelRecord(
                FeatureLevelRecord(
                    name: MetadataVersion.featureName, featureLevel: version.rawValue))
        ]
        for (name, level) in features.levels.sorted(by: { $0.key < $1.key }) {
            records.append(.featureLevelRecord(FeatureLevelRecord(name: name, featureLevel: level)))
        }
        return records
    }

    private func nodeRecords(at version: MetadataVersion) -> [MetadataRecord] {
        var records = sortedBrokers.map {
            MetadataRecord.registerBrokerRecord($0.record(at: version))
        }
        if version.supportsControllerRegistration {
            records += sortedControllers.map { .registerControllerRecord($0.record) }
        }
        return records
    }

    private func appendTopicRecords(to records: inout [MetadataRecord], _ options: RecordOptions) {
        for topic in topics.sorted {
            records.append(.topicRecord(TopicRecord(name: topic.name, topicID: topic.id)))
            for partition in topic.partitions {
                records.append(.partitionRecord(partition.record(of: topic.id, options: options)))
            }
        }
    }

    private var producerIDRecords: [MetadataRecord] {
        guard nextProducerID >= 0 else { return [] }
        return [
            .producerIDsRecord(
                ProducerIDsRecord(
                    brokerID: -1, brokerEpoch: -1, nextProducerID: nextProducerID))
        ]
    }

    private func securityRecords(at version: MetadataVersion) -> [MetadataRecord] {
        var records = security.acls.values.map { MetadataRecord.accessControlEntryRecord($0) }
        if version.supportsScram {
            records += security.scram.values.map { .userScramCredentialRecord($0) }
        }
        if version.supportsDelegationTokens {
            records += security.delegationTokens.values.map { .delegationTokenRecord($0) }
        }
        return records
    }
}
