public import ClientCore
import KafkaProtocol
import KafkaText
public import KafkaWire

/// A group as returned by `listGroups`.
public struct GroupListing: Sendable, Hashable {
    @ComparedByBytes public var id: String
    /// The protocol type, such as `consumer`; empty for a group that only has committed offsets.
    @ComparedByBytes public var protocolType: String
    /// Kafka's name for the state, such as `Stable` or `Empty`; empty for brokers before 2.6.
    public var state: String
    /// `Classic`, `Consumer`, `Share` or `Streams`; empty for brokers before 3.8.
    public var type: String
}

extension GroupListing {
    /// Creates the listing of a group whose protocol type is not known.
    package init(id: String, type: String, state: String) {
        self.init(id: id, protocolType: "", state: state, type: type)
    }
}

/// A group and its members.
public struct GroupDescription: Sendable, Hashable {
    public struct Member: Sendable, Hashable {
        @ComparedByBytes public var id: String
        /// `group.instance.id`
        @ComparedByBytes public var instanceID: String?
        @ComparedByBytes public var clientID: String
        public var host: String
        /// The member epoch; `nil` in a classic group.
        public var epoch: Int32?
        public var subscribedTopics: [String]
        /// The subscribed RE2J pattern (KIP-848).
        public var subscribedPattern: String?
        public var assignment: [TopicPartition]
        /// The target assignment, which the member gets once the others have revoked those
        /// partitions; `nil` in a classic group.
        public var target: [TopicPartition]?
        /// Whether the member uses the classic protocol; `nil` if the broker does not report it.
        public var isClassic: Bool?
    }
    @ComparedByBytes public var id: String
    /// `Classic` or `Consumer`.
    public var type: String
    public var state: String
    public var coordinator: BrokerID
    /// The group's epoch; `nil` in a classic group.
    public var epoch: Int32?
    /// The epoch of the target assignment; `nil` in a classic group.
    public var targetEpoch: Int32?
    public var assignor: String
    /// The protocol type, such as `consumer`.
    @ComparedByBytes public var protocolType: String
    public var members: [Member]
}

extension Admin {
    /// Lists the groups of all coordinators, sorted by id.
    ///
    /// - Parameters:
    ///   - states: the states to include; empty for all.
    ///   - types: the group types to include (KIP-848); empty for all.
    public func listGroups(
        states: [String] = [], types: [String] = []
    ) async throws(ClientError) -> [GroupListing] {
        let brokers = try await possibleGroupCoordinators()
        let found = await each(brokers) { broker throws(ClientError) in
            try await self.call(
                .broker(broker),
                { version in
                    var request = ListGroupsRequest()
                    if version >= 4 { request.statesFilter = states }
                    if version >= 5 { request.typesFilter = types }
                    return request
                }
            ) { reply, _ throws(ClientError) in
                try ClientError.check(code: reply.errorCode)
                return reply.groups.map {
                    GroupListing(
                        id: $0.groupID, protocolType: $0.protocolType, state: $0.groupState,
                        type: $0.groupType)
                }
            }
        }
        var all: Set<GroupListing> = []
        for broker in brokers { all.formUnion(try found.one(broker) as [GroupListing]) }
        return all.sorted { UTF8Key($0.id) < UTF8Key($1.id) }
    }

    /// Returns the brokers that may coordinate a group. In a large cluster, those are only the
    /// replicas of `__consumer_offsets`, provided that the user may describe that topic.
    private func possibleGroupCoordinators() async throws(ClientError) -> [BrokerID] {
        let brokers = try await describeCluster().nodes.map(\.id)
        let name = "__consumer_offsets"
        guard brokers.count > 200,
            case .success(let topic)? = try await describeTopics([name])[name]
        else { return brokers }
        let replicas = Set(topic.partitions.flatMap(\.replicas))
        return brokers.filter { replicas.contains($0) }
    }

    /// Describes consumer-protocol and classic groups, with their members.
    ///
    /// Canonically equivalent ids share one entry. To separate them, use
    /// ``describeGroups(exactIDs:)``.
    public func describeGroups(
        _ ids: [String]
    ) async -> [String: Result<GroupDescription, ClientError>] {
        Dictionary(merging: await describeGroups(exactIDs: ids))
    }

