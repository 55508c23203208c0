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
        let results = groups.compactMap { descriptions[$0] }
        let addresses = options.has("--state") ? try cluster.brokerAddresses() : [:]
        return try GroupCommand.streams.report(results, options, console, json: json) { group in
            try show(group, at: addresses[group.coordinator])
        }
    }

    private func show(_ group: StreamsGroupDescription, at address: BrokerAddress?) throws {
        if group.members.isEmpty {
            console.error("\nStreams group '\(group.id)' has no active members.")
        }
        let width = max(15, group.id.count)
        if options.has("--members") {
            if !group.members.isEmpty { showMembers(group, width) }
        } else if options.has("--state") {
            showState(group, at: address, width)
        } else {
            try showOffsets(group, width)
        }
    }

    private func showMembers(_ group: StreamsGroupDescription, _ width: Int) {
        let members = group.members
        let memberWidth = TextColumns.width(members.map(\.id), atLeast: 15)
        let lastWidths = [members.map(\.processID), members.map(\.clientID)].map {
            TextColumns.width($0, atLeast: 15)
        }
        guard options.has("--verbose") else {
            return write(
                ["GROUP", "MEMBER", "PROCESS", "CLIENT-ID", "ASSIGNMENTS"],
                members.map { [group.id, $0.id, $0.processID, $0.clientID, $0.assignment.text()] },
                [width, memberWidth] + lastWidths)
        }
        // Kafka prints no separator between the topology epoch and the member ID.
        let epoch = TextColumns.pad("\(group.topologyEpoch ?? -1)", 15)
        let rows: [[String]] = members.map { member in
            [
                group.id, "\(group.assignmentEpoch)", epoch + member.id,
                member.isClassic ? "classic" : "streams", "\(member.epoch)", member.processID,
                member.clientID, member.assignment.text() + member.target.text(prefix: "TARGET-"),
            ]
        }
        write(
            [
                "GROUP", "TARGET-ASSIGNMENT-EPOCH", "TOPOLOGY-EPOCH MEMBER", "MEMBER-PROTOCOL",
                "MEMBER-EPOCH", "PROCESS", "CLIENT-ID", "ASSIGNMENTS",
            ], rows, [width, 25, 15 + memberWidth, 15, 15] + lastWidths)
    }

    private func showState(
        _ group: StreamsGroupDescription, at address: BrokerAddress?, _ width: Int
    ) {
        let host = address.map { "\($0.host):\($0.port)" } ?? GroupReports.missing
        let coordinator = "\(host) (\(group.coordinator))"
        let assignor = group.assignor ?? ""
        var header = ["GROUP", "COORDINATOR (ID)", "ASSIGNOR", "STATE"]
        var row = [group.id, coordinator, assignor, group.state]
        var widths = [width, max(25, coordinator.count), max(15, assignor.count), 25]
        if options.has("--verbose") {
            header += ["GROUP-EPOCH", "TARGET-ASSIGNMENT-EPOCH"]
            row += ["\(group.epoch)", "\(group.assignmentEpoch)"]
            widths += [15, 25]
        }
        write(header + ["#MEMBERS"], [row + ["\(group.members.count)"]], widths)
    }

    private func write(_ header: [String], _ rows: [[String]], _ widths: [Int]) {
        for row in [header] + rows { console.print(TextColumns.row(row, widths + [0])) }
    }

    // MARK: Offsets

    private struct PartitionOffsets {
        var partition: TopicPartition
        var committed: CommittedOffset?
        var start: Offset?
        var end: Offset?
        /// The distance from the committed offset to the end; without a commit, from the start.
        var lag: Int64? {
            guard let end, let position = committed?.offset ?? start else { return nil }
            return end.rawValue - position.rawValue
        }
    }

    /// Returns the offsets of all partitions of the group's source and repartition topics.
    private func offsets(of group: StreamsGroupDescription) throws -> [PartitionOffsets] {
        let topics = group.inputTopics.union(group.subtopologies.flatMap(\.repartitionSourceTopics))
        let committed = try cluster.call { try await $0.listGroupOffsets(group.id) }
        let names = Array(topics)
        // A group can name topics that do not exist yet, or that this user may not describe.
        let omitted: [KafkaError?] = [
            .unknownTopicOrPartition, .invalidTopicException, .topicAuthorizationFailed,
        ]
        let partitions = try cluster.call { try await $0.describeTopics(names) }
            .filter { _, result in
                if case .failure(let error) = result {
                    !omitted.contains(error.kafkaError)
                } else {
                    true
                }
            }.unwrapped { "Topic '\($0)'" }.byPartition.keys.sorted()
        let starts = try cluster.offsets(.earliest, of: partitions)
        let ends = try cluster.offsets(.latest, of: partitions)
        return partitions.map {
            PartitionOffsets(
                partition: $0, committed: committed[$0], start: starts[$0], end: ends[$0])
        }
    }

    private func showOffsets(_ group: StreamsGroupDescription, _ width: Int) throws {
        let partitions = try offsets(of: group)
        let isVerbose = options.has("--verbose")
        func text(_ number: Int64?) -> String { number.map { "\($0)" } ?? GroupReports.missing }
        let rows: [[String]] = partitions.map { offsets in
            let epoch = Int64(offsets.committed?.leaderEpoch.rawValue ?? -1)
            let details = [
                offsets.committed?.offset.rawValue, epoch < 0 ? nil : epoch, offsets.end?.rawValue,
            ]
            let numbers: [Int64?] = (isVerbose ? details : []) + [offsets.lag]
            return [group.id, offsets.partition.topic, "\(offsets.partition.partition)"]
                + numbers.map(text)
        }
        let topic = TextColumns.width(partitions.map(\.partition.topic), atLeast: 15)
        let details = isVerbose ? ["CURRENT-OFFSET", "LEADER-EPOCH", "LOG-END-OFFSET"] : []
        write(
            ["GROUP", "TOPIC", "PARTITION"] + details + ["OFFSET-LAG"], rows,
            [width, topic, 10] + (isVerbose ? [15, 15, 15, 15] : []))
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
                try offsets(of: group).map { offsets in
                    [
                        "topic": .string(offsets.partition.topic),
                        "partition": .integer(offsets.partition.partition),
                        "currentOffset": .integerOrNull(offsets.committed?.offset.rawValue),
                        "logEndOffset": .integerOrNull(offsets.end?.rawValue),
                        "lag": .integerOrNull(offsets.lag),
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
    fileprivate func text(prefix: String = "") -> String {
        [("ACTIVE", active), ("STANDBY", standby), ("WARMUP", warmup)].map { name, tasks in
            guard !tasks.isEmpty else { return "" }
            let parts = UTF8Dictionary(grouping: tasks, by: \.subtopology).sortedByKey()
            return "\(prefix)\(name): "
                + parts.map { part, tasks in
                    "\(part):[\(tasks.map { "\($0.partition)" }.joined(separator: ","))]; "
                }.joined()
        }.joined()
    }
}
