import KafkaProtocol
import KafkaText
import KafkaWire

/// ShareGroupDescribe (key 77).
extension GroupMachine {
    /// Responds with the description of one group.
    public func describeShareGroup(_ groupID: String, _ caller: Caller) {
        var described = ShareGroupDescribeResponse.DescribedGroup(groupID: groupID)
        do throws(GroupError) {
            if groupID.isEmpty { throw GroupError(.invalidGroupID, "GroupId can't be empty.") }
            let state: ShareGroupState = try groupToDescribe(groupID).state
            described = .init(
                groupID: groupID, groupState: state.name, groupEpoch: state.groupEpoch,
                assignmentEpoch: state.assignmentEpoch, assignorName: "simple",
                members: state.members.valuesSortedByKey().map(description(of:)))
        } catch {
            described.errorCode = error.code.rawValue
            described.errorMessage = error.message
        }
        reply(to: caller, ShareGroupDescribeResponse(groups: [described])) {
            ShareGroupDescribeResponse.refusal($0, of: groupID)
        }
    }

    private func description(of member: ShareGroupMember) -> ShareGroupDescribeResponse.Member {
        let topics = member.assigned.sortedByTopic.compactMap { id, partitions in
            environment.metadata.topicName(of: id).map {
                ShareGroupDescribeResponse.TopicPartitions(
                    topicID: id, topicName: $0, partitions: partitions)
            }
        }
        return .init(
            memberID: member.id, rackID: member.rackID, memberEpoch: member.epoch,
            clientID: member.clientID, clientHost: member.clientHost,
            subscribedTopicNames: member.details.topicNames,
            assignment: .init(topicPartitions: topics))
    }
}

extension ShareGroupDescribeResponse {
    /// Returns a response with `error` for one group.
    public static func refusal(_ error: KafkaError, of groupID: String) -> Self {
        let message = error == .unsupportedVersion ? GroupEnvironment.shareGroupsDisabled : nil
        return Self(
            groups: [.init(errorCode: error.rawValue, errorMessage: message, groupID: groupID)])
    }
}
