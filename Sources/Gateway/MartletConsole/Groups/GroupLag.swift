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

        /// The number of unread records; nil if no offset is committed.
        var lag: Int64? {
            guard let committed, let end else { return nil }
            return max(0, end - max(committed, start ?? 0))
        }
    }

    let clients: ClusterClients
    private var admin: Admin { clients.admin }

    /// Returns the summaries of the groups, which are queried concurrently.
    func summaries(_ groups: [GroupListing]) async -> UTF8Dictionary<Summary> {
        let found = await withTaskGroup(
            of: (String, Summary, [TopicPartition: Int64]).self
        ) { tasks in
            for group in groups {
                tasks.addTask {
                    do throws(ClientError) {
                        let view = try await GroupView.find(group, admin)
                        let offsets = try await admin.committed(group)
                        return (group.id, Summary(members: view.members.count), offsets)
                    } catch { return (group.id, Summary(problem: "\(error)"), [:]) }
                }
            }
            return await tasks.reduce(into: []) { $0.append($1) }
        }
        let ends = await admin.availableOffsets(found.flatMap { Array($0.2.keys) }, .latest)
        var summaries = UTF8Dictionary<Summary>()
        for (id, summary, offsets) in found {
            var summary = summary
            if summary.problem == nil {
                summary.lag = offsets.reduce(Int64(0)) { sum, committed in
                    sum + max(0, (ends[committed.key] ?? 0) - max(0, committed.value))
                }
            }
            summaries[id] = summary
        }
        return summaries
    }

    /// Returns all partitions for which the group has a committed offset or an assignment, sorted
    /// by name.
    func rows(_ listing: GroupListing, _ view: GroupView) async throws(ClientError) -> [Row] {
        let committed = try await admin.committed(listing)
        var readers: [TopicPartition: String] = [:]
        for member in view.members {
            for id in member.assignment { readers[id] = member.id }
        }
        let ids = Set(committed.keys).union(readers.keys).sorted()
        async let starts = admin.availableOffsets(ids, .earliest)
        let ends = await admin.availableOffsets(ids, .latest)
        let firsts = await starts
        return ids.map {
            Row(
                id: $0, committed: committed[$0], start: firsts[$0], end: ends[$0],
                member: readers[$0])
        }
    }

    /// Returns the age in milliseconds of each partition's oldest unread record, by fetching that
    /// record and reading its timestamp.
    func ages(_ rows: some Sequence<Row>) async throws(ClientError) -> [TopicPartition: Int64] {
        var ranges: [TopicPartition: Range<Int64>] = [:]
        for row in rows {
            guard let committed = row.committed, let end = row.end else { continue }
            let from = max(committed, row.start ?? 0)
            if from < end { ranges[row.id] = from..<end }
        }
        guard !ranges.isEmpty else { return [:] }
        let now = Int64(Date().timeIntervalSince1970 * 1000)
        let consumer = try clients.consumer(bufferBytes: 8 << 20)
        var ages: [TopicPartition: Int64] = [:]
        do throws(ClientError) {
            try await RangeReader(consumer: consumer).read(ranges, until: .now + .seconds(3)) {
                ages[TopicPartition(topic: $0.topic, partition: $0.partition)] = max(
                    0, now.saturatingDifference($0.timestamp))
                return false
            }
        } catch {
            await consumer.close()
            // On a timeout, return the partitions that responded in time.
            guard case .timedOut = error else { throw error }
            return ages
        }
        await consumer.close()
        return ages
    }
}
