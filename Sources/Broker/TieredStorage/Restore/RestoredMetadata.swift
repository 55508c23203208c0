import ClusterController
import KafkaProtocol
import KafkaWire
import MetadataQuorum
import RemoteLog

/// The records with which a restored cluster's metadata log starts.
package struct RestoredMetadata {
    /// The first controller appends the records as one batch, which must stay below 8 MiB.
    static let maxBytes = 7_500_000

    package let records: [MetadataRecord]
    /// The image that the records produce.
    package let image: MetadataImage

    /// Creates the records of `plan`, and checks that a controller can apply them.
    ///
    /// - Parameter credentials: The SCRAM credentials of `--add-scram`.
    package init(_ plan: ClusterBackup, owner: OwnerToken, credentials: [MetadataRecord] = [])
        throws
    {
        var records = plan.records.filter { record in
            switch record {
            case .featureLevelRecord, .configRecord, .clientQuotaRecord, .accessControlEntryRecord:
                true
            default: false
            }
        }
        let features = try Self.image(of: records).features
        guard let version = features.metadataVersion else {
            throw RestoreError("The metadata backup has no metadata.version.")
        }
        guard credentials.isEmpty || version.supportsScram else {
            throw RestoreError("SCRAM requires metadata.version 3.5-IV2 or later, not \(version).")
        }
        for topic in plan.topics {
            if let flaw = TopicName.flaw(of: topic.name) { throw RestoreError(flaw + ".") }
            records += Self.records(of: topic, features)
        }
        let producerIDs = ProducerIDsRecord(
            brokerID: -1, brokerEpoch: -1, nextProducerID: plan.nextProducerID)
        records += [.producerIDsRecord(producerIDs), OwnerConfig(owner).record] + credentials
        image = try Self.image(of: records)
        self.records = records
        let size = try SnapshotContents(records: records).encoded(epoch: LeaderEpoch(0), now: 0) {
            version.version(of: $0)
        }.count
        guard size <= Self.maxBytes else {
            throw RestoreError(
                "The restored metadata has \(size) bytes, but the limit is \(Self.maxBytes).",
                remedy: "Omit the topics with the most partitions with --exclude-topic.")
        }
    }

    private static func image(of records: [MetadataRecord]) throws(RestoreError) -> MetadataImage {
        var image = MetadataImage.empty
        do throws(ReplayError) {
            try image.replay(records)
        } catch {
            throw RestoreError("The metadata backup cannot be applied: \(error).")
        }
        return image
    }

    /// Only the first replica can become a partition's first leader. The others may be restored
    /// later, or never, and join the ISR by fetching.
    private static func records(
        of topic: ClusterBackup.Topic, _ features: FeaturesImage
    ) -> [MetadataRecord] {
        var records: [MetadataRecord] = [
            .topicRecord(TopicRecord(name: topic.name, topicID: topic.id))
        ]
        for (index, partition) in topic.partitions.enumerated() {
            var record = PartitionRecord()
            record.topicID = topic.id
            record.partitionID = Int32(index)
            record.replicas = partition.replicas
            record.leaderEpoch = partition.leaderEpoch
            record.leader = PartitionImage.noLeader
            record.partitionEpoch = 0
            // With ELR, a broker's first registration would remove it from the ISR and the ELR.
            if features.keepsEligibleLeaders {
                record.lastKnownElr = Array(partition.replicas.prefix(1))
            } else {
                record.isr = Array(partition.replicas.prefix(1))
            }
            records.append(.partitionRecord(record))
        }
        for (key, value) in topic.configs.sorted(by: { $0.key < $1.key }) {
            let config = ConfigRecord(
                resourceType: ConfigResourceType.topic.rawValue, resourceName: topic.name,
                name: key, value: value)
            records.append(.configRecord(config))
        }
        return records
    }
}
