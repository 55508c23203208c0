import KafkaText
import MartletClient
import NodeStatus
import ToolSupport

/// `share-groups --describe`: selects and prints the report for each group.
struct ShareGroupReports {
    private let cluster: AdminSession
    private let console: Console
    private let options: ParsedOptions

    /// A partition of a group.
    private struct Progress {
        var id: TopicPartition
        /// `nil` until the start offset is stored.
        var offset: ShareGroupOffset?
        /// The leader's state; `nil` if it reports none.
        var status: SharePartitionStatus?
    }

    /// A column of a table. One of width 0 is not padded.
    private struct Column {
        var title: String
        var width: Int
        var cells: [String]
        var isVerbose = false

        init(_ title: String, _ width: Int, _ cells: [String], isVerbose: Bool = false) {
            self.title = title
            self.width = width
            self.cells = cells
            self.isVerbose = isVerbose
        }

        /// Creates a column that is as wide as its widest cell.
        init(_ title: String, atLeast minimum: Int = 15, _ cells: [String]) {
            self.init(title, TextColumns.width(cells, atLeast: minimum), cells)
        }
    }

    init(_ options: ParsedOptions, _ cluster: AdminSession, _ console: Console) {
        self.options = options
        self.cluster = cluster
        self.console = console
    }

    /// Prints each group's report. Returns exit code 1 if a group could not be described.
    func run(_ groups: [String]) throws -> Int32 {
        let descriptions = try cluster.call { await $0.describeShareGroups(exactIDs: groups) }
        let results = groups.compactMap { descriptions[$0] }
        let addresses = options.has("--state") ? try cluster.brokerAddresses() : [:]
        return try GroupCommand.share.report(results, options, console, json: json) { group in
            try show(group, at: addresses[group.coordinator])
        }
    }

    private func show(_ group: ShareGroupDescription, at address: BrokerAddress?) throws {
        guard options.has("--members") || options.has("--state") else {
            return showOffsets(group.id, try progress(of: group.id))
        }
        if group.members.isEmpty {
            console.error("\nShare group '\(group.id)' has no active members.")
        }
        if options.has("--state") {
            showState(group, at: address)
        } else if !group.members.isEmpty {
            showMembers(group)
        }
    }

    private func progress(of group: String) throws -> [Progress] {
        let offsets = try cluster.call { try await $0.sharePartitions(of: group) }
        let ids = offsets.keys.sorted()
        let (statuses, error) = try cluster.call { await $0.shareStatus(group, of: ids) }
        // Kafka's tool does not need the permission to describe the group's configs.
        if let error, error.kafkaError != .groupAuthorizationFailed {
            console.error("WARN Cannot check '\(group)' for blocking records: \(error.cause)")
        }
        return ids.map { Progress(id: $0, offset: offsets[$0] ?? nil, status: statuses[$0]) }
    }

    private func showOffsets(_ group: String, _ rows: [Progress]) {
        guard !rows.isEmpty else {
            return console.print("\nShare group '\(group)' has no offset information.")
        }
        func cells(_ value: (ShareGroupOffset) -> Int64?) -> [String] {
            rows.map { $0.offset.flatMap(value).map { "\($0)" } ?? GroupReports.missing }
        }
        let epochs = cells { $0.leaderEpoch.rawValue < 0 ? nil : Int64($0.leaderEpoch.rawValue) }
        write([
            Column("GROUP", rows.map { _ in group }), Column("TOPIC", rows.map(\.id.topic)),
            Column("PARTITION", 10, rows.map { "\($0.id.partition)" }),
            Column("LEADER-EPOCH", 13, epochs, isVerbose: true),
            Column("START-OFFSET", 13, cells { $0.start.rawValue }),
            Column("LAG", 0, cells { $0.lag }),
        ])
        let blockages = rows.compactMap { row in
            row.status?.blockage.map { "Blocked in \(row.id): \($0)" }
        }
        if !blockages.isEmpty { console.print("\n" + blockages.joined(separator: "\n")) }
    }

    private func showMembers(_ group: ShareGroupDescription) {
        let members = group.members.sorted { UTF8Key($0.id) < UTF8Key($1.id) }
        write([
            Column("GROUP", members.map { _ in group.id }),
            Column("CONSUMER-ID", members.map(\.id)), Column("HOST", members.map(\.host)),
            Column("CLIENT-ID", members.map(\.clientID)),
            Column("#PARTITIONS", 12, members.map { "\($0.assignment.count)" }),
            Column("MEMBER-EPOCH", 13, members.map { "\($0.epoch)" }, isVerbose: true),
            Column("ASSIGNMENT", 0, members.map { Self.text($0.assignment) }),
        ])
    }

    /// Formats an assignment as `a:0,1;b:2`.
    private static func text(_ assignment: [TopicPartition]) -> String {
        Dictionary(grouping: assignment, by: \.topic).map { topic, partitions in
            "\(topic):" + partitions.map { "\($0.partition)" }.joined(separator: ",")
        }.sorted().joined(separator: ";")
    }

    private func showState(_ group: ShareGroupDescription, at address: BrokerAddress?) {
        let host = address.map { "\($0.host):\($0.port)" } ?? GroupReports.missing
        write([
            Column("GROUP", [group.id]),
            Column("COORDINATOR (ID)", atLeast: 25, ["\(host)  (\(group.coordinator))"]),
            Column("STATE", 15, [group.state]),
            Column("GROUP-EPOCH", 12, ["\(group.epoch)"], isVerbose: true),
            Column("ASSIGNMENT-EPOCH", 17, ["\(group.assignmentEpoch)"], isVerbose: true),
            Column("#MEMBERS", 0, ["\(group.members.count)"]),
        ])
    }

    private func write(_ all: [Column]) {
        let columns = all.filter { !$0.isVerbose || options.has("--verbose") }
        let widths = columns.map(\.width)
        console.print("\n" + TextColumns.row(columns.map(\.title), widths))
        for index in columns.first?.cells.indices ?? 0..<0 {
            console.print(TextColumns.row(columns.map { $0.cells[index] }, widths))
        }
    }

    private func json(_ group: ShareGroupDescription) throws -> JSONValue {
        let members = group.members.map { member in
            JSONValue.members([
                "id": .string(member.id), "clientId": .string(member.clientID),
                "host": .string(member.host), "epoch": .integer(member.epoch),
                "assignment": .array(member.assignment.map { .string("\($0)") }),
            ])
        }
        func number(_ value: Int64?) -> JSONValue { value.map { .integer($0) } ?? .null }
        let offsets = try progress(of: group.id).map { row in
            JSONValue.members([
                "topic": .string(row.id.topic), "partition": .integer(row.id.partition),
                "startOffset": number(row.offset?.start.rawValue),
                "lag": number(row.offset?.lag), "inFlight": number(row.status?.inFlight),
                "ready": number(row.status?.ready), "waiting": number(row.status?.waiting),
                "blockingOffset": number(row.status?.blockingOffset),
            ])
        }
        return .members([
            "group": .string(group.id), "state": .string(group.state),
            "coordinator": .integer(group.coordinator.rawValue), "epoch": .integer(group.epoch),
            "members": .array(members), "offsets": .array(offsets),
        ])
    }
}
