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
        let described = results.compactMap { try? $0.get() }
        let code =
            if options.has("--members") {
                try reportMembers(results)
            } else if options.has("--state") {
                try reportStates(results, cluster.brokerAddresses())
            } else {
                try reportOffsets(results, GroupOffsetsTable.Offsets(of: described, cluster))
            }
        return described.contains { $0.groupState == .dead } ? 1 : code
    }

    private typealias Results = [Result<GroupDescription, ClientError>]
    private var isVerbose: Bool { options.has("--verbose") }

    private func reportMembers(_ results: Results) throws -> Int32 {
        try GroupCommand.consumer.report(results, options, console) { group in
            GroupMembersTable(group, hasRows: true).json
        } show: { group in
            let hasRows = try announces(group, rows: group.members.count)
            console.write(GroupMembersTable(group, hasRows: hasRows).text(isVerbose: isVerbose))
        }
    }

    private func reportStates(
        _ results: Results, _ addresses: [BrokerID: BrokerAddress]
    ) throws -> Int32 {
        try GroupCommand.consumer.report(results, options, console) { group in
            GroupStateTable(group, addresses[group.coordinator]).json
        } show: { group in
            guard try announces(group, rows: 1) else { return }
            console.write(
                GroupStateTable(group, addresses[group.coordinator]).text(isVerbose: isVerbose))
        }
    }

    private func reportOffsets(
        _ results: Results, _ offsets: GroupOffsetsTable.Offsets
    ) throws -> Int32 {
        try GroupCommand.consumer.report(results, options, console) { group in
            [
                "group": .string(group.id), "state": .string(group.groupState.rawValue),
                "partitions": .array(try GroupOffsetsTable.rows(of: group, offsets).map(\.json)),
            ]
        } show: { group in
            let rows = try GroupOffsetsTable.rows(of: group, offsets)
            guard try announces(group, rows: rows.count) else { return }
            console.write(
                GroupOffsetsTable(group: group.id, rows: rows).text(isVerbose: isVerbose))
        }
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
