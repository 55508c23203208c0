import BlockingAdmin
import KafkaWire

/// Checks of how load is distributed.
extension ClusterSnapshot {
    /// A broker counts as overloaded only if its load exceeds the mean by more than this factor.
    private static let tolerance = 1.3
    /// Leader skew is reported only if a broker leads at least this many partitions more than the
    /// mean.
    private static let fewLeaders: Int64 = 5
    /// Topics with fewer records are not checked for a hot partition, because the skew may be
    /// chance.
    private static let fewRecords: Int64 = 10_000

    /// Returns the most loaded of the brokers that are far above the mean.
    ///
    /// - Parameter slack: the amount by which a broker may always exceed the mean.
    private func overloaded(
        _ amounts: [Int32: Int64], slack: (Int32) -> Int64
    ) -> (id: Int32, amount: Int64, mean: Int64)? {
        guard amounts.count > 1 else { return nil }
        let mean = amounts.values.reduce(0, +) / Int64(amounts.count)
        let found = amounts.filter { id, amount in
            Double(amount) > Double(mean) * Self.tolerance && amount - mean >= slack(id)
        }
        return found.max { ($0.value, $1.key) < ($1.value, $0.key) }.map {
            ($0.key, $0.value, mean)
        }
    }

    func leaderSkew() -> [Finding] {
        guard !isBalancerWorking else { return [] }
        let ids = brokers.filter { $0.reachability != .isOffline && !isMarked($0.id) }.map(\.id)
        func counts(_ leader: (Partition) -> Int32?) -> [Int32: Int64] {
            var counts = Dictionary(uniqueKeysWithValues: ids.map { ($0, Int64(0)) })
            for id in now.partitions.values.compactMap(leader) { counts[id]? += 1 }
            return counts
        }
        let slack: (Int32) -> Int64 = { _ in Self.fewLeaders }
        guard let found = overloaded(counts(\.expectedLeader), slack: slack) else { return [] }
        let isPlanned = overloaded(counts(\.replicas.first), slack: slack) != nil
        // The balancer also places leaders by their traffic and their rack.
        if isPlanned, isBalancerIdle { return [] }
        let finding =
            Finding(
                subject: "broker \(found.id)",
                cause:
                    "the broker leads \(found.amount) partitions; the average is \(found.mean)",
                remedy: isPlanned
                    ? "balance the preferred leaders" : "run a preferred leader election",
                command: isPlanned
                    ? "martlet rebalance execute \(connection)"
                    : "martlet leader-election --election-type preferred --all-topic-partitions "
                        + connection)
        return [isPlanned && isBalancerOn ? leftToBalancer(finding) : finding]
    }

    func byteSkew() -> [Finding] {
        guard !isBalancerWorking else { return [] }
        let staying = brokers.filter { !isMarked($0.id) }
        let holders = staying.filter { $0.reachability == .reachable && !$0.directories.isEmpty }
        let amounts = Dictionary(uniqueKeysWithValues: holders.map { ($0.id, $0.bytes) })
        // Ignore differences below 1% of a broker's disk capacity.
        let slack = Dictionary(
            uniqueKeysWithValues: holders.map { broker in
                let sizes = broker.directories.values.map { $0.totalBytes ?? 0 }
                return (broker.id, max(1 << 20, sizes.reduce(0, +) / 100))
            })
        guard holders.count == staying.count,
            let found = overloaded(amounts, slack: { slack[$0] ?? 0 })
        else { return [] }
        let finding =
            Finding(
                subject: "broker \(found.id)",
                cause:
                    "the broker stores \(Formatting.bytes(found.amount)); the average is "
                    + "\(Formatting.bytes(found.mean))",
                command: "martlet rebalance execute \(connection)")
        return [isBalancerOn ? leftToBalancer(finding) : finding]
    }

    func hotPartitions() -> [Finding] {
        Dictionary(grouping: now.partitions, by: \.key.topic).sorted { $0.key < $1.key }
            .compactMap { name, partitions in
                guard partitions.count > 1, topics[name]?.isInternal != true else { return nil }
                let counts = partitions.map { id, partition in
                    (id: id, records: (partition.end ?? 0) - (partition.start ?? 0))
                }
                let total = counts.reduce(0) { $0 + $1.records }
                guard total >= Self.fewRecords,
                    let hottest = counts.max(by: { ($0.records, $1.id) < ($1.records, $0.id) }),
                    hottest.records > total / 2,
                    hottest.records * Int64(partitions.count) >= 2 * total
                else { return nil }
                let start = now.partitions[hottest.id]?.start ?? 0
                let offset = start + max(0, hottest.records - 20)
                return Finding(
                    subject: "topic \(name)",
                    cause:
                        "\(Formatting.percent(hottest.records, of: total)) of its records "
                        + "are in partition \(hottest.id.partition) of \(partitions.count)",
                    command:
                        "martlet console-consumer --topic \(Formatting.quoted(name)) --partition "
                        + "\(hottest.id.partition) --offset \(offset) "
                        + "--max-messages 20 --formatter-property print.key=true \(connection)")
            }
    }
}

extension ClusterSnapshot.Partition {
    /// The current leader, or the preferred replica if it is out of the ISR and so cannot be
    /// elected now.
    fileprivate var expectedLeader: Int32? {
        guard let preferred = replicas.first, !inSync.contains(preferred) else { return leader }
        return preferred
    }
}