    /// Like ``describeGroups(_:)``, with one result for each id whose UTF-8 bytes differ.
    public func describeGroups(
        exactIDs ids: [String]
    ) async -> UTF8Dictionary<Result<GroupDescription, ClientError>> {
        await eachGroup(ids) { batch, target throws(ClientError) in
            try await self.describeGroups(batch, at: target)
        } alone: { id throws(ClientError) in
            try await self.describeGroup(id)
        }
    }

    /// Describes groups of one coordinator, and omits those that have an error.
    private func describeGroups(
        _ ids: [String], at target: AdminTarget
    ) async throws(ClientError) -> UTF8Dictionary<GroupDescription> {
        var found = UTF8Dictionary<GroupDescription>()
        var classic = ids
        do throws(ClientError) {
            let reply = try await send(ConsumerGroupDescribeRequest(groupIDs: ids), to: target)
            classic = []
            for group in reply.response.groups {
                let error = ClientError.broker(KafkaError(code: group.errorCode), message: nil)
                if group.errorCode == 0 {
                    found[group.groupID] = Self.description(group.groupID, group, reply.broker)
                } else if error.suggestsClassicGroup {
                    classic.append(group.groupID)
                }
            }
        } catch {
            guard error.suggestsClassicGroup else { throw error }
        }
        guard !classic.isEmpty else { return found }
        let reply = try await send(DescribeGroupsRequest(groups: classic), to: target)
        for group in reply.response.groups where group.errorCode == 0 {
            found[group.groupID] = Self.description(group.groupID, group, reply.broker)
        }
        return found
    }

    private func describeGroup(_ id: String) async throws(ClientError) -> GroupDescription {
        var reason: ClientError
        do throws(ClientError) { return try await describeConsumerGroup(id) } catch {
            guard error.suggestsClassicGroup else { throw error }
            reason = error
        }
        do throws(ClientError) { return try await describeClassicGroup(id) } catch {
            // If neither ConsumerGroupDescribe nor DescribeGroups finds the group, throw the first
            // request's error, which is more informative.
            if reason.kafkaError == nil || error.kafkaError != .groupIDNotFound { reason = error }
            throw reason
        }
    }

    private func describeConsumerGroup(
        _ id: String
    ) async throws(ClientError) -> GroupDescription {
        let request = ConsumerGroupDescribeRequest(groupIDs: [id])
        return try await exchange(.group(id), { _ in request }) { reply throws(ClientError) in
            guard let group = reply.response.groups.first else {
                throw .malformedResponse("the ConsumerGroupDescribe response contains no group")
            }
            try ClientError.check(code: group.errorCode, group.errorMessage)
            return Self.description(id, group, reply.broker)
        }
    }

    private static func description(
        _ id: String, _ group: ConsumerGroupDescribeResponse.DescribedGroup, _ broker: BrokerID?
    ) -> GroupDescription {
        GroupDescription(
            id: id, type: "Consumer", state: group.groupState, coordinator: broker ?? .none,
            epoch: group.groupEpoch, targetEpoch: group.assignmentEpoch,
            assignor: group.assignorName, protocolType: "consumer",
            members: group.members.map(member))
    }

    private static func member(
        _ member: ConsumerGroupDescribeResponse.Member
    ) -> GroupDescription.Member {
        func partitions(_ assignment: ConsumerGroupDescribeResponse.Assignment) -> [TopicPartition]
        {
            assignment.topicPartitions.flatMap { topic in
                topic.partitions.map { TopicPartition(topic: topic.topicName, partition: $0) }
            }.sorted()
        }
        return .init(
            id: member.memberID, instanceID: member.instanceID, clientID: member.clientID,
            host: member.clientHost, epoch: member.memberEpoch,
            subscribedTopics: member.subscribedTopicNames,
            subscribedPattern: member.subscribedTopicRegex.flatMap { $0.isEmpty ? nil : $0 },
            assignment: partitions(member.assignment),
            target: partitions(member.targetAssignment),
            isClassic: member.memberType < 0 ? nil : member.memberType == 0)
    }

