public import KafkaProtocol
import KafkaWire

/// DeleteGroups (key 42).
extension GroupMachine {
    /// Deletes an empty group and its offsets. The response covers only that group.
    ///
    /// The state of a share group must have been deleted with `deleteShareState`.
    public func deleteGroup(_ name: String, _ caller: Caller) {
        let group = groups[name]?.common
        // A share group that still has state has had a member since its state was deleted.
        let hasState = shareGroup(name)?.state.details.topics.ids.isEmpty == false
        let problem = hasState ? .nonEmptyGroup : group?.deletionError ?? .groupIDNotFound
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
