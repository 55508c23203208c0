public import KafkaProtocol
import KafkaText
import KafkaWire

/// StreamsGroupHeartbeat (KIP-1071), with which members join, stay in and leave a group.
extension GroupMachine {
    /// Handles a member's heartbeat.
    public func streamsHeartbeat(
        _ request: StreamsGroupHeartbeatRequest, from client: GroupClient, _ caller: Caller,
        _ now: ClockReading
    ) {
        respond(to: caller) { () throws(GroupError) -> StreamsGroupHeartbeatResponse in
            try request.check()
            guard request.isLeaving else { return try heartbeat(request, from: client, now: now) }
            if request.shutdownApplication, case .streams(let group) = groups[request.groupID] {
                group.transient.shutdownRequester = request.memberID
            }
            try leave(request, now: now)
            return .init(memberID: request.memberID, memberEpoch: request.memberEpoch, status: [])
        }
    }

    private func heartbeat(
        _ request: StreamsGroupHeartbeatRequest, from client: GroupClient, now: ClockReading
    ) throws(GroupError) -> StreamsGroupHeartbeatResponse {
        var draft = try draft(for: request)
        let isFirst = draft.state.members.isEmpty
        let replaced = request.isJoining ? draft.state.staticMember(request.instanceID)?.id : nil
        if request.isJoining {
            try checkCapacity(of: draft.state, for: request.memberID, request.instanceID)
        }
        let before = try member(for: request, in: &draft)
        let member = before.updated(by: request, client)
        if member != before || draft.state.members[member.id] == nil {
            draft.write(member.metadataRecord(of: draft.groupID))
        }
        var statuses = Statuses()
        try adoptTopology(of: request, isFirst: isFirst, in: &draft)
        if let topology = draft.state.details.topology,
            member.details.topologyEpoch < topology.epoch
        {
            statuses.add(
                .staleTopology,
                "The member's topology epoch \(member.details.topologyEpoch) is behind the group's "
                    + "topology epoch \(topology.epoch).")
        }
        let topics = try topics(of: draft.state)
        try request.check(against: topics)
        let offsets = try offsets(in: request)
        let config = streamsConfig(of: request.groupID)
        updateEpoch(&draft, topics, config, mustBump: !member.hasSamePlacement(as: before))
        if isFirst, config.initialDelayMs > 0 { delayTarget(of: draft.groupID, config, now) }
        updateTarget(&draft, topics, offsets, config, &statuses, now: now)
        try reconcile(member.id, reported: request.reportedTasks, in: &draft)
        let after = draft.state.members[member.id] ?? member
        if let group = commit(draft) {
            group.transient.topics = topics
            group.transient.offsets = offsets.filter { group.state.members[$0.key] != nil }
        }
        setTimers(of: after, changedFrom: before, in: request.groupID, config.intervals, now: now)
        return response(
            to: request, client, before, after, replaced: replaced, topics, config, statuses)
    }

    // MARK: Topology

    /// Adopts the first member's topology, which those of later members must match. Apache Kafka
    /// keeps even an empty group's topology, which prevents a new application version from keeping
    /// its offsets.
    private func adoptTopology(
        of request: StreamsGroupHeartbeatRequest, isFirst: Bool, in draft: inout StreamsGroupDraft
    ) throws(GroupError) {
        guard let given = request.topology.map(StreamsGroupTopologyValue.init) else { return }
        if let known = draft.state.details.topology {
            guard known.epoch <= given.epoch, !known.isIdentical(to: given) else { return }
            guard isFirst else {
                throw GroupError(.invalidRequest, "Topology updates are not supported yet.")
            }
        }
        draft.write(.streamsTopology(.init(groupID: draft.groupID), given))
    }

    /// Returns the topology's topic requirements, recomputed if the topology or its topics have
    /// changed.
    private func topics(of state: StreamsGroupState) throws(GroupError) -> StreamsTopics {
        if case .streams(let group) = groups[state.groupID], !group.needsMetadataRefresh,
            let topics = group.transient.topics,
            group.state.details.topology?.isIdentical(to: state.details.topology) == true
        {
            return topics
        }
        guard let topology = state.details.topology else {
            throw GroupError(.unknownServerError, "Streams group \(state.groupID) has no topology.")
        }
        let hash = topicSubscriptions.metadataHash(
            of: state.details.requiredTopics, environment.metadata)
        let topics = StreamsTopics(topology, environment.metadata, metadataHash: hash)
        if let problem = topics.problem, problem.status == nil {
            throw GroupError(.streamsInvalidTopology, problem.detail)
        }
        return topics
    }
}

extension StreamsGroupHeartbeatResponse: GroupHeartbeatResponse {}

extension StreamsGroupHeartbeatRequest: GroupHeartbeatRequest {
    typealias Details = StreamsGroupDetails

    func ownsOnly(_ assigned: StreamsTasks) -> Bool {
        reportedTasks?.isSubset(of: assigned) ?? false
    }
}

extension StreamsGroupTopologyValue {
    /// Returns whether both topologies are equal, with all strings compared by their bytes.
    fileprivate func isIdentical(to other: Self?) -> Bool {
        guard let other, self == other else { return false }
        return zip(subtopologies, other.subtopologies).allSatisfy {
            $0.strings.hasSameBytes(as: $1.strings)
        }
    }

    init(_ topology: StreamsGroupHeartbeatRequest.Topology) {
        func convert(
            _ topics: [StreamsGroupHeartbeatRequest.TopicInfo]
        ) -> [StreamsGroupTopologyValue.TopicInfo] {
            topics.map { topic in
                .init(
                    name: topic.name, partitions: topic.partitions,
                    replicationFactor: topic.replicationFactor,
                    topicConfigs: topic.topicConfigs.map { .init(key: $0.key, value: $0.value) })
            }
        }
        self.init(
            epoch: topology.epoch,
            subtopologies: topology.subtopologies.map { part in
                .init(
                    subtopologyID: part.subtopologyID, sourceTopics: part.sourceTopics,
                    sourceTopicRegex: part.sourceTopicRegex,
                    stateChangelogTopics: convert(part.stateChangelogTopics),
                    repartitionSinkTopics: part.repartitionSinkTopics,
                    repartitionSourceTopics: convert(part.repartitionSourceTopics),
                    copartitionGroups: part.copartitionGroups.map {
                        .init(
                            sourceTopics: $0.sourceTopics, sourceTopicRegex: $0.sourceTopicRegex,
                            repartitionSourceTopics: $0.repartitionSourceTopics)
                    })
            })
    }
}

extension StreamsGroupTopologyValue.Subtopology {
    /// All strings of the subtopology, in a fixed order.
    fileprivate var strings: [String] {
        let internalTopics = (stateChangelogTopics + repartitionSourceTopics).flatMap { topic in
            [topic.name] + topic.topicConfigs.flatMap { [$0.key, $0.value] }
        }
        let names = [[subtopologyID], sourceTopics, sourceTopicRegex, repartitionSinkTopics]
        return names.flatMap(\.self) + internalTopics
    }
}
