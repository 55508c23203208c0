import BlockingAdmin
import KafkaWire

/// Checks of replicas that stay out of sync, and of which broker causes that.
extension ClusterSnapshot {
    /// A replica that does not catch up with its leader.
    private struct StuckReplica {
        let partition: TopicPartition
        let leader: Int32
        let follower: Int32
    }

    func laggingReplicas() -> [Finding] {
        let away = Set(brokers.filter { $0.reachability == .isOffline }.map(\.id))
        let targets = balancerTargets
        var stuck: [StuckReplica] = []
        for (id, partition) in now.partitions.sorted(by: { $0.key < $1.key }) {
            guard let leader = partition.leader else { continue }
            for replica in partition.replicas
            where !away.contains(replica) && isStuck(replica, of: id, partition) {
                if targets[id]?.contains(replica) == true { continue }
                stuck.append(StuckReplica(partition: id, leader: leader, follower: replica))
            }
        }
        var peers: [Int32: Set<Int32>] = [:]
        for replica in stuck {
            peers[replica.leader, default: []].insert(replica.follower)
            peers[replica.follower, default: []].insert(replica.leader)
        }
        let expired = Set(
            certificates.filter { $0.isBetweenNodes && $0.end < now.time }.compactMap(\.broker))
        let byCulprit = Dictionary(grouping: stuck) {
            isLeaderAtFault($0, peers, expired) ? $0.leader : $0.follower
        }
        return byCulprit.sorted { $0.key < $1.key }.flatMap { broker, replicas in
            [
                finding(ofLeader: broker, replicas.filter { $0.leader == broker }),
                finding(ofFollower: broker, replicas.filter { $0.follower == broker }),
            ].compactMap(\.self)
        }
    }

    /// Returns whether the leader, not the follower, keeps a replica out of sync.
    ///
    /// - Parameters:
    ///   - peers: for each broker, those with which replication fails in either direction.
    ///   - expired: the brokers whose certificate for connections between nodes has expired.
    private func isLeaderAtFault(
        _ replica: StuckReplica, _ peers: [Int32: Set<Int32>], _ expired: Set<Int32>
    ) -> Bool {
        guard throttle(of: replica.follower) == nil else { return false }
        let ofLeader = peers[replica.leader]?.count ?? 0
        let ofFollower = peers[replica.follower]?.count ?? 0
        // The faulty broker is the one that fails with more peers.
        if ofLeader != ofFollower { return ofLeader > ofFollower }
        if expired.contains(replica.follower) { return false }
        return expired.contains(replica.leader)
            || fetchFailure(replica)?.contains("peer's certificate") == true
    }

    /// Returns why the follower's fetches from the leader fail, if its metrics show that.
    private func fetchFailure(_ replica: StuckReplica) -> String? {
        broker(replica.follower)?.metrics?.fetchFailures[replica.leader]
    }

    private func finding(ofLeader broker: Int32, _ replicas: [StuckReplica]) -> Finding? {
        guard let first = replicas.first else { return nil }
        let followers = Set(replicas.map(\.follower)).sorted()
        let partitions = Set(replicas.map(\.partition)).count
        let reason = replicas.lazy.compactMap(fetchFailure).first.map { ": \($0)" } ?? ""
        return Finding(
            subject: "broker \(broker)",
            cause: "\(Formatting.brokers(followers)) cannot replicate "
                + "\(Formatting.count(partitions, "partition")) from it, including "
                + "\(first.partition)\(reason)",
            remedy: "check the certificate, the advertised address and the credentials of the "
                + "inter-broker listener of broker \(broker), and its leader replication throttle")
    }

    private func finding(ofFollower broker: Int32, _ replicas: [StuckReplica]) -> Finding? {
        guard let first = replicas.first else { return nil }
        let missing = replicas.reduce(0) {
            $0 + (now.partitions[$1.partition]?.missing[broker] ?? 0)
        }
        let reason = replicas.lazy.compactMap(fetchFailure).first.map {
            "; its fetches fail: \($0)"
        }
        let throttle = throttle(of: broker)
        // Brokers before Kafka 4.0 omit fenced brokers too.
        let advice =
            self.broker(broker) == nil
            ? "the cluster does not list this broker, so it is unregistered or offline; restart "
                + "it, or move its replicas with martlet rebalance execute --drain \(broker)"
            : "check the broker's log for the reason why it does not replicate"
        return Finding(
            subject: "broker \(broker)",
            cause: "\(Formatting.count(replicas.count, "replica")) out of sync for at least "
                + "\(interval), \(Formatting.bytes(missing)) behind, including "
                + "\(first.partition)\(reason ?? "")",
            remedy: throttle.map { "remove its replication throttle of \($0) bytes/s" } ?? advice,
            command: throttle.map { _ in
                "martlet configs --alter --entity-type brokers --entity-name \(broker) "
                    + "--delete-config \(Self.throttleKey) \(connection)"
            })
    }

    private static let throttleKey = "follower.replication.throttled.rate"

    /// Returns a broker's follower replication throttle in bytes per second, or `nil` if it is
    /// unthrottled.
    private func throttle(of broker: Int32) -> Int64? {
        let text = self.broker(broker)?.settings[Self.throttleKey]
        return text.flatMap { Int64($0) }.flatMap { $0 == .max ? nil : $0 }
    }

    /// Returns whether a replica was out of sync in both samples and reduced its lag by less than a
    /// tenth.
    private func isStuck(_ replica: Int32, of id: TopicPartition, _ partition: Partition) -> Bool {
        guard let earlier = before?.partitions[id], earlier.replicas.contains(replica),
            !earlier.inSync.contains(replica), !partition.inSync.contains(replica)
        else { return false }
        guard let then = earlier.missing[replica], let now = partition.missing[replica], then > 0
        else {
            return true
        }
        return now > then - then / 10
    }
}
