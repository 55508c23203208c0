public import KafkaProtocol
import KafkaWire

/// DeleteGroups (key 42).
extension GroupMachine {
    /// Deletes an empty group and its offsets. The response covers only that group.
    public func deleteGroup(_ name: String, _ caller: Caller) {
        let group = groups[name]?.common
        let problem = group?.deletionError ?? .groupIDNotFound
        if problem == .none, let group {
            write(offsets.tombstones(of: name) + group.tombstones())
        }
        reply(to: caller, DeleteGroupsResponse.result(problem, of: name)) {
            DeleteGroupsResponse.result($0, of: name)
        }
    }
}

extension DeleteGroupsResponse {
    /// Returns a response with the result for one group.
    public static func result(_ error: KafkaError, of group: String) -> Self {
        Self(results: [.init(groupID: group, errorCode: error.rawValue)])
    }
}
