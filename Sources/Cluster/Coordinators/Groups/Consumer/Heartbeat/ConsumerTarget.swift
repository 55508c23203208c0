import KafkaProtocol
import KafkaText
import KafkaWire

/// Computes a group's target assignment and reconciles members with it.
extension GroupMachine {
    /// Computes the target assignment for the group epoch, unless the previous one is too recent.
    func updateTarget(_ draft: inout ConsumerGroupDraft, now: Moment) {
        let state = draft.state
        guard state.assignmentEpoch < state.groupEpoch else { return }
        let interval = consumerLimits(of: draft.groupID).assignmentIntervalMs
        guard mayAssign(after: state.assignmentTimestamp, interval, now) else { return }
        let task = assignmentTask(of: state)
        let result = preferredAssignor(of: state).assign(task)
        for (member, partitions) in zip(task.members, result)
        where state.targets[member.id] != partitions {
            draft.write(state.targetRecord(of: member.id, partitions))
        }
        draft.write(state.targetRecord(epoch: state.groupEpoch, timestamp: now.wallMs))
    }

    /// Returns whether the assignment interval has passed since `last`.
    func mayAssign(after last: Int64, _ intervalMs: Int32, _ now: Moment) -> Bool {
        // A timestamp of 0 means that no assignment was computed yet, or that the group has since
        // been empty. A future timestamp is from another node's clock, so do not wait for it.
        let isToCome = last > now.wallMs && !PlantedBug.clockBoundAssignment.isPlanted
        return last == 0 || intervalMs == 0 || isToCome
            || now.wallMs >= last.saturatingSum(Int64(intervalMs))
    }

    private func assignmentTask(of state: ConsumerGroupState) -> AssignmentTask {
        var ids: UTF8Dictionary<KafkaUUID> = [:]
        var counts: [KafkaUUID: Int32] = [:]
        for name in state.subscribers.keys {
            guard let id = environment.metadata.topicID(of: name),
                let count = environment.metadata.partitionCount(of: id)
            else { continue }
            ids[name] = id
            counts[id] = count
        }
        // Members usually have the same subscription. Sharing one array makes their comparison
        // trivial.
        var last: (names: [String], pattern: String, topics: [KafkaUUID])?
        let members = state.members.valuesSortedByKey().map { member in
            let topics: [KafkaUUID]
            if let last, last.pattern.hasSameBytes(as: member.topicRegex),
                last.names.hasSameBytes(as: member.topicNames)
            {
                topics = last.topics
            } else {
                topics = state.topics(of: member).compactMap { ids[$0] }.sorted()
                last = (member.topicNames, member.topicRegex, topics)
            }
            return AssignmentTask.Member(
                id: member.id, instanceID: member.instanceID, topics: topics,
                previous: state.target(of: member.id))
        }
        return AssignmentTask(members: members, partitionCounts: counts)
    }

    /// Moves the member one step toward its target assignment.
    ///
    /// - Parameter reported: The partitions that the member reports owning, or `nil` if not
    ///   reported.
    func reconcile(
        _ memberID: String, hasSubscriptionChanged: Bool, reported: PartitionsByTopic?,
        in draft: inout ConsumerGroupDraft
    ) throws(GroupFault) {
        let state = draft.state
        guard let member = state.members[memberID],
            hasSubscriptionChanged || !member.isReconciled(to: state.assignmentEpoch)
        else { return }
        let topics = state.topics(of: member).compactMap { environment.metadata.topicID(of: $0) }
        let step = Reconciliation(
            targetEpoch: state.assignmentEpoch, target: state.target(of: memberID),
            subscribed: Set(topics), hasSubscriptionChanged: hasSubscriptionChanged,
            reported: reported, isTaken: state.isTaken)
        guard let next = step.step(member) else {
            throw GroupFault(
                .fencedMemberEpoch,
                "The consumer group member is in a unknown state. The member must abandon all its "
                    + "partitions and rejoin.")
        }
        if next != member { draft.write(next.assignmentRecord(of: draft.groupID)) }
    }
}
