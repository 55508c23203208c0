import KafkaConfig
import KafkaProtocol
import KafkaWire

/// The cluster state that determines leaders and ISRs. It is gathered once for all partitions in a
/// decision.
struct ElectionRules {
    let options: RecordOptions
    private let brokers: BrokersImage
    private let configs: ConfigsImage
    /// The broker's `min.insync.replicas` and `unclean.leader.election.enable`, for topics that do
    /// not override them.
    private let defaultMinISR: Int64
    private let defaultUnclean: Bool
    private let excluded: Set<Int32>
    private let included: Int32?
    /// Brokers that are elected only if no other in-sync replica can lead.
    var avoided: Set<Int32> = []

    /// Gathers the brokers and configs for leader elections from the controller's image.
    ///
    /// - Parameters:
    ///   - excluded: Brokers that must not lead, even though they are active.
    ///   - included: A broker that may lead, even though it is not active yet.
    init(
        _ controller: Controller, excluding excluded: Set<Int32> = [],
        including included: Int32? = nil
    ) {
        let image = controller.image
        options = image.recordOptions
        brokers = image.brokers
        configs = image.configs
        let defaults = EffectiveTopicConfigs(own: [:], broker: controller.brokerConfigs)
        defaultMinISR = defaults.number(.minInsyncReplicas)
        defaultUnclean = defaults.flag(.uncleanLeaderElectionEnable)
        self.excluded = excluded
        self.included = included
    }

    /// Returns a topic's `min.insync.replicas`, capped at its number of replicas.
    func minISR(of topic: TopicImage) -> Int {
        let minISR = Int(
            configs[.topic(topic.name)].numberIfSet(.minInsyncReplicas) ?? defaultMinISR)
        return min(minISR, topic[0]?.lists.replicas.count ?? minISR)
    }

    /// Returns whether a topic allows unclean leader election.
    func allowsUnclean(_ topic: TopicImage) -> Bool {
        configs[.topic(topic.name)].flagIfSet(.uncleanLeaderElectionEnable) ?? defaultUnclean
    }

    /// Returns whether a broker may lead a partition: the broker must be eligible and the replica's
    /// directory online.
    func mayLead(_ broker: Int32, _ partition: PartitionImage) -> Bool {
        guard !excluded.contains(broker), let registration = brokers[broker],
            registration.isActive || broker == included,
            let directory = partition.directory(of: broker)
        else { return false }
        return registration.isOnline(directory)
    }

    /// Returns the doubts about the logs of `broker`.
    func restart(of broker: Int32) -> RestartFlags { brokers[broker]?.restart ?? [] }

    /// Returns whether `broker` reports its logs of leaderless partitions. It learns from this
    /// controller's registration that it should.
    func reportsLogs(_ broker: Int32) -> Bool {
        options.version.supportsControllerRegistration
            && brokers[broker]?.features[SupportedFeatures.logReports] != nil
    }

    /// See `BrokersImage.verifier(among:_:)`.
    func verifier(among remaining: [Int32]) -> Int32? {
        brokers.verifier(among: remaining, options.version)
    }

    /// Returns the directory to record for a new replica on `broker`.
    func defaultDirectory(of broker: Int32) -> KafkaUUID {
        brokers[broker]?.defaultDirectory ?? DirectoryID.unassigned
    }

    /// Returns a function that creates a `PartitionChange` for any partition of `topic`.
    func changes(in topic: TopicImage) -> (PartitionImage) -> PartitionChange {
        let minISR = minISR(of: topic)
        let election: PartitionChange.Election = allowsUnclean(topic) ? .unclean : .online
        return { partition in
            var change = PartitionChange(
                of: partition, topicID: topic.id, rules: self, minISR: minISR)
            change.election = election
            return change
        }
    }
}
