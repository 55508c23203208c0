import KafkaProtocol
import KafkaWire

extension Controller {
    /// Handles AlterPartitionReassignments, which starts a reassignment or, with `null` replicas,
    /// cancels one in progress (KIP-455, KIP-860).
    ///
    /// Errors per partition: UNKNOWN_TOPIC_OR_PARTITION, INVALID_REPLICA_ASSIGNMENT,
    /// INVALID_REPLICATION_FACTOR, NO_REASSIGNMENT_IN_PROGRESS.
    public func alterPartitionReassignments(
        _ request: AlterPartitionReassignmentsRequest
    ) -> Decision<AlterPartitionReassignmentsResponse> {
        var decision = Decision(AlterPartitionReassignmentsResponse())
        decision.response.errorMessage = nil
        decision.response.allowReplicationFactorChange = request.allowReplicationFactorChange
        var chosen: Set<String> = []
        let rules = ElectionRules(self)
        for topic in request.topics {
            var results = AlterPartitionReassignmentsResponse.ReassignableTopicResponse()
            results.name = topic.name
            for target in topic.partitions {
                var result = AlterPartitionReassignmentsResponse.ReassignablePartitionResponse()
                result.partitionIndex = target.partitionIndex
                result.errorMessage = nil
                do throws(DecisionFailure) {
                    let record = try reassign(
                        topic.name, target, mayResize: request.allowReplicationFactorChange, rules)
                    if let record { decision.records.append(.partitionChangeRecord(record)) }
                    if isDeliberatelyUnderReplicated(target, of: topic.name) {
                        chosen.insert(topic.name)
                    }
                } catch {
                    result.errorCode = error.error.rawValue
                    result.errorMessage = error.message ?? error.error.message
                }
                results.partitions.append(result)
            }
            decision.response.responses.append(results)
        }
        decision.records += recordsYielding(to: decision.response)
        decision.records += recordsMarking(manualReplicas: chosen)
        return decision
    }

    /// Returns whether an operator leaves a partition of an internal topic with fewer replicas than
    /// the controller would eventually give it.
    private func isDeliberatelyUnderReplicated(
        _ target: AlterPartitionReassignmentsRequest.ReassignablePartition, of name: String
    ) -> Bool {
        guard let topic = InternalTopic(named: name),
            let partition = image.topics[name]?[target.partitionIndex]
        else { return false }
        let chosen =
            target.replicas?.count ?? partition.replicas.count - partition.addingReplicas.count
        return chosen < replicationFactor(of: topic, brokers: .max)
    }

    /// Returns the reassignments in progress, for all topics or for the requested partitions.
    public func listPartitionReassignments(
        _ request: ListPartitionReassignmentsRequest
    ) -> ListPartitionReassignmentsResponse {
        var response = ListPartitionReassignmentsResponse()
        response.errorMessage = nil
        let requested =
            request.topics?.map { ($0.name, $0.partitionIndexes as [Int32]?) }
            ?? image.topics.sorted(with: \.reassigning).map { ($0.name, nil) }
        for (name, indexes) in requested {
            guard let topic = image.topics[name] else { continue }
            let named = indexes.map { Set($0).sorted().compactMap { topic[$0] } }
            let partitions =
                named?.filter(\.isReassigning) ?? topic.partitions.filter(\.isReassigning)
            if partitions.isEmpty { continue }
            var ongoing = ListPartitionReassignmentsResponse.OngoingTopicReassignment()
            ongoing.name = name
            ongoing.partitions = partitions.map {
                .init(
                    partitionIndex: $0.id, replicas: $0.replicas,
                    addingReplicas: $0.addingReplicas, removingReplicas: $0.removingReplicas)
            }
            response.topics.append(ongoing)
        }
        return response
    }
}

extension Controller {
    private func reassign(
        _ name: String, _ target: AlterPartitionReassignmentsRequest.ReassignablePartition,
        mayResize: Bool, _ rules: ElectionRules
    ) throws(DecisionFailure) -> PartitionChangeRecord? {
        guard let topic = image.topics[name] else {
            throw .init(
                .unknownTopicOrPartition, "Unable to find a topic named \(name).")
        }
        guard let partition = topic[target.partitionIndex] else {
            throw .init(
                .unknownTopicOrPartition,
                "Unable to find partition \(name):\(target.partitionIndex).")
        }
        guard let replicas = target.replicas else {
            return try cancelReassignment(of: partition, in: topic, rules)
        }
        try validateAssignment(replicas, replicationFactor: nil)
        let current = partition.targetReplicas
        if !mayResize, current.count != replicas.count {
            throw .init(
                .invalidReplicationFactor,
                "The replication factor is changed from \(current.count) to \(replicas.count)")
        }
        sometimes(.reassignmentReplaced, when: partition.isReassigning)
        var change = rules.changes(in: topic)(partition)
        change.reassign(to: replicas)
        return change.record()
    }

    private func cancelReassignment(
        of partition: PartitionImage, in topic: TopicImage, _ rules: ElectionRules
    ) throws(DecisionFailure) -> PartitionChangeRecord? {
        if !partition.isReassigning { throw .init(.noReassignmentInProgress) }
        var change = rules.changes(in: topic)(partition)
        let mayBeUnclean = rules.allowsUnclean(topic)
        change.replicas.removeAll(where: partition.addingReplicas.contains)
        change.isr.removeAll(where: partition.addingReplicas.contains)
        if change.isr.isEmpty {
            guard let first = change.replicas.first else {
                throw .init(
                    .invalidReplicaAssignment,
                    "Invalid replica assignment: addingReplicas contains all replicas.")
            }
            if !mayBeUnclean {
                throw .init(
                    .invalidReplicaAssignment,
                    "Unable to revert partition assignment for \(topic.name):\(partition.id) "
                        + "because it would require an unclean leader election.")
            }
            // An empty ISR leaves the choice to a comparison of the logs.
            if !rules.options.eligibleLeaderReplicas || !rules.reportsLogs(first) {
                change.isr = [first]
            }
        }
        sometimes(.reassignmentCancelled)
        change.removing = []
        change.adding = []
        return change.record()
    }
}
