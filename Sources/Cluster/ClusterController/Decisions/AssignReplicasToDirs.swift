import KafkaProtocol
import KafkaWire

extension Controller {
    /// Handles AssignReplicasToDirs, in which a broker reports the log directory of each replica
    /// (KIP-858). A replica in an offline directory leaves the ISR. The id of a
    /// `WithdrawalReason` requests a withdrawal, and `verifiedMarker` completes the reassignments
    /// that wait for these replicas.
    ///
    /// Errors: UNSUPPORTED_VERSION or STALE_BROKER_EPOCH for the request; per partition
    /// UNKNOWN_TOPIC_ID, UNKNOWN_TOPIC_OR_PARTITION, NOT_LEADER_OR_FOLLOWER, NOT_ENOUGH_REPLICAS.
    ///
    /// - Parameter failed: The directories that have failed since the broker process started. A
    ///   replica recorded in one of them was not re-created empty elsewhere: it was moved, and the
    ///   move is being reported late.
    public func assignReplicasToDirs(
        _ request: AssignReplicasToDirsRequest, failed: [KafkaUUID] = [],
        isHealthy: HealthCheck = { _, _ in true }
    ) -> Decision<AssignReplicasToDirsResponse> {
        var decision = Decision(AssignReplicasToDirsResponse(), isAtomic: false)
        guard image.metadataVersion.supportsDirectories else {
            decision.response.errorCode = KafkaError.unsupportedVersion.rawValue
            return decision
        }
        guard let broker = image.brokers[request.brokerID], broker.epoch == request.brokerEpoch
        else {
            decision.response.errorCode = KafkaError.staleBrokerEpoch.rawValue
            return decision
        }
        let rules = ElectionRules(self)
        for directory in request.directories {
            var results = AssignReplicasToDirsResponse.DirectoryData()
            results.id = directory.id
            for topic in directory.topics {
                var answered = AssignReplicasToDirsResponse.TopicData()
                answered.topicID = topic.topicID
                for index in topic.partitions.map(\.partitionIndex) {
                    var result = AssignReplicasToDirsResponse.PartitionData()
                    result.partitionIndex = index
                    do throws(DecisionFailure) {
                        let records = try assign(
                            topic.topicID, index, to: directory.id, of: broker, failed, rules,
                            isVerified: request.isVerified, isHealthy)
                        for case let record? in records {
                            decision.records.append(.partitionChangeRecord(record))
                        }
                    } catch {
                        result.errorCode = error.error.rawValue
                    }
                    answered.partitions.append(result)
                }
                results.topics.append(answered)
            }
            decision.response.directories.append(results)
        }
        return decision
    }

    private func assign(
        _ topicID: KafkaUUID, _ index: Int32, to directory: KafkaUUID,
        of broker: BrokerRegistration, _ failed: [KafkaUUID], _ rules: ElectionRules,
        isVerified: Bool, _ isHealthy: HealthCheck
    ) throws(DecisionFailure) -> [PartitionChangeRecord?] {
        guard let topic = image.topics[topicID] else { throw .init(.unknownTopicID) }
        guard let partition = topic[index] else { throw .init(.unknownTopicOrPartition) }
        guard partition.hasReplica(on: broker.id) else {
            throw .init(.notLeaderOrFollower)
        }
        // A late report must not return a replica that has withdrawn since.
        if isVerified, image.verifier(of: partition) != broker.id { return [] }
        if let reason = WithdrawalReason(directoryID: directory) {
            return [try withdraw(broker.id, from: partition, of: topic, reason, rules, isHealthy)]
        }
        if broker.isOnline(directory) {
            var change = rules.changes(in: topic)(partition)
            sometimes(.replicaDirectoryTold)
            change.election = .online
            change.isVerified = isVerified
            change.directories[broker.id] = directory
            if let old = partition.directory(of: broker.id), !DirectoryID.isReserved(old),
                !broker.isOnline(old), !failed.contains(old)
            {
                change.emptyReplica = broker.id
            }
            guard let record = change.record() else { return [] }
            let changed = partition.applying(record)
            let returns =
                partition.isWithdrawn(broker.id) && partition.lists.eligible.contains(broker.id)
            guard returns || changed.leader < 0 && changed.replicas.count == 1 else {
                return [record]
            }
            // An election considers only the directories that are recorded already.
            return [record, rules.changes(in: topic)(changed).record()]
        }
        var change = ElectionRules(self, excluding: [broker.id]).changes(in: topic)(partition)
        change.directories[broker.id] = directory
        change.isr.removeAll { $0 == broker.id }
        return [change.record()]
    }
}
