import KafkaProtocol
import KafkaWire

extension Controller {
    /// Handles ElectLeaders for the given partitions or, with `null`, for all (KIP-183, KIP-460).
    /// Type 0 elects the preferred leader. Type 1 (unclean) elects the most complete of `logs` if
    /// no in-sync replica is left. `now` is in monotonic ms.
    ///
    /// Errors: INVALID_REQUEST for another type; per partition UNKNOWN_TOPIC_OR_PARTITION,
    /// ELECTION_NOT_NEEDED, PREFERRED_LEADER_NOT_AVAILABLE, ELIGIBLE_LEADERS_NOT_AVAILABLE.
    package func electLeaders(
        _ request: ElectLeadersRequest, logs: ReportedLogs = ReportedLogs(), now: Int64 = 0
    ) -> Decision<ElectLeadersResponse> {
        var decision = Decision(ElectLeadersResponse(), isAtomic: false)
        guard let election = request.election else {
            decision.response.errorCode = KafkaError.invalidRequest.rawValue
            return decision
        }
        let rules = ElectionRules(self)
        for target in request.topicPartitions ?? partitionsNeeding(election) {
            let topic = target.topic
            var results = ElectLeadersResponse.ReplicaElectionResult()
            results.topic = topic
            for partition in target.partitions {
                do throws(DecisionFailure) {
                    decision.records += try elect(topic, partition, election, rules, logs, now)
                    results.partitionResult.append(
                        .init(partitionID: partition, errorMessage: nil))
                } catch {
                    results.partitionResult.append(
                        .init(
                            partitionID: partition, errorCode: error.error.rawValue,
                            errorMessage: error.message ?? error.error.message))
                }
            }
            decision.response.replicaElectionResults.append(results)
        }
        return decision
    }

    /// Returns all topics in order of name, each with its partitions that need `election`.
    func partitionsNeeding(_ election: PartitionChange.Election) -> [ElectLeadersRequest
        .TopicPartitions]
    {
        var needed: [String: [Int32]] = [:]
        let count: (LeaderCounts) -> Int = election == .preferred ? \.imbalanced : \.leaderless
        for topic in image.topics.sorted(with: count) {
            needed[topic.name] = topic.partitions.filter { $0.needs(election) }.map(\.id)
        }
        return image.topics.names.map { .init(topic: $0, partitions: needed[$0] ?? []) }
    }

    private func elect(
        _ name: String, _ id: Int32, _ election: PartitionChange.Election,
        _ rules: ElectionRules, _ logs: ReportedLogs, _ now: Int64
    ) throws(DecisionFailure) -> [MetadataRecord] {
        guard let topic = image.topics[name] else {
            throw .init(.unknownTopicOrPartition, "No such topic as \(name)")
        }
        guard let partition = topic[id] else {
            throw .init(.unknownTopicOrPartition, "No such partition as \(name)-\(id)")
        }
        guard partition.needs(election) else { throw .init(.electionNotNeeded) }
        let reporters = partition.replicas.filter {
            rules.mayLead($0, partition) && rules.reportsLogs($0)
        }
        if election == .unclean, partition.isReplicated, !reporters.isEmpty {
            let comparison = logs.comparison(of: partition, in: topic, self, rules, now: now)
            switch comparison.unclean() {
            case .elect(let leader, let isProven):
                return comparison.records(electing: leader, isProven: isProven, in: topic)
            case .wait(let brokers):
                throw .init(
                    .eligibleLeadersNotAvailable,
                    "Brokers \(brokers) have not yet reported their logs of \(name)-\(id). Retry "
                        + "in a few seconds.")
            }
        }
        var change = rules.changes(in: topic)(partition)
        change.election = election
        guard let record = change.record() else {
            throw .init(
                election == .preferred
                    ? .preferredLeaderNotAvailable : .eligibleLeadersNotAvailable)
        }
        return [.partitionChangeRecord(record)]
    }
}

extension PartitionImage {
    fileprivate func needs(_ election: PartitionChange.Election) -> Bool {
        election == .preferred ? leader != preferredLeader : leader == Self.noLeader
    }
}

extension ElectLeadersRequest {
    /// The requested election; `nil` for an unknown type.
    var election: PartitionChange.Election? {
        switch electionType {
        case 0: .preferred
        case 1: .unclean
        default: nil
        }
    }
}
