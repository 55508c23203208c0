import AdminTools
import BlockingAdmin
import ClusterController
import KafkaText
import KafkaWire
import MartletClient
import RemoteLog
import ToolSupport

/// Commits the offsets that groups had in a deleted topic to the restored one (ADR 84).
struct RestoredOffsets {
    /// One group's offsets in the restored topic.
    private struct Group: Sendable {
        let id: String
        let isShareGroup: Bool
        var offsets: [TopicPartition: CommittedOffset] = [:]

        var name: String { isShareGroup ? "share group \(id)" : "group \(id)" }
    }

    static let skipOption = "--skip-offsets"
    /// The time within which the coordinators learn of the new topic, in ms.
    private static let metadataTimeoutMs = 30_000
    private static let pollMs = 100

    private let restore: TopicRestore
    private let cluster: AdminSession
    private let console: Console
    private var groups: [Group] = []

    /// An offset beyond a restored partition's end moves back to it, because new records follow.
    init(
        _ restore: TopicRestore, _ options: ParsedOptions, _ cluster: AdminSession,
        _ console: Console
    ) {
        self.restore = restore
        self.cluster = cluster
        self.console = console
        guard !options.has(Self.skipOption) else { return }
        var byID: [UTF8Key: Group] = [:]
        for (name, coordinator) in restore.report.coordinators.sorted(by: { $0.key < $1.key }) {
            let isShareGroup = name.topic == TopicName.shareGroupState
            for position in coordinator.positions
            where restore.partitions.indices.contains(Int(position.partition)) {
                let end = restore.partitions[Int(position.partition)].endOffset
                let partition = TopicPartition(topic: restore.name, partition: position.partition)
                let empty = Group(id: position.group, isShareGroup: isShareGroup)
                byID[UTF8Key(position.group), default: empty].offsets[partition] = CommittedOffset(
                    min(position.offset, end), metadata: position.metadata)
            }
        }
        groups = byID.sorted { $0.key < $1.key }.map(\.value)
    }

    /// Throws if the topic gets its old name and a group has members. They would start to read
    /// without their offsets, which the coordinator accepts only for an empty group.
    func check() throws {
        guard !groups.isEmpty else { return }
        console.print("Groups with offsets: \(TopicRestoreVerdict.list(groups.map(\.id))).")
        guard restore.name == restore.source.name else { return }
        let listed = try cluster.call { try await $0.listGroups() }
        let active = Set(
            listed.filter { !["Empty", "Dead"].contains($0.state) }.map { UTF8Key($0.id) })
        let running = groups.filter { active.contains(UTF8Key($0.id)) }.map(\.name)
        guard !running.isEmpty else { return }
        throw Failure(
            "The offsets of \(TopicRestoreVerdict.list(running)) cannot be restored while members "
                + "are running.",
            remedy: "Stop the members, or pass \(Self.skipOption) to let all groups start as new "
                + "ones do.")
    }

    /// Commits the offsets, and returns the groups for which that failed. It prints their offsets.
    func commit() -> [String] {
        let deadline = Deadline(milliseconds: Self.metadataTimeoutMs)
        return groups.compactMap { group in
            do {
                try commit(group, until: deadline)
                return nil
            } catch {
                let offsets = group.offsets.sorted { $0.key < $1.key }
                    .map { "\($0.key)=\($0.value.offset)" }.joined(separator: ", ")
                console.error(
                    "Warning: the offsets of \(group.name) are not restored (\(offsets)): \(error)")
                return group.name
            }
        }
    }

    private func commit(_ group: Group, until deadline: Deadline) throws {
        while true {
            let results = try cluster.call { admin in
                if group.isShareGroup {
                    let starts = group.offsets.mapValues(\.offset)
                    return try await admin.alterShareGroupOffsets(group.id, starts)
                }
                return try await admin.alterGroupOffsets(group.id, group.offsets)
            }
            let errors = results.sorted { $0.key < $1.key }.compactMap { entry -> ClientError? in
                if case .failure(let error) = entry.value { error } else { nil }
            }
            guard let error = errors.first else { return }
            let isUnknown = error.kafkaError == .unknownTopicOrPartition
            guard isUnknown || error.isTransient, !deadline.hasPassed else { throw error }
            Clocks.pause(milliseconds: Self.pollMs)
        }
    }
}
