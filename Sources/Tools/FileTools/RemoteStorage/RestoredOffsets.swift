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

        var offsetList: String {
            offsets.sorted { $0.key < $1.key }.map { "\($0.key)=\($0.value.offset)" }
                .joined(separator: ", ")
        }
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

    /// Prints all offsets, so that the groups can be reset if the command is interrupted.
    func printPlan() {
        for group in groups { console.print("Offsets of \(group.name): \(group.offsetList)") }
    }

    /// Throws if the topic gets its old name, and a group has members or denies the commit. The
    /// members would start to read without their offsets, which only an empty group accepts.
    func check() throws {
        guard !groups.isEmpty, restore.name == restore.source.name else { return }
        try checkPermissions()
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

    /// Commits to a partition that cannot exist, because a coordinator authorizes that first.
    private func checkPermissions() throws(Failure) {
        let partition = TopicPartition(topic: restore.name, partition: .max)
        let probe = [partition: CommittedOffset(Offset.zero, metadata: "")]
        var denied: [String] = []
        for group in groups {
            var code: KafkaError?
            do {
                let results = try cluster.call { try await $0.alterGroupOffsets(group.id, probe) }
                if case .failure(let error)? = results[partition] { code = error.kafkaError }
            } catch {
                code = (error as? ClientError)?.kafkaError
                // An unavailable coordinator must not prevent the restore of the records.
                guard code == .groupAuthorizationFailed else { break }
            }
            if code == .groupAuthorizationFailed { denied.append(group.name) }
            let topic = "topic \(restore.name)"
            if code == .topicAuthorizationFailed, !denied.contains(topic) { denied.append(topic) }
        }
        guard !denied.isEmpty else { return }
        throw Failure(
            "The offsets cannot be restored without the READ permission on "
                + "\(TopicRestoreVerdict.list(denied)).",
            remedy: "Grant that permission, or pass \(Self.skipOption) to let all groups start as "
                + "new ones do.")
    }

    /// Commits the offsets, and returns the groups for which that failed. It prints their offsets.
    func commit() -> [String] {
        let deadline = Deadline(milliseconds: Self.metadataTimeoutMs)
        return groups.compactMap { group in
            do {
                try commit(group, until: deadline)
                return nil
            } catch {
                let offsets = group.offsetList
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
