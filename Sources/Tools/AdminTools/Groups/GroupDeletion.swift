import KafkaText
import MartletClient
import ToolSupport

/// Implements `--delete` and `--delete-offsets` for the group tools.
enum GroupDeletion {
    /// Deletes the groups. Returns 1 if any deletion fails.
    ///
    /// - Parameters:
    ///   - kind: the group type shown in messages, such as `consumer`.
    ///   - objection: returns the reason why a group must not be deleted, if there is one.
    static func deleteGroups(
        _ groups: [String], _ kind: String, _ cluster: AdminSession, _ console: Console,
        objection: (String) -> String? = { _ in nil }
    ) throws -> Int32 {
        let allowed = groups.filter { objection($0) == nil }
        let results = try cluster.call { await $0.deleteGroups(exactIDs: allowed) }
        var deleted: [String] = []
        var failures: [String] = []
        for group in groups {
            var reason = objection(group)
            if case .failure(let error)? = results[group] { reason = error.cause }
            if let reason {
                failures.append("* Group '\(group)' could not be deleted due to: \(reason)")
            } else {
                deleted.append("'\(group)'")
            }
        }
        let names = deleted.joined(separator: ", ")
        guard !failures.isEmpty else {
            console.print("Deletion of requested \(kind) groups (\(names)) was successful.")
            return 0
        }
        console.error("\nError: Deletion of some \(kind) groups failed:")
        for failure in failures { console.error(failure) }
        if !deleted.isEmpty {
            console.print("\nThese \(kind) groups were deleted successfully: \(names)")
        }
        return 1
    }

    /// Deletes offsets of one group and prints each result. Returns 1 if any deletion fails.
    ///
    /// - Parameter names: topic names, each with or without a partition list.
    static func deleteOffsets(
        _ options: ParsedOptions, _ names: [String], _ cluster: AdminSession, _ console: Console
    ) throws -> Int32 {
        let groups = UTF8Set(options.values("--group"))
        guard groups.count == 1, let group = groups.first else {
            throw Failure.usage("Option --delete-offsets takes one --group.")
        }
        let topics = try TopicArguments.partitions(names, cluster)
        var rows = topics.failures.map { Row(topic: $0.topic, error: $0.error.cause) }
        var fault = topics.failures.isEmpty ? nil : partialFailure
        let partitions = topics.partitions
        do {
            let results = try cluster.call { try await $0.deleteGroupOffsets(group, partitions) }
            for partition in partitions {
                var reason: String?
                if case .failure(let error)? = results[partition] { reason = error.cause }
                if reason != nil { fault = partialFailure }
                rows.append(Row(partition, error: reason))
            }
        } catch let error as ClientError where error.kafkaError != nil {
            fault = error.cause
            rows += partitions.map { Row($0, error: error.cause) }
        }
        if let fault {
            console.error("\nError: \(fault)")
        } else {
            console.print("Request succeeded for deleting offsets from group \(group).")
        }
        show(rows, console)
        return fault == nil ? 0 : 1
    }

    private static let partialFailure =
        "Encountered some partition-level error, see the follow-up details."

    /// The deletion result for one partition or a whole topic.
    private struct Row {
        var topic: String
        var partition = GroupReports.missing
        var status: String

        init(topic: String, error: String) {
            self.topic = topic
            status = "Error: \(error)"
        }
        init(_ partition: TopicPartition, error: String?) {
            topic = partition.topic
            self.partition = "\(partition.partition)"
            status = error.map { "Error: \($0)" } ?? "Successful"
        }
    }

    private static func show(_ rows: [Row], _ console: Console) {
        let widths = [TextColumns.width(rows.map(\.topic), atLeast: 15), 10, 15]
        console.write("\n" + TextColumns.row(["TOPIC", "PARTITION", "STATUS"], widths))
        for row in rows {
            let cells = [row.topic, row.partition, row.status]
            console.write("\n" + TextColumns.row(cells, widths))
        }
        console.print()
    }
}
