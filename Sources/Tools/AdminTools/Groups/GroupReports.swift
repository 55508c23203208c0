import KafkaText
import MartletClient
import ToolSupport

/// `consumer-groups --describe`: selects and prints the report for each group.
struct GroupReports {
    /// The text of a table cell whose value is unknown.
    static let missing = "-"

    private let groups: [String]
    private let cluster: AdminSession
    private let console: Console
    private let options: ParsedOptions

    init(_ options: ParsedOptions, _ cluster: AdminSession, _ console: Console) throws {
        groups = try ConsumerGroupsTool.groups(options, cluster)
        self.options = options
        self.cluster = cluster
        self.console = console
    }

    /// Prints each group's report. Returns exit code 1 if a group is dead or could not be
    /// described.
    func run() throws -> Int32 {
        let descriptions = try cluster.describeConsumerGroups(groups)
        let results = groups.compactMap { descriptions[$0] }
        let code = try GroupCommand.consumer.report(
            results, options, console, json: json, show: show)
        for case .success(let group) in results where group.groupState == .dead { return 1 }
        return code
    }

    private func show(_ group: GroupDescription) throws {
        let isVerbose = options.has("--verbose")
        if options.has("--members") {
            let hasRows = try announces(group, rows: group.members.count)
            console.write(GroupMembersTable(group, hasRows: hasRows).text(isVerbose: isVerbose))
        } else if options.has("--state") {
            guard try announces(group, rows: 1) else { return }
            console.write(
                GroupStateTable(group, try coordinator(of: group)).text(isVerbose: isVerbose))
        } else {
            let rows = try GroupOffsetsTable.rows(of: group, cluster)
            guard try announces(group, rows: rows.count) else { return }
            console.write(
                GroupOffsetsTable(group: group.id, rows: rows).text(isVerbose: isVerbose))
        }
    }

    private func json(_ group: GroupDescription) throws -> JSONValue {
        if options.has("--members") { return GroupMembersTable(group, hasRows: true).json }
        if options.has("--state") { return GroupStateTable(group, try coordinator(of: group)).json }
        let rows = try GroupOffsetsTable.rows(of: group, cluster)
        return [
            "group": .string(group.id), "state": .string(group.groupState.rawValue),
            "partitions": .array(rows.map(\.json)),
        ]
    }

    private func coordinator(of group: GroupDescription) throws -> BrokerAddress? {
        try cluster.call { try await $0.describeCluster().nodes }
            .first { $0.id == group.coordinator }?.address
    }

    /// Prints any notice about the group's state to standard error. Returns whether there are rows
    /// to print.
    private func announces(_ group: GroupDescription, rows: Int) throws -> Bool {
        switch group.groupState {
        case .dead:
            console.error("\nError: Consumer group '\(group.id)' does not exist.")
            return false
        case .empty: console.error("\nConsumer group '\(group.id)' has no active members.")
        case .preparingRebalance, .completingRebalance, .assigning, .reconciling:
            console.error("\nWarning: Consumer group '\(group.id)' is rebalancing.")
        case .stable: break
        case .unknown, .notReady:
            throw Failure(
                "Group '\(group.id)' is in state \(group.state), which is not a valid state of a "
                    + "consumer group.")
        }
        return rows > 0
    }
}

/// A group's summary: coordinator, assignment strategy, state and member count.
struct GroupStateTable {
    private let group: GroupDescription
    private let address: BrokerAddress?

    /// - Parameter address: the address of the group's coordinator; `nil` if it is unknown.
    init(_ group: GroupDescription, _ address: BrokerAddress?) {
        self.group = group
        self.address = address
    }

    func text(isVerbose: Bool) -> String {
        let host = address.map { "\($0.host):\($0.port)" } ?? GroupReports.missing
        let coordinator = "\(host)  (\(group.coordinator))"
        let strategy = group.assignor.isEmpty ? GroupReports.missing : group.assignor
        var header = ["GROUP", "COORDINATOR (ID)", "ASSIGNMENT-STRATEGY", "STATE"]
        var cells = [group.id, coordinator, strategy, group.groupState.rawValue]
        var widths = [max(15, group.id.count), max(25, coordinator.count), 20, 20]
        if isVerbose {
            header += ["GROUP-EPOCH", "TARGET-ASSIGNMENT-EPOCH"]
            cells += [group.epoch, group.targetEpoch].map {
                $0.map(String.init) ?? GroupReports.missing
            }
            widths += [15, 25]
        }
        let lines = [header + ["#MEMBERS"], cells + ["\(group.members.count)"]]
        return lines.map { "\n" + TextColumns.row($0, widths + [0]) }.joined() + "\n"
    }

    var json: JSONValue {
        [
            "group": .string(group.id), "type": .string(group.type),
            "coordinator": [
                "id": .integer(group.coordinator.rawValue),
                "host": address.map { .string($0.host) } ?? .null,
                "port": address.map { .integer($0.port) } ?? .null,
            ], "assignmentStrategy": .string(group.assignor),
            "state": .string(group.groupState.rawValue), "groupEpoch": .integerOrNull(group.epoch),
            "targetAssignmentEpoch": .integerOrNull(group.targetEpoch),
            "members": .integer(group.members.count),
        ]
    }
}
