import ClusterController
import KafkaConfig
import KafkaWire
import LogStorage

/// The topics that a recovery point covers, and their leaders, as of one view (ADR 61).
struct PointScope {
    /// The order in which log ends are captured. A record can depend on those of later stages.
    enum Stage: Int64 {
        case groups
        /// Share state, and the compacted topics that are named like Connect's offsets topic.
        case positions
        /// They include offsets topics with other names.
        case compacted
        case records
        case schemas
    }

    /// A covered topic.
    struct Topic {
        let image: TopicImage
        let stage: Stage
        /// Whether its records are deleted as soon as a later position no longer needs them.
        let isPurged: Bool

        /// Whether later catalogs may lack records that the point needs.
        var isPinned: Bool { isPurged || stage != .records }

        /// The stages in which its log ends are noted. The point ends at the first. A topic that
        /// may be a schema registry's is also uploaded through its end in the last stage.
        var stages: [Stage] {
            let mayHoldSchemas =
                (stage == .positions || stage == .compacted)
                && RestoredSchemas.mayBeIn(image.name, partitions: image.partitions.count)
            return mayHoldSchemas ? [stage, .schemas] : [stage]
        }
    }

    /// The names that Kafka Streams gives to the topics that it purges.
    private static let purgedSuffixes = ["-repartition", "-registration-topic", "-response-topic"]

    private(set) var topics: [Topic] = []
    /// The shortest `martlet.remote.upload.interval.ms` of the topics; `nil` if there are none.
    private(set) var uploadIntervalMs: Int64?
    /// A hash of the topics, their leader epochs and those of the transaction coordinators.
    private(set) var digest: Int64 = 0
    /// The first of those partitions that has no leader.
    private(set) var offline: TopicPartition?

    /// - Parameter includesDelayed: whether to cover the topics that have a copy lag.
    init(_ host: any TierHost, includesDelayed: Bool) {
        let configured = host.image.configs.resources.filter {
            $0.type == .topic && host.image.configs[$0].flagIfSet(.remoteStorageEnable) == true
        }
        for name in Set(TopicName.backedUp + configured.map(\.name)).sorted() {
            guard let image = host.image.topics[name],
                let mode = host.controller.tieringMode(of: name), mode == .tiered || mode == .backup
            else { continue }
            let configs = host.controller.topicConfigs(of: name)
            let isDelayed =
                configs.number(.remoteCopyLagMs) != 0 && configs.number(.remoteCopyLagBytes) != 0
            guard !configs.flag(.remoteLogCopyDisable), includesDelayed || !isDelayed else {
                continue
            }
            let stage = Self.stage(of: name, isCompacted: mode == .backup)
            topics.append(Topic(image: image, stage: stage, isPurged: Self.isPurged(name)))
            uploadIntervalMs = min(
                uploadIntervalMs ?? .max, configs.number(.martletRemoteUploadIntervalMs))
            hash(stage.rawValue)
            addLeaders(of: image)
        }
        if let image = host.image.topics[TopicName.transactionState] { addLeaders(of: image) }
    }

    /// Describes the applications' topics whose records the point lacks, in order of name.
    /// Read-only topics have no records of their own.
    func omissions(_ host: any TierHost) -> [String] {
        let covered = Set(topics.map(\.image.id))
        return host.image.topics.sorted.compactMap { topic in
            guard !covered.contains(topic.id), !TopicName.isInternal(topic.name) else { return nil }
            switch host.controller.tieringMode(of: topic.name) {
            case nil: return "\(topic.name): it is not tiered"
            case .readOnly?: return nil
            case .tiered?, .backup?: return "\(topic.name): its uploads are disabled"
            }
        }
    }

    /// Returns whether a topic's records are deleted as soon as no position needs them.
    static func isPurged(_ topic: String) -> Bool {
        topic == TopicName.shareGroupState || purgedSuffixes.contains(where: topic.hasSuffix)
    }

    private static func stage(of topic: String, isCompacted: Bool) -> Stage {
        switch topic {
        case TopicName.consumerOffsets: .groups
        case TopicName.shareGroupState, TopicName.tables: .positions
        case TopicName.schemas: .schemas
        case _ where !isCompacted: .records
        default: topic.lowercased().contains("offset") ? .positions : .compacted
        }
    }

    private mutating func addLeaders(of topic: TopicImage) {
        for byte in topic.id.description.utf8 { hash(Int64(byte)) }
        for (index, partition) in topic.partitions.enumerated() {
            hash(Int64(partition.leaderEpoch))
            guard partition.leader < 0, offline == nil else { continue }
            offline = TopicPartition(topic: topic.name, partition: Int32(index))
        }
    }

    private mutating func hash(_ number: Int64) {
        var mixer = SplitMix64(seed: UInt64(bitPattern: digest ^ number))
        digest = Int64(bitPattern: mixer.next())
    }
}

extension TierHost {
    /// The broker that takes the recovery points: the unfenced one with the lowest id that can.
    var pointCoordinator: Int32? {
        image.brokers.values.lazy.filter {
            !$0.isFenced && $0.features[SupportedFeatures.recoveryPoints] != nil
        }.map(\.id).min()
    }
}
