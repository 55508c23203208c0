import KafkaText
import MartletClient
import ToolSupport

/// `streams-groups --describe`: selects and prints the report for each group.
struct StreamsGroupReports {
    private let cluster: AdminSession
    private let console: Console
    private let options: ParsedOptions

    init(_ options: ParsedOptions, _ cluster: AdminSession, _ console: Console) {
        self.options = options
        self.cluster = cluster
        self.console = console
    }

    /// Prints each group's report. Returns exit code 1 if a group could not be described.
    func run(_ groups: [String]) throws -> Int32 {
        let descriptions = try cluster.describeStreamsGroups(groups)
        var documents: [JSONValue] = []
        var code: Int32 = 0
        for id in groups {
            switch descriptions[id] {
            case .success(let group)?:
                if options.has("--json") {
                    documents.append(try json(group))
                } else {
                    try show(group)
                }
            case .failure(let error)?:
                console.error(
                    "\nError: Executing streams group command failed due to \(error.cause)")
                code = 1
            case nil: break
            }
        }
        if options.has("--json") { console.print(JSONValue.array(documents).description) }
        return code
    }

    private func show(_ group: StreamsGroupDescription) throws {
        if group.members.isEmpty {
            console.error("\nStreams group '\(group.id)' has no active members.")
        }
        let width = max(15, group.id.count)
        if options.has("--members") {
            guard !group.members.isEmpty else { return }
            let rows = group.members.map { member in
                [group.id, member.id, member.processID, member.clientID, member.assignment.text]
            }
            let widths = (1...3).map { column in
                TextColumns.width(rows.map { $0[column] }, atLeast: 15)
            }
            write(
                ["GROUP", "MEMBER", "PROCESS", "CLIENT-ID", "ASSIGNMENTS"], rows, [width] + widths)
        } else if options.has("--state") {
            let epochs = options.has("--verbose")
            write(
                ["GROUP", "STATE"] + (epochs ? ["GROUP-EPOCH", "TARGET-ASSIGNMENT-EPOCH"] : [])
                    + ["#MEMBERS"],
                [
                    [group.id, group.state]
                        + (epochs ? ["\(group.epoch)", "\(group.assignmentEpoch)"] : [])
                        + ["\(group.members.count)"]
                ], [width, 25] + (epochs ? [15, 25] : []))
        } else {
            try showOffsets(group, width)
        }
    }

    private func write(_ header: [String], _ rows: [[String]], _ widths: [Int]) {
        for row in [header] + rows { console.print(TextColumns.row(row, widths + [0])) }
    }

    // MARK: Offsets

    private struct Place {
        var partition: TopicPartition
        var committed: CommittedOffset?
        var end: Offset?
        var lag: Int64? {
            end.map { $0.rawValue - (committed?.offset.rawValue ?? 0) }
        }
    }

    private func places(of group: StreamsGroupDescription) throws -> [Place] {
        let topics = group.inputTopics.union(group.subtopologies.flatMap(\.repartitionSourceTopics))
        let committed = try cluster.call { try await $0.listGroupOffsets(group.id) }
            .filter { topics.contains($0.key.topic) }
        let ends = try cluster.offsets(.latest, of: Array(committed.keys))
        return committed.keys.sorted().map {
            Place(partition: $0, committed: committed[$0], end: ends[$0])
        }
    }

    private func showOffsets(_ group: StreamsGroupDescription, _ width: Int) throws {
        let places = try places(of: group)
        let isVerbose = options.has("--verbose")
        func text(_ number: Int64?) -> String { number.map { "\($0)" } ?? GroupReports.missing }
        let rows = places.map { place in
            [group.id, place.partition.topic, "\(place.partition.partition)"]
                + (isVerbose
                    ? [text(place.committed?.offset.rawValue), text(place.end?.rawValue)] : [])
                + [text(place.lag)]
        }
        let topic = TextColumns.width(places.map(\.partition.topic), atLeast: 15)
        write(
            ["GROUP", "TOPIC", "PARTITION"]
                + (isVerbose ? ["CURRENT-OFFSET", "LOG-END-OFFSET"] : [])
                + ["OFFSET-LAG"], rows, [width, topic, 10] + (isVerbose ? [15, 15] : []))
    }

    // MARK: JSON

    private func json(_ group: StreamsGroupDescription) throws -> JSONValue {
        [
            "group": .string(group.id), "state": .string(group.state),
            "groupEpoch": .integer(group.epoch),
            "members": .array(
                group.members.map { member in
                    [
                        "member": .string(member.id), "process": .string(member.processID),
                        "clientId": .string(member.clientID),
                        "activeTasks": .array(member.assignment.active.map { .string($0.text) }),
                    ]
                }),
            "partitions": .array(
                try places(of: group).map { place in
                    [
                        "topic": .string(place.partition.topic),
                        "partition": .integer(place.partition.partition),
                        "currentOffset": .integerOrNull(place.committed?.offset.rawValue),
                        "logEndOffset": .integerOrNull(place.end?.rawValue),
                        "lag": .integerOrNull(place.lag),
                    ]
                }),
        ]
    }
}

extension StreamsGroupDescription.Task {
    /// The task ID in Kafka Streams' format, such as `0_3`.
    fileprivate var text: String { "\(subtopology)_\(partition)" }
}

extension StreamsGroupDescription.Assignment {
    /// A member's tasks by role and subtopology, formatted as `ACTIVE: 0:[1,2]; STANDBY: 1:[0]; `.
    fileprivate var text: String {
        [("ACTIVE", active), ("STANDBY", standby), ("WARMUP", warmup)].map { name, tasks in
            guard !tasks.isEmpty else { return "" }
            let parts = UTF8Dictionary(grouping: tasks, by: \.subtopology).sortedByKey()
            return "\(name): "
                + parts.map { part, tasks in
                    "\(part):[\(tasks.map { "\($0.partition)" }.joined(separator: ","))]; "
                }.joined()
        }.joined()
    }
}
