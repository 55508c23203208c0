import KafkaProtocol
import KafkaText
import KafkaWire

/// Computes a group's target assignment and reconciles members with it.
extension GroupMachine {
    /// Computes the target assignment for the group epoch, unless the previous one is too recent.
    func updateTarget(
        _ draft: inout ConsumerGroupDraft, _ intervals: GroupIntervals, now: ClockReading
    ) {
        draft.updateTarget(intervals, now: now) { state in
            let task = assignmentTask(of: state)
            return zip(task.members, preferredAssignor(of: state).assign(task)).map { ($0.id, $1) }
        }
    }

    private func assignmentTask(of state: ConsumerGroupState) -> AssignmentTask {
        var ids: UTF8Dictionary<KafkaUUID> = [:]
        var counts: [KafkaUUID: Int32] = [:]
        for name in state.details.subscribers.keys {
            guard let id = environment.metadata.topicID(of: name),
                let count = environment.metadata.partitionCount(of: id)
            else { continue }
            ids[name] = id
            counts[id] = count
        }
        // Reuse the previous member's topic list if the subscription is the same, as it usually is.
        // Arrays that share storage compare in constant time.
        var last: (names: [String], pattern: String, topics: [KafkaUUID])?
        let members = state.members.valuesSortedByKey().map { member in
            let topics: [KafkaUUID]
            if let last, last.pattern.hasSameBytes(as: member.details.topicRegex),
                last.names.hasSameBytes(as: member.details.topicNames)
            {
                topics = last.topics
            } else {
                topics = state.details.topics(of: member).compactMap { ids[$0] }.sorted()
                last = (member.details.topicNames, member.details.topicRegex, topics)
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
    ) throws(GroupError) {
        try draft.reconcile(memberID, isForced: hasSubscriptionChanged) { state, member in
            let topics = state.details.topics(of: member).compactMap(
                environment.metadata.topicID(of:))
            return PartitionReconciler(
                targetEpoch: state.assignmentEpoch, target: state.target(of: memberID),
                subscribed: Set(topics), hasSubscriptionChanged: hasSubscriptionChanged,
                reported: reported, isTaken: state.details.isTaken)
        }
    }
}
