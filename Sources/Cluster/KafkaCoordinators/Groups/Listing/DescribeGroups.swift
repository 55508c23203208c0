public import KafkaProtocol
import KafkaWire

/// DescribeGroups (key 15), for classic groups. A group that does not exist is reported as `Dead`.
extension GroupMachine {
    /// Responds with the state and members of one group.
    public func describeGroup(_ name: String, version: Int16, _ caller: Caller) {
        var response = DescribeGroupsResponse.DescribedGroup(groupID: name)
        if case .classic(let group) = groups[name] {
            let isStable = group.state == .stable
            response.groupState = group.stateName
            response.protocolType = group.protocolType ?? ""
            response.protocolData = isStable ? group.protocolName ?? "" : ""
            response.members = group.sortedMembers.map { member in
                .init(
                    memberID: member.memberID, groupInstanceID: member.instanceID,
                    clientID: member.clientID, clientHost: member.clientHost,
                    memberMetadata: isStable ? member.metadata(of: response.protocolData) : [],
                    memberAssignment: member.assignment)
            }
        } else {
            response.groupState = "Dead"
            if version >= 6 {
                response.errorCode = KafkaError.groupIDNotFound.rawValue
                response.errorMessage =
                    groups[name] == nil
                    ? "Group \(name) not found." : "Group \(name) is not a classic group."
            }
        }
        reply(to: caller, DescribeGroupsResponse(groups: [response])) {
            DescribeGroupsResponse.refusal($0, of: name)
        }
    }
}

extension DescribeGroupsResponse {
    /// Returns a response with `error` for one group.
    public static func refusal(_ error: KafkaError, of group: String) -> Self {
        Self(groups: [.init(errorCode: error.rawValue, groupID: group)])
    }
}
