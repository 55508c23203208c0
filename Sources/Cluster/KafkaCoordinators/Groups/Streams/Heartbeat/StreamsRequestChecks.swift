import KafkaProtocol
import KafkaText

/// Validation of heartbeat requests.
extension StreamsGroupHeartbeatRequest {
    func check() throws(GroupError) {
        func require(_ holds: Bool, _ message: String) throws(GroupError) {
            if !holds { throw GroupError(.invalidRequest, message) }
        }
        func isNotBlank(_ text: String?) -> Bool {
            text.map { !$0.allSatisfy(\.isWhitespace) } ?? true
        }
        let patterns = topology?.subtopologies.flatMap(\.sourceTopicRegex) ?? []
        try require(
            patterns.isEmpty, "Regular expressions for source topics are not supported yet.")
        try require(isNotBlank(memberID), "MemberId can't be empty.")
        try require(isNotBlank(groupID), "GroupId can't be empty.")
        try require(isNotBlank(instanceID), "InstanceId can't be empty.")
        try require(isNotBlank(rackID), "RackId can't be empty.")
        let lists = [activeTasks, standbyTasks, warmupTasks]
        if isJoining {
            try require(
                rebalanceTimeoutMs != -1, "RebalanceTimeoutMs must be provided in first request.")
            for (list, name) in zip(lists, ["ActiveTasks", "StandbyTasks", "WarmupTasks"]) {
                try require(list?.isEmpty ?? true, "\(name) must be empty when (re-)joining.")
            }
            try require(topology != nil, "Topology must be non-null when (re-)joining.")
            try checkChangelogs()
        } else {
            try require(topology == nil, "Topology can only be provided when (re-)joining.")
        }
        if memberEpoch == MemberEpoch.leavingStatic {
            try require(instanceID != nil, "InstanceId can't be null.")
        }
        try require(
            memberEpoch >= MemberEpoch.leavingStatic,
            "MemberEpoch is \(memberEpoch), but must be greater than or equal to -2.")
        try require(
            lists.allSatisfy { $0 == nil } || lists.allSatisfy { $0 != nil },
            "If one task-type is non-null, all must be non-null.")
    }

    /// Rejects changelog topics with an explicit partition count, because it is derived from the
    /// source topics.
    private func checkChangelogs() throws(GroupError) {
        for part in topology?.subtopologies ?? [] {
            for topic in part.stateChangelogTopics where topic.partitions != 0 {
                throw GroupError(
                    .streamsInvalidTopology,
                    "Changelog topic \(topic.name) must have an undefined partition count, but it "
                        + "is set to \(topic.partitions).")
            }
        }
    }

    /// Checks that the tasks that a member reports exist in the topology.
    func check(against topics: StreamsTopics) throws(GroupError) {
        guard topics.isReady, let reportedTasks else { return }
        let tasks = reportedTasks.active.union(reportedTasks.standby).union(reportedTasks.warmup)
        for task in tasks.sorted() {
            guard let part = topics.parts[task.subtopology] else {
                throw GroupError(
                    .invalidRequest,
                    "Subtopology \(task.subtopology) does not exist in the topology.")
            }
            guard (0..<part.taskCount).contains(task.partition) else {
                throw GroupError(
                    .invalidRequest,
                    "Task \(task.partition) for subtopology \(task.subtopology) is invalid. Number "
                        + "of tasks for this subtopology: \(part.taskCount)")
            }
        }
    }

    /// The tasks that the member reports owning, or `nil` if not reported.
    var reportedTasks: StreamsTasks? {
        guard let activeTasks, let standbyTasks, let warmupTasks else { return nil }
        return StreamsTasks(
            active: Set(activeTasks), standby: Set(standbyTasks), warmup: Set(warmupTasks))
    }
}

extension StreamsGroupMember {
    /// Returns the member updated from a heartbeat. Omitted fields are unchanged.
    func updated(by request: StreamsGroupHeartbeatRequest, _ client: GroupClient) -> Self {
        var member = self
        member.update(from: request, client)
        member.details.topologyEpoch = request.topology?.epoch ?? details.topologyEpoch
        member.details.processID = request.processID ?? details.processID
        if let tags = request.clientTags {
            member.details.clientTags = UTF8Dictionary(tags.map { ($0.key, UTF8Key($0.value)) })
        }
        let endpoint = request.userEndpoint.map {
            StreamsMemberDetails.Endpoint(host: $0.host, port: $0.port)
        }
        // A joining heartbeat has all fields, so a missing endpoint means that the member has none.
        // In later heartbeats, it means that the endpoint is unchanged.
        member.details.userEndpoint = endpoint ?? (request.isJoining ? nil : details.userEndpoint)
        return member
    }
}
