import BlockingAdmin
import Foundation
import KafkaText
import KafkaWire
import MartletClient

/// Computes the lag of groups.
struct GroupLag: Sendable {
    /// The figures that the group list shows for one group.
    struct Summary: Sendable {
        var members: Int?
        /// The lag in records; nil if unknown.
        var lag: Int64?
        /// The reason why the lag is unknown.
        var problem: String?
    }
    /// A partition that a group reads.
    struct Row: Sendable {
        let id: TopicPartition
        let committed: Int64?
        let start: Int64?
        let end: Int64?
        /// The member to which the partition is assigned.
        let member: String?
        /// The lag that the broker reports for a share group.
        var shareLag: Int64?

        /// The number of unread records; nil if no offset is committed.
        var lag: Int64? {
            guard let committed, let end else { return nil }
            return min(shareLag ?? .max, max(0, end - max(committed, start ?? 0)))
        }
    }

    let clients: ClusterClients
    private var admin: Admin { clients.admin }

    /// Returns the summaries of the groups.
    func summaries(_ groups: [GroupListing]) async -> UTF8Dictionary<Summary> {
        async let described = GroupView.find(groups, admin)
        let commits = await admin.progressResults(groups)
        let views = await described
        let found = groups.map { group -> (String, Summary, GroupProgress) in
            do throws(ClientError) {
                let members = try views[group.id]?.get().members.count
                let progress = try commits[group.id]?.get() ?? GroupProgress()
                return (group.id, Summary(members: members), progress)
            } catch { return (group.id, Summary(problem: "\(error)"), GroupProgress()) }
        }
        let bounds = await bounds(found.map(\.2.offsets))
        var summaries = UTF8Dictionary<Summary>()
        for (id, summary, progress) in found {
            var summary = summary
            let (rows, problem) = bounds.rows(progress)
            summary.problem = summary.problem ?? problem
            if summary.problem == nil { summary.lag = rows.compactMap(\.lag).reduce(0, +) }
            summaries[id] = summary
        }
        return summaries
    }

    /// The log start and end offsets of the partitions that some groups read.
    struct Bounds: Sendable {
        let starts: ListedOffsets
        let ends: ListedOffsets

        /// Returns a group's partitions, and the reason why the lag of one is unknown.
        func rows(_ progress: GroupProgress) -> (rows: [Row], problem: String?) {
            let ids = progress.offsets.keys
            return (ids.map { row($0, progress, nil) }, problem(ids))
        }

        func row(_ id: TopicPartition, _ progress: GroupProgress, _ member: String?) -> Row {
            let end = starts.failures[id] == nil ? ends.found[id] : nil
            return Row(
                id: id, committed: progress.offsets[id], start: starts.found[id], end: end,
                member: member, shareLag: progress.shareLags[id])
        }

        func problem(_ ids: some Sequence<TopicPartition>) -> String? {
            guard !starts.failures.isEmpty || !ends.failures.isEmpty else { return nil }
            return ids.sorted().lazy.compactMap { id in
                (ends.failures[id] ?? starts.failures[id]).map { "\(id): \($0)" }
            }.first
        }
    }

    /// Queries the partitions in which the groups have committed offsets.
    func bounds(_ committed: [[TopicPartition: Int64]]) async -> Bounds {
        await bounds(of: Array(Set(committed.lazy.flatMap(\.keys))))
    }

    private func bounds(of ids: [TopicPartition]) async -> Bounds {
        async let starts = admin.availableOffsets(ids, .earliest)
        let ends = await admin.availableOffsets(ids, .latest)
        return Bounds(starts: await starts, ends: ends)
    }

    /// Returns all partitions for which the group has a committed offset or an assignment, sorted
    /// by name, and the reason why the lag of one is unknown.
    func rows(
        _ listing: GroupListing, _ view: GroupView
    ) async throws(ClientError) -> (rows: [Row], problem: String?) {
        let progress = try await admin.progress(listing)
        var readers: [TopicPartition: String] = [:]
        for member in view.members {
            for id in member.assignment { readers[id] = member.id }
        }
        let ids = Set(progress.offsets.keys).union(readers.keys).sorted()
        let bounds = await bounds(of: ids)
        return (ids.map { bounds.row($0, progress, readers[$0]) }, bounds.problem(ids))
    }

    /// Returns the age in milliseconds of each partition's oldest unread record, by fetching that
    /// record and reading its timestamp.
    func ages(
        _ rows: some Sequence<Row>, bufferBytes: Int = 8 << 20
    ) async throws(ClientError) -> [TopicPartition: Int64] {
        var ranges: [TopicPartition: Range<Int64>] = [:]
        for row in rows {
            guard let committed = row.committed, let end = row.end else { continue }
            let from = max(committed, row.start ?? 0)
            if from < end { ranges[row.id] = from..<end }
        }
        guard !ranges.isEmpty else { return [:] }
        let now = Int64(Date().timeIntervalSince1970 * 1000)
        let consumer = try clients.consumer(bufferBytes: bufferBytes)
        var ages: [TopicPartition: Int64] = [:]
        do throws(ClientError) {
            try await RangeReader(consumer: consumer).read(ranges, until: .now + .seconds(3)) {
                ages[TopicPartition(topic: $0.topic, partition: $0.partition)] = max(
                    0, now.saturatingDifference($0.timestamp))
                return false
            }
        } catch {
            await consumer.close()
            // Describing a group's offsets does not require the permission to read its topics.
            if error.kafkaError == .topicAuthorizationFailed { return ages }
            // On a timeout, return the partitions that responded in time.
            guard case .timedOut = error else { throw error }
            return ages
        }
        await consumer.close()
        return ages
    }
}
