import KafkaCoordinators
import KafkaProtocol
import KafkaText
import KafkaWire
import NodeStatus

/// The use that a group's members make of the source's topics.
struct SourceMembers {
    /// The topics that members subscribe to or are assigned.
    var topics: Set<String> = []
    /// Whether members may use other topics too. A rebalancing group reports no subscriptions.
    var isPartial = false

    /// Members of which nothing is known.
    static var unknown: SourceMembers { SourceMembers(isPartial: true) }
}

extension SourceClient {
    typealias MembersResult = Result<SourceMembers, LinkFinding>

    /// Describes listed groups. `then` receives a result for each, in order.
    func members(of groups: [SourceGroup], then: @escaping ([MembersResult]) -> Void) {
        inBatches(groups, of: Self.maxGroups, then: then) { [self] batch, address, done in
            let ids = batch.map(\.id)
            switch batch[0].protocolName {
            case .other: done(ids.map { _ in .success(SourceMembers()) })
            case .classic:
                send(DescribeGroupsRequest(groups: ids), to: address) { result in
                    let found = Self.entries(of: ids, in: result.map(\.groups), \.groupID)
                    done(found.map { $0.flatMap(Self.members(ofClassic:)) })
                }
            case .consumer:
                send(ConsumerGroupDescribeRequest(groupIDs: ids), to: address) { result in
                    let found = Self.entries(of: ids, in: result.map(\.groups), \.groupID)
                    done(found.map { $0.flatMap(Self.members(ofConsumer:)) })
                }
            case .streams:
                send(StreamsGroupDescribeRequest(groupIDs: ids), to: address) { result in
                    let found = Self.entries(of: ids, in: result.map(\.groups), \.groupID)
                    done(found.map { $0.flatMap(Self.members(ofStreams:)) })
                }
            case .share:
                send(ShareGroupDescribeRequest(groupIDs: ids), to: address) { result in
                    let found = Self.entries(of: ids, in: result.map(\.groups), \.groupID)
                    done(found.map { $0.flatMap(Self.members(ofShare:)) })
                }
            }
        }
    }

    private static func result(
        _ members: SourceMembers, _ code: Int16, _ group: String, _ api: String
    ) -> MembersResult {
        switch KafkaError(code: code) {
        case .none: .success(members)
        // The group may have changed its protocol since it was listed.
        case .groupIDNotFound, .unsupportedVersion: .success(.unknown)
        case let error: .failure(LinkFinding(error, group, api))
        }
    }

    private static func members(
        ofClassic group: DescribeGroupsResponse.DescribedGroup
    ) -> MembersResult {
        var found = SourceMembers(isPartial: group.groupState == "Dead")
        for member in group.members {
            let subscribed = ClassicProtocolCoding.subscription(member.memberMetadata)?.topics
            let assigned = ClassicProtocolCoding.assignment(member.memberAssignment)
            found.topics.formUnion(subscribed ?? [])
            found.topics.formUnion(assigned?.assignedPartitions.map(\.topic) ?? [])
            if subscribed == nil { found.isPartial = true }
        }
        return result(found, group.errorCode, group.groupID, "DescribeGroups")
    }

    private static func members(
        ofConsumer group: ConsumerGroupDescribeResponse.DescribedGroup
    ) -> MembersResult {
        var found = SourceMembers()
        for member in group.members {
            let assigned =
                member.assignment.topicPartitions + member.targetAssignment.topicPartitions
            found.topics.formUnion(member.subscribedTopicNames + assigned.map(\.topicName))
            // The coordinator resolves an expression some time after the member has joined.
            if member.subscribedTopicRegex?.isEmpty == false, group.groupState != "Stable" {
                found.isPartial = true
            }
        }
        return result(found, group.errorCode, group.groupID, "ConsumerGroupDescribe")
    }

    private static func members(
        ofStreams group: StreamsGroupDescribeResponse.DescribedGroup
    ) -> MembersResult {
        var found = SourceMembers()
        if !group.members.isEmpty {
            found.isPartial = group.topology?.subtopologies == nil
            for part in group.topology?.subtopologies ?? [] {
                let inner = part.repartitionSourceTopics + part.stateChangelogTopics
                found.topics.formUnion(part.sourceTopics + inner.map(\.name))
            }
        }
        return result(found, group.errorCode, group.groupID, "StreamsGroupDescribe")
    }

    private static func members(
        ofShare group: ShareGroupDescribeResponse.DescribedGroup
    ) -> MembersResult {
        let found = SourceMembers(topics: Set(group.members.flatMap(\.subscribedTopicNames)))
        return result(found, group.errorCode, group.groupID, "ShareGroupDescribe")
    }
}
