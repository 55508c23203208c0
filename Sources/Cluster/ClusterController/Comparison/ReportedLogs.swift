import KafkaProtocol
import KafkaWire

/// The log reports for the leaderless partitions. This is soft state: brokers repeat their reports
/// to each new controller. All times are monotonic ms.
package struct ReportedLogs: Sendable {
    /// The result of comparing the logs of all leaderless partitions.
    package struct Pass: Sendable {
        package var records: [MetadataRecord] = []
        /// The names of the partitions whose leader is proven to be complete, by leader.
        package var elected: [Int32: [String]] = [:]
        /// The names of the partitions that still wait after the grace period, by the replicas that
        /// they need. Those that need none wait for an operator.
        package var waiting: [[Int32]: [String]] = [:]
        /// When a verdict may change without a further report or record.
        package var next = Int64.max
    }

    private struct Key: Hashable {
        let topicID: KafkaUUID
        let partition: Int32
    }

    private struct Entry {
        let leaderEpoch: Int32
        /// When a replica last returned or first reported, or else when the entry was created.
        var changed: Int64
        /// The number of replicas that could lead in the last pass.
        var available = 0
        var reports: [Int32: (brokerEpoch: Int64, report: LogReport)] = [:]
    }

    private var entries: [Key: Entry] = [:]

    package init() {}

    package var isEmpty: Bool { entries.isEmpty }

    private func entry(_ key: Key, _ partition: PartitionImage, now: Int64) -> Entry {
        if let entry = entries[key], entry.leaderEpoch == partition.leaderEpoch { return entry }
        return Entry(leaderEpoch: partition.leaderEpoch, changed: now)
    }

    /// Stores the reports in `request`, except for outdated ones.
    ///
    /// - Returns: The decision, whose error is STALE_BROKER_EPOCH for another incarnation.
    package mutating func receive(
        _ request: AlterPartitionRequest, _ controller: Controller, now: Int64
    ) -> Decision<AlterPartitionResponse> {
        var decision = Decision(AlterPartitionResponse())
        let image = controller.image
        guard let broker = image.brokers[request.brokerID], broker.epoch == request.brokerEpoch
        else {
            decision.response.errorCode = KafkaError.staleBrokerEpoch.rawValue
            return decision
        }
        var flags = broker.restart
        for topic in request.topics {
            for data in topic.partitions {
                guard let report = LogReport(data),
                    let partition = image.topics[topic.topicID]?[data.partitionIndex],
                    partition.awaitsComparison, partition.hasReplica(on: broker.id),
                    partition.leaderEpoch == report.leaderEpoch
                else { continue }
                let key = Key(topicID: topic.topicID, partition: partition.id)
                var entry = entry(key, partition, now: now)
                if entry.reports[broker.id] == nil { entry.changed = now }
                entry.reports[broker.id] = (broker.epoch, report)
                entries[key] = entry
                if report.condition.contains(.brokerIntact) { flags.remove(.unchecked) }
            }
        }
        if flags != broker.restart {
            decision.records = [controller.amendment(of: broker, to: flags)]
        }
        return decision
    }

    /// Returns the comparison of the reports that the brokers' current incarnations have sent.
    func comparison(
        of partition: PartitionImage, in topic: TopicImage, _ controller: Controller,
        _ rules: ElectionRules, now: Int64
    ) -> LogComparison {
        let entry = entry(Key(topicID: topic.id, partition: partition.id), partition, now: now)
        let current = entry.reports.filter {
            controller.image.brokers[$0.key]?.epoch == $0.value.brokerEpoch
        }
        return LogComparison(
            partition, rules: rules, reports: current.mapValues(\.report),
            isOverdue: now >= entry.changed + controller.electionGraceMs)
    }

    /// Compares the logs of the leaderless partitions, and discards the reports for all others.
    ///
    /// - Parameter isStarting: Whether a broker is running, but still fenced.
    package mutating func compare(
        _ controller: Controller, now: Int64, isStarting: (Int32) -> Bool
    ) -> Pass {
        let rules = ElectionRules(controller)
        var pass = Pass()
        var kept = ReportedLogs()
        for (topic, partition) in controller.image.topics.awaitingComparison {
            let key = Key(topicID: topic.id, partition: partition.id)
            var entry = entry(key, partition, now: now)
            let available = partition.replicas.count { rules.mayLead($0, partition) }
            if available > entry.available { entry.changed = now }
            entry.available = available
            kept.entries[key] = entry
            guard pass.records.count < Controller.maxRecordsPerRequest - 1 else { continue }
            let logs = kept.comparison(of: partition, in: topic, controller, rules, now: now)
            let name = "\(topic.name)-\(partition.id)"
            switch logs.automatic(allowsUnclean: rules.allowsUnclean(topic), isStarting: isStarting)
            {
            case .elect(let leader, let isProven):
                pass.records += logs.records(electing: leader, isProven: isProven, in: topic)
                if isProven { pass.elected[leader, default: []].append(name) }
            case .wait(let replicas):
                let due = entry.changed + controller.electionGraceMs
                if now >= due { pass.waiting[replicas.sorted(), default: []].append(name) }
                // The session of a fenced broker ends without a record.
                pass.next = min(pass.next, now < due ? due : now + controller.electionGraceMs)
            }
        }
        self = kept
        return pass
    }
}

extension Controller {
    /// How long an election waits for further replicas after one has returned, in ms.
    var electionGraceMs: Int64 { min(settings.brokerSessionTimeoutMs / 2, 5000) }
}

extension PartitionImage {
    /// Whether the partition has several replicas.
    package var isReplicated: Bool { lists.replicas.count > 1 }
    /// Whether the partition has several replicas and no leader.
    package var awaitsComparison: Bool { leader == Self.noLeader && isReplicated }
}

extension TopicsImage {
    /// The partitions with several replicas and no leader, in order of topic name and number.
    package var awaitingComparison: [(topic: TopicImage, partition: PartitionImage)] {
        sorted(with: \.leaderless).flatMap { topic in
            topic.partitions.filter(\.awaitsComparison).map { (topic: topic, partition: $0) }
        }
    }
}
