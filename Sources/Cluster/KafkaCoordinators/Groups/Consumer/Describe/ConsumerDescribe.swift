public import KafkaProtocol
import KafkaText
import KafkaWire

/// ConsumerGroupDescribe (KIP-848).
extension GroupMachine {
    /// Responds with the description of one group.
    public func describeConsumerGroup(_ groupID: String, _ caller: Caller) {
        let described = describedConsumerGroup(groupID)
        reply(to: caller, ConsumerGroupDescribeResponse(groups: [described])) {
            ConsumerGroupDescribeResponse.refusal($0, of: groupID)
        }
    }

    private func describedConsumerGroup(
        _ groupID: String
    ) -> ConsumerGroupDescribeResponse.DescribedGroup {
        let state: ConsumerGroupState
        do throws(GroupError) {
            state = try groupToDescribe(groupID).state
        } catch {
            return .init(
                errorCode: error.code.rawValue, errorMessage: error.message, groupID: groupID)
        }
        return .init(
            groupID: groupID, groupState: state.name, groupEpoch: state.groupEpoch,
            assignmentEpoch: state.assignmentEpoch,
            assignorName: state.details.preferredAssignor ?? preferredAssignor(of: state).rawValue,
            members: state.members.valuesSortedByKey().map { member in
                described(member, target: state.target(of: member.id))
            })
    }

    private func described(
        _ member: ConsumerGroupMember, target: PartitionsByTopic
    ) -> ConsumerGroupDescribeResponse.Member {
        // Partitions pending revocation still count as assigned.
        var held = member.assigned.mapValues { Array($0.keys) }
        for (topic, partitions) in member.pendingRevocation {
            held[topic, default: []] += partitions.keys
        }
        return .init(
            memberID: member.id, instanceID: member.instanceID, rackID: member.rackID,
            memberEpoch: member.epoch, clientID: member.clientID, clientHost: member.clientHost,
            subscribedTopicNames: member.details.topicNames,
            subscribedTopicRegex: member.details.topicRegex,
            assignment: described(held), targetAssignment: described(target),
            memberType: member.usesClassicProtocol ? 0 : 1)
    }

    /// Converts an assignment for the response, omitting deleted topics.
    private func described(
        _ partitions: PartitionsByTopic
    ) -> ConsumerGroupDescribeResponse.Assignment {
        .init(
            topicPartitions: partitions.sorted { $0.key < $1.key }.compactMap { topic, numbers in
                environment.metadata.topicName(of: topic).map {
                    .init(topicID: topic, topicName: $0, partitions: numbers.sorted())
                }
            })
    }
}

extension ConsumerGroupDescribeResponse {
    /// Returns a response with `error` for one group.
    public static func refusal(_ error: KafkaError, of groupID: String) -> Self {
        Self(groups: [.init(errorCode: error.rawValue, groupID: groupID)])
    }
}
