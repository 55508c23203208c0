import BlockingAdmin
import KafkaText
import KafkaWire

/// Checks of topics and their replicas.
extension ClusterSnapshot {
    /// The partitions of each topic, in order.
    var partitionsByTopic: [(topic: String, partitions: [(number: Int32, Partition)])] {
        Dictionary(grouping: now.partitions, by: \.key.topic).sorted { $0.key < $1.key }.map {
            ($0.key, $0.value.map { ($0.key.partition, $0.value) }.sorted { $0.0 < $1.0 })
        }
    }

    func leaderlessPartitions() -> [Finding] {
        partitionsByTopic.compactMap { topic, partitions in
            let orphans = partitions.filter { $0.1.leader == nil }
            guard let first = orphans.first else { return nil }
            let stopped = Set(orphans.flatMap(\.1.replicas)).sorted()
                .filter { broker($0)?.reachability != .reachable }
            return Finding(
                subject: "topic \(topic)",
                cause: "no leader for \(Formatting.count(orphans.count, "partition")) of "
                    + "\(partitions.count), starting with partition \(first.number)",
                remedy: stopped.isEmpty
                    ? "all their brokers are running, so fix any failed log directory, and any log "
                        + "that martlet scrub status shows as offline. Only if the controller then "
                        + "still logs election-waiting, elect the most complete replica, which may "
                        + "lose records (martlet leader-election --election-type UNCLEAN)"
                    : "start the brokers that hold their replicas: \(Formatting.list(stopped))",
                command: "martlet topics --describe --unavailable-partitions \(connection)")
        }
    }

    /// Returns the number of in-sync replicas that a write with `acks=all` needs. As in Apache
    /// Kafka, it is at most the number of replicas.
    private func requiredInSync(_ topic: String, _ partition: Partition) -> Int {
        min(Int(clamping: topics[topic]?.minInSyncReplicas ?? 1), partition.replicas.count)
    }

    /// Returns a finding for each topic with partitions that have a leader, but reject writes. If
    /// there are two samples, both must agree.
    func partitionsUnderMinISR() -> [Finding] {
        partitionsByTopic.compactMap { name, partitions in
            let short = partitions.filter { number, partition in
                let earlier = before?.partitions[TopicPartition(topic: name, partition: number)]
                return partition.leader != nil
                    && max(partition.inSync.count, earlier?.inSync.count ?? 0)
                        < requiredInSync(name, partition)
            }
            guard let (number, first) = short.first else { return nil }
            return Finding(
                subject: "topic \(name)",
                cause: "too few in-sync replicas for \(Formatting.count(short.count, "partition")) "
                    + "of \(partitions.count); partition \(number) has \(first.inSync.count) and "
                    + "needs \(requiredInSync(name, first))",
                command: "martlet topics --describe --under-min-isr-partitions \(connection)")
        }
    }

    func unreachableMinISR() -> [Finding] {
        partitionsByTopic.compactMap { name, partitions in
            let minimum = topics[name]?.minInSyncReplicas ?? 1
            let fewest = partitions.map(\.1.replicas.count).min() ?? 0
            guard fewest > 0, minimum > fewest else { return nil }
            return Finding(
                subject: "topic \(name)",
                cause: "min.insync.replicas is \(minimum), but the topic has only "
                    + Formatting.count(fewest, "replica"),
                command: alter("topics", name, "min.insync.replicas=\(max(1, fewest - 1))"))
        }
    }

    func singleReplicas() -> [Finding] {
        guard brokers.count > 1 else { return [] }
        return partitionsByTopic.compactMap { name, partitions in
            let single = partitions.filter { $0.1.replicas.count == 1 }
            guard !single.isEmpty else { return nil }
            return Finding(
                subject: "topic \(name)",
                cause:
                    "\(Formatting.count(single.count, "partition")) of \(partitions.count) with "
                    + "one replica",
                effect: Self.lossEffect(name),
                command: moreReplicas(name, single))
        }
    }

    private static func lossEffect(_ topic: String) -> String? {
        switch topic {
        case "__consumer_offsets":
            "while one broker is down, some groups cannot rebalance or commit; if its disk "
                + "fails, their offsets are lost"
        case "__transaction_state":
            "while one broker is down, some transactional producers are blocked"
        default: nil
        }
    }

    /// Returns a reassignment command that gives each of these single-replica partitions up to two
    /// more replicas on other brokers.
    private func moreReplicas(_ topic: String, _ partitions: [(number: Int32, Partition)]) -> String
    {
        let ids = brokers.filter { $0.reachability != .isOffline && !isMarked($0.id) }.map(\.id)
        let positions = Dictionary(zip(ids, ids.indices)) { first, _ in first }
        let moved = partitions.map { number, partition in
            let first = partition.replicas[0]
            // The other brokers follow the first replica's in cyclic order.
            let start = positions[first].map { $0 + 1 } ?? 0
            let others = positions[first] == nil ? ids.count : ids.count - 1
            var replicas = [first]
            // Rotate by partition number, to spread the new replicas over all other brokers.
            for step in 0..<min(2, others) {
                replicas.append(ids[(start + (Int(number) + step) % others) % ids.count])
            }
            return JSONValue.members([
                "topic": .string(topic), "partition": .integer(number),
                "replicas": .array(replicas.map { .integer($0) }),
            ])
        }
        let plan = JSONValue.members(["version": .integer(1), "partitions": .array(moved)])
        return "echo '\(plan)' | martlet reassign-partitions --execute "
            + "--reassignment-json-file /dev/stdin \(connection)"
    }

    func uncleanElections() -> [Finding] {
        let key = "unclean.leader.election.enable"
        let allowing = reachableBrokers.filter { $0.settings[key] == "true" }.map(\.id)
        var findings: [Finding] = []
        if !allowing.isEmpty {
            findings.append(
                Finding(
                    subject: "cluster", cause: "\(key) is true on \(Formatting.brokers(allowing))",
                    command: "martlet configs --alter --entity-type brokers --entity-default "
                        + "--add-config \(key)=false \(connection)"))
        }
        for (name, topic) in topics.sorted(by: { $0.key < $1.key })
        where topic.allowsUncleanElections {
            findings.append(
                Finding(
                    subject: "topic \(name)", cause: "\(key) is true",
                    command: alter("topics", name, "\(key)=false")))
        }
        return findings
    }

    /// Returns the command that sets a config.
    func alter(_ type: String, _ name: String, _ config: String) -> String {
        "martlet configs --alter --entity-type \(type) --entity-name \(Formatting.quoted(name)) "
            + "--add-config \(config) \(connection)"
    }
}