    private func describeClassicGroup(
        _ id: String
    ) async throws(ClientError) -> GroupDescription {
        let request = DescribeGroupsRequest(groups: [id])
        return try await exchange(.group(id), { _ in request }) { reply throws(ClientError) in
            guard let group = reply.response.groups.first else {
                throw .malformedResponse("the DescribeGroups response contains no group")
            }
            try ClientError.check(code: group.errorCode, group.errorMessage)
            return Self.description(id, group, reply.broker)
        }
    }

    private static func description(
        _ id: String, _ group: DescribeGroupsResponse.DescribedGroup, _ broker: BrokerID?
    ) -> GroupDescription {
        let isConsumer = group.protocolType == "consumer"
        return GroupDescription(
            id: id, type: "Classic", state: group.groupState, coordinator: broker ?? .none,
            epoch: nil, targetEpoch: nil, assignor: group.protocolData,
            protocolType: group.protocolType,
            members: group.members.map { member in
                .init(
                    id: member.memberID, instanceID: member.groupInstanceID,
                    clientID: member.clientID, host: member.clientHost, epoch: nil,
                    subscribedTopics: isConsumer
                        ? ClassicMembers.topics(member.memberMetadata) : [],
                    subscribedPattern: nil,
                    assignment: isConsumer
                        ? ClassicMembers.assignment(member.memberAssignment) : [],
                    target: nil, isClassic: true)
            })
    }

    /// Deletes groups without members.
    ///
    /// Canonically equivalent ids share one entry. To separate them, use
    /// ``deleteGroups(exactIDs:)``.
    public func deleteGroups(
        _ ids: [String]
    ) async -> [String: Result<Void, ClientError>] {
        Dictionary(merging: await deleteGroups(exactIDs: ids))
    }

    /// Like ``deleteGroups(_:)``, with one result for each id whose UTF-8 bytes differ.
    public func deleteGroups(
        exactIDs ids: [String]
    ) async -> UTF8Dictionary<Result<Void, ClientError>> {
        await each(id: ids) { id throws(ClientError) in
            try await self.call(.group(id), DeleteGroupsRequest(groupsNames: [id])) {
                reply throws(ClientError) in
                guard let result = reply.results.first else {
                    throw .malformedResponse("the DeleteGroups response contains no group")
                }
                try ClientError.check(code: result.errorCode, result.errorMessage)
            }
        }
    }

    /// Removes static members from a classic group by `group.instance.id` (KIP-345).
    public func removeMembers(
        instanceIDs: [String], of group: String
    ) async throws(ClientError) -> [String: Result<Void, ClientError>] {
        try await remove(instanceIDs.map { .init(groupInstanceID: $0) }, of: group) {
            $0.groupInstanceID ?? ""
        }
    }

    /// Removes members from a classic group by member id.
    public func removeMembers(
        ids: [String], of group: String
    ) async throws(ClientError) -> [String: Result<Void, ClientError>] {
        try await remove(ids.map { .init(memberID: $0) }, of: group) { $0.memberID }
    }

    private func remove(
        _ members: [LeaveGroupRequest.MemberIdentity], of group: String,
        _ name: @escaping @Sendable (LeaveGroupResponse.MemberResponse) -> String
    ) async throws(ClientError) -> [String: Result<Void, ClientError>] {
        try await call(
            .group(group),
            { version in
                var members = members
                for index in members.indices where version >= 5 {
                    members[index].reason = "removed"
                }
                return LeaveGroupRequest(groupID: group, members: members)
            }
        ) { reply, _ throws(ClientError) in
            try ClientError.check(code: reply.errorCode)
            return Dictionary(
                results: reply.members.map { (name($0), outcome($0.errorCode, nil, ())) })
        }
    }
}

extension ClientError {
    /// Whether ConsumerGroupDescribe may have failed because the group is classic, or because the
    /// broker supports only classic groups.
    fileprivate var suggestsClassicGroup: Bool {
        switch self {
        case .broker(.groupIDNotFound, _), .broker(.unsupportedVersion, _), .unsupportedRequest:
            true
        default: false
        }
    }
}
