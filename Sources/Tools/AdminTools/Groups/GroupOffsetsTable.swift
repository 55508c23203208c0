import KafkaText
import MartletClient
import ToolSupport

/// `consumer-groups --describe --offsets`: each partition with its committed offset and lag.
struct GroupOffsetsTable {
    /// One partition that is assigned or has a committed offset.
    struct Row: Equatable {
        var partition: TopicPartition
        var committed: CommittedOffset?
        var logEndOffset: Offset?
        /// The member that owns the partition; `nil` if it is unassigned.
        var member: GroupDescription.Member?

        /// The log end offset minus the committed offset; `nil` unless both are known.
        var lag: Int64? {
            guard let committed, let logEndOffset else { return nil }
            return logEndOffset.rawValue - committed.offset.rawValue
        }

        var json: JSONValue {
            [
                "topic": .string(partition.topic), "partition": .integer(partition.partition),
                "currentOffset": .integerOrNull(committed?.offset.rawValue),
                "leaderEpoch": .integerOrNull(committed?.knownEpoch),
                "logEndOffset": .integerOrNull(logEndOffset?.rawValue), "lag": .integerOrNull(lag),
                "consumerId": member.map { .string($0.id) } ?? .null,
                "host": member.map { .string($0.host) } ?? .null,
                "clientId": member.map { .string($0.clientID) } ?? .null,
            ]
        }
    }

    let group: String
    let rows: [Row]

    /// The committed offsets of groups, and the log end offsets of their partitions.
    struct Offsets {
        fileprivate let committed:
            UTF8Dictionary<Result<[TopicPartition: CommittedOffset], ClientError>>
        fileprivate let ends: [TopicPartition: Result<FoundOffset, ClientError>]

        /// Queries the offsets of all groups together, and each partition's end only once.
        init(of groups: [GroupDescription], _ cluster: AdminSession) throws {
            let ids = groups.filter { $0.groupState != .dead }.map(\.id)
            committed = try cluster.call { await $0.listGroupOffsets(exactIDs: ids) }
            var partitions = Set(groups.lazy.flatMap(\.members).flatMap(\.assignment))
            for case .success(let offsets) in committed.values {
                partitions.formUnion(offsets.keys)
            }
            let specs = Dictionary(uniqueKeysWithValues: partitions.map { ($0, OffsetSpec.latest) })
            ends = try cluster.call { try await $0.listOffsets(specs) }
        }
    }

    /// Returns one row per partition: first the assigned ones, starting with the member that has
    /// the most, and then the unassigned ones that have a committed offset.
    ///
    /// - Throws: the error of querying the group's offsets.
    static func rows(of group: GroupDescription, _ offsets: Offsets) throws -> [Row] {
        guard let committed = try offsets.committed[group.id]?.get() else { return [] }
        let members = group.members.filter { !$0.assignment.isEmpty }.sorted {
            ($1.assignment.count, $0.id) < ($0.assignment.count, $1.id)
        }
        let assigned = members.flatMap { member in member.assignment.map { ($0, member) } }
        let free = Set(committed.keys).subtracting(assigned.map(\.0)).sorted()
        func row(_ partition: TopicPartition, _ member: GroupDescription.Member?) -> Row {
            Row(
                partition: partition, committed: committed[partition],
                logEndOffset: (try? offsets.ends[partition]?.get())?.offset, member: member)
        }
        return assigned.map(row) + free.map { row($0, nil) }
    }

    func text(isVerbose: Bool) -> String {
        var widths = [
            TextColumns.width([group], atLeast: 15),
            TextColumns.width(rows.map(\.partition.topic), atLeast: 15), 10,
        ]
        widths += Array(repeating: 15, count: isVerbose ? 4 : 3)
        widths += [
            TextColumns.width(rows.compactMap(\.member?.id), atLeast: 15),
            TextColumns.width(rows.compactMap(\.member?.host), atLeast: 15), 0,
        ]
        let header =
            ["GROUP", "TOPIC", "PARTITION"] + (isVerbose ? ["LEADER-EPOCH"] : [])
            + ["CURRENT-OFFSET", "LOG-END-OFFSET", "LAG", "CONSUMER-ID", "HOST", "CLIENT-ID"]
        let lines = [header] + rows.map { cells($0, isVerbose) }
        return lines.map { "\n" + TextColumns.row($0, widths) }.joined() + "\n"
    }

    private func cells(_ row: Row, _ isVerbose: Bool) -> [String] {
        let epoch = row.committed?.knownEpoch.map(String.init)
        let known: [String?] = [
            row.committed?.offset.description, row.logEndOffset?.description,
            row.lag.map(String.init), row.member?.id, row.member?.host, row.member?.clientID,
        ]
        return [group, row.partition.topic, "\(row.partition.partition)"]
            + ((isVerbose ? [epoch] : []) + known).map { $0 ?? GroupReports.missing }
    }
}

extension CommittedOffset {
    /// The leader epoch of the last consumed record; `nil` if the consumer did not commit one.
    fileprivate var knownEpoch: Int32? { leaderEpoch == .none ? nil : leaderEpoch.rawValue }
}
