public import KafkaProtocol
import KafkaText
import KafkaWire

/// ListGroups (key 16).
extension GroupMachine {
    /// Returns the next groups of a sweep that match the state and type filters, ignoring case. An
    /// empty filter matches every group.
    public func listGroups(
        _ request: ListGroupsRequest, _ sweep: inout Sweep, _ budget: inout WorkBudget
    ) -> [ListGroupsResponse.ListedGroup] {
        let states = Set(request.statesFilter.map { Self.trimmed($0.lowercased()) })
        let types = Set(request.typesFilter.map { $0.lowercased() })
        var listed: [ListGroupsResponse.ListedGroup] = []
        while let group = groups.next(&sweep, &budget)?.value.common {
            guard states.isEmpty || states.contains(group.stateName.lowercased()),
                types.isEmpty || types.contains(group.typeName)
            else { continue }
            listed.append(
                .init(
                    groupID: group.groupID, protocolType: group.listedProtocolType,
                    groupState: group.stateName, groupType: group.typeName))
        }
        return listed
    }

    private static func trimmed(_ text: String) -> String {
        guard let first = text.firstIndex(where: { !$0.isWhitespace }),
            let last = text.lastIndex(where: { !$0.isWhitespace })
        else { return "" }
        return String(text[first...last])
    }
}
