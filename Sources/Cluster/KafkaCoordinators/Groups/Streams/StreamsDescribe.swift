public import KafkaProtocol
import KafkaText
import KafkaWire

/// StreamsGroupDescribe (KIP-1071).
extension GroupMachine {
    /// Responds with the description of one group.
    ///
    /// If the topology description is requested, its status is NOT_STORED, as in Kafka without the
    /// plug-in that stores descriptions.
    public func describeStreamsGroup(
        _ groupID: String, includesTopologyDescription: Bool = false, _ caller: Caller
    ) {
        let notStored: Int8 = 1
        var group = describedStreams(groupID)
        if includesTopologyDescription, group.errorCode == 0 {
            group.topologyDescriptionStatus = notStored
        }
        reply(to: caller, StreamsGroupDescribeResponse(groups: [group])) {
            StreamsGroupDescribeResponse.refusal($0, of: groupID)
        }
    }

    private func describedStreams(
        _ groupID: String
    ) -> StreamsGroupDescribeResponse.DescribedGroup {
        let group: StreamsGroup
        do throws(GroupError) {
            group = try groupToDescribe(groupID)
        } catch {
            return .init(
                errorCode: error.code.rawValue, errorMessage: error.message, groupID: groupID)
        }
        let state = group.state
        return .init(
            groupID: groupID, groupState: state.name, groupEpoch: state.groupEpoch,
            assignmentEpoch: state.assignmentEpoch,
            topology: state.details.topology.map(StreamsGroupDescribeResponse.Topology.init),
            members: state.members.valuesSortedByKey().map { member in
                described(member, state.target(of: member.id), group.transient.offsets[member.id])
            }, assignorName: "sticky")
    }

    private func described(
        _ member: StreamsGroupMember, _ target: StreamsTasks, _ offsets: TaskOffsets?
    ) -> StreamsGroupDescribeResponse.Member {
        func tasks(_ tasks: StreamsTasks) -> StreamsGroupDescribeResponse.Assignment {
            .init(
                activeTasks: tasks.active.lists(), standbyTasks: tasks.standby.lists(),
                warmupTasks: tasks.warmup.lists())
        }
        func list(_ offsets: [StreamsTask: Int64]?) -> [StreamsGroupDescribeResponse.TaskOffset] {
            (offsets ?? [:]).sorted { $0.key < $1.key }.map {
                .init(
                    subtopologyID: $0.key.subtopology, partition: $0.key.partition,
                    offset: $0.value)
            }
        }
        return .init(
            memberID: member.id, memberEpoch: member.epoch, instanceID: member.instanceID,
            rackID: member.rackID, clientID: member.clientID, clientHost: member.clientHost,
            topologyEpoch: member.details.topologyEpoch, processID: member.details.processID,
            userEndpoint: member.details.userEndpoint.map { .init(host: $0.host, port: $0.port) },
            clientTags: member.details.clientTags.sortedByKey().map {
                .init(key: $0.key, value: $0.value.string)
            }, taskOffsets: list(offsets?.reached), taskEndOffsets: list(offsets?.ends),
            assignment: tasks(member.assigned), targetAssignment: tasks(target))
    }
}

extension StreamsGroupDescribeResponse {
    /// Returns a response with `error` for one group.
    public static func refusal(_ error: KafkaError, of groupID: String) -> Self {
        Self(groups: [.init(errorCode: error.rawValue, groupID: groupID)])
    }
}

extension StreamsGroupDescribeResponse.Topology {
    fileprivate init(_ topology: StreamsGroupTopologyValue) {
        func convert(
            _ topics: [StreamsGroupTopologyValue.TopicInfo]
        ) -> [StreamsGroupDescribeResponse.TopicInfo] {
            topics.sorted { $0.name < $1.name }.map { topic in
                .init(
                    name: topic.name, partitions: topic.partitions,
                    replicationFactor: topic.replicationFactor,
                    topicConfigs: topic.topicConfigs.map { .init(key: $0.key, value: $0.value) })
            }
        }
        self.init(
            epoch: topology.epoch,
            subtopologies: topology.subtopologies.sorted {
                UTF8Key($0.subtopologyID) < UTF8Key($1.subtopologyID)
            }
            .map { part in
                .init(
                    subtopologyID: part.subtopologyID, sourceTopics: part.sourceTopics.sorted(),
                    repartitionSinkTopics: part.repartitionSinkTopics.sorted(),
                    stateChangelogTopics: convert(part.stateChangelogTopics),
                    repartitionSourceTopics: convert(part.repartitionSourceTopics))
            })
    }
}
