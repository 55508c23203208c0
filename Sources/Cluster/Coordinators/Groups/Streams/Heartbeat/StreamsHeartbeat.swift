public import KafkaProtocol
import KafkaText
import KafkaWire

/// StreamsGroupHeartbeat (KIP-1071), with which members join, stay in and leave a group.
extension GroupMachine {
    /// Handles a member's heartbeat.
    public func streamsHeartbeat(
        _ request: StreamsGroupHeartbeatRequest, from client: GroupClient, _ caller: Caller,
        _ now: Moment
    ) {
        var response = StreamsGroupHeartbeatResponse()
        do throws(GroupFault) {
            try request.check()
            response =
                try request.memberEpoch < 0
                ? leaveStreams(request, now: now) : goOn(request, from: client, now: now)
        } catch {
            response.errorCode = error.code.rawValue
            response.errorMessage = error.message
        }
        reply(to: caller, response) { StreamsGroupHeartbeatResponse(errorCode: $0.rawValue) }
    }

    private func goOn(
        _ request: StreamsGroupHeartbeatRequest, from client: GroupClient, now: Moment
    ) throws(GroupFault) -> StreamsGroupHeartbeatResponse {
        let isJoining = request.memberEpoch == 0
        var draft = try streamsDraft(of: request.groupID, isJoining: isJoining)
        let isFirst = draft.state.members.isEmpty
        let replaced = isJoining ? draft.state.staticMember(request.instanceID)?.id : nil
        try checkRoom(in: draft.state, for: request)
        let before = try member(request, in: &draft)
        let member = before.updated(by: request, client)
        if member != before || draft.state.members[member.id] == nil {
            draft.write(member.metadataRecord(of: draft.groupID))
        }
        var statuses = Statuses()
        try adoptTopology(of: request, isFirst: isFirst, in: &draft)
        if let topology = draft.state.topology, member.topologyEpoch < topology.epoch {
            statuses.add(
                .staleTopology,
                "The member's topology epoch \(member.topologyEpoch) is behind the group's "
                    + "topology epoch \(topology.epoch).")
        }
        let topics = try topics(of: draft.state)
        try request.check(against: topics)
        let offsets = try offsets(in: request)
        let limits = streamsLimits(of: request.groupID)
        updateEpoch(&draft, topics, limits, mustBump: !member.isPlaced(like: before))
        if isFirst, limits.initialDelayMs > 0 { delayTarget(of: draft.groupID, limits, now) }
        let tasks = updateTarget(&draft, topics, offsets, limits, &statuses, now: now)
        try reconcile(member.id, tasks, reported: request.reportedTasks, in: &draft)
        let after = draft.state.members[member.id] ?? member
        commit(draft, topics, offsets)
        setTimers(of: after, changedFrom: before, in: request.groupID, limits, now: now)
        return answer(
            to: request, client, before, after, replaced: replaced, topics, limits, statuses)
    }

    // MARK: Group, capacity and topology

    /// Returns a draft of the group. For a joining member, it creates the group or replaces an
    /// empty classic one if needed.
    private func streamsDraft(
        of groupID: String, isJoining: Bool
    ) throws(GroupFault) -> StreamsGroupDraft {
        switch groups[groupID] {
        case .streams(let group): return StreamsGroupDraft(group.state)
        case .classic(let group) where isJoining && group.isEmpty:
            return StreamsGroupDraft(StreamsGroupState(groupID), after: group.tombstones())
        case nil where shareGroups.contains(groupID):
            throw GroupFault(.groupIDNotFound, "Group \(groupID) is not a streams group.")
        case nil where isJoining: return StreamsGroupDraft(StreamsGroupState(groupID))
        case nil: throw GroupFault(.groupIDNotFound, "Streams group \(groupID) not found.")
        case .classic, .consumer:
            throw GroupFault(.groupIDNotFound, "Group \(groupID) is not a streams group.")
        }
    }

    /// Throws if the group is full. An existing member, including a returning static one, always
    /// fits.
    private func checkRoom(
        in state: StreamsGroupState, for request: StreamsGroupHeartbeatRequest
    ) throws(GroupFault) {
        let limit = Int(settings.streams.maxSize)
        guard request.memberEpoch == 0, state.members.count >= limit,
            state.members[request.memberID] == nil, state.staticMember(request.instanceID) == nil
        else { return }
        throw GroupFault(
            .groupMaxSizeReached,
            "The streams group has reached its maximum capacity of \(limit) members.")
    }

    /// Adopts the first member's topology, which those of later members must match. Apache Kafka
    /// keeps even an empty group's topology, which prevents a new application version from keeping
    /// its offsets.
    private func adoptTopology(
        of request: StreamsGroupHeartbeatRequest, isFirst: Bool, in draft: inout StreamsGroupDraft
    ) throws(GroupFault) {
        guard let given = request.topology.map(StreamsGroupTopologyValue.init) else { return }
        if let known = draft.state.topology {
            guard known.epoch <= given.epoch, !known.isIdentical(to: given) else { return }
            guard isFirst else {
                throw GroupFault(.invalidRequest, "Topology updates are not supported yet.")
            }
        }
        draft.write(draft.state.topologyRecord(given))
    }

    /// Returns the topology's topic requirements, recomputed if the topology or its topics have
    /// changed.
    private func topics(of state: StreamsGroupState) throws(GroupFault) -> StreamsTopics {
        if case .streams(let group) = groups[state.groupID], !group.isToRefresh,
            let topics = group.topics, group.state.topology?.isIdentical(to: state.topology) == true
        {
            return topics
        }
        guard let topology = state.topology else {
            throw GroupFault(.unknownServerError, "The group has no topology.")
        }
        let hash = topicSubscriptions.metadataHash(
            of: topology.requiredTopics, environment.metadata)
        let topics = StreamsTopics(topology, environment.metadata, metadataHash: hash)
        if let fault = topics.fault, fault.status == nil {
            throw GroupFault(.streamsInvalidTopology, fault.detail)
        }
        return topics
    }

    /// Writes the draft's records and stores the soft state that is not in the log.
    private func commit(
        _ draft: consuming StreamsGroupDraft, _ topics: StreamsTopics,
        _ offsets: UTF8Dictionary<StreamsGroup.TaskOffsets>
    ) {
        let groupID = draft.groupID
        let records = draft.records
        // Release the draft first: it shares storage with the group, so the write would otherwise
        // copy it.
        _ = consume draft
        write(records)
        guard case .streams(let group) = groups[groupID] else { return }
        group.isToRefresh = false
        group.topics = topics
        group.offsets = offsets.filter { group.state.members[$0.key] != nil }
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
        func written(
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
                    stateChangelogTopics: written(part.stateChangelogTopics),
                    repartitionSinkTopics: part.repartitionSinkTopics,
                    repartitionSourceTopics: written(part.repartitionSourceTopics),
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
