import KafkaText
import MartletClient
import ToolSupport

/// Implements `consumer-groups --list`, which prints the groups, optionally with type and state.
enum GroupListings {
    static func run(
        _ options: ParsedOptions, _ states: [GroupState], _ types: [GroupType],
        _ cluster: AdminSession, _ console: Console
    ) throws {
        let stateNames = states.map(\.rawValue)
        let typeNames = types.map(\.rawValue)
        let groups = try cluster.call {
            try await $0.listGroups(states: stateNames, types: typeNames)
        }.filter { group in
            // Brokers that predate KIP-848 ignore the type filter.
            group.isConsumerGroup && group.groupType.map(types.contains) ?? true
        }
        if options.has("--json") {
            console.print(JSONValue.array(groups.map(json)).description)
            return
        }
        let showsType = options.has("--type")
        let showsState = options.has("--state")
        guard showsType || showsState else {
            for group in groups { console.print(group.id) }
            return
        }
        let width = TextColumns.width(groups.map(\.id), atLeast: 15) + 10
        func line(_ id: String, _ type: String, _ state: String) {
            let cells = [id] + (showsType ? [type] : []) + (showsState ? [state] : [])
            console.print(TextColumns.row(cells, [width, 20, 20]))
        }
        line("GROUP", "TYPE", "STATE")
        for group in groups { line(group.id, group.typeName, group.stateName) }
    }

    /// Returns a group's `--json` representation.
    static func json(_ group: GroupListing) -> JSONValue {
        [
            "group": .string(group.id), "type": .string(group.typeName),
            "protocol": .string(group.protocolType), "state": .string(group.stateName),
        ]
    }
}
