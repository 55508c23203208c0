import Foundation
import KafkaText
import KafkaWire
import MartletClient

/// How far groups are behind.
struct GroupLag: Sendable {
    /// What a list shows of a group.
    struct Summary: Sendable {
        var members: Int?
        /// Records; nil where it is not known.
        var lag: Int64?
        /// Why it is not known.
        var problem: String?
    }
    /// A partition that a group reads.
    struct Row: Sendable {
        let id: TopicPartition
        let committed: Int64?
        let start: Int64?
        let end: Int64?
        /// The member that reads it.
        let member: String?

        /// Records that are still to be read; nil where nothing is committed.
        var lag: Int64? {
            guard let committed, let end else { return nil }
            return max(0, end - max(committed, start ?? 0))
        }
    }

    let clients: ClusterClients
    private var admin: Admin { clients.admin }

    /// Summaries of groups, each asked about at the same time.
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
        let ends = await ends(Set(found.flatMap { Array($0.2.keys) }))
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

    /// All partitions that the group has committed or is assigned, by name.
    func rows(_ listing: GroupListing, _ view: GroupView) async throws(ClientError) -> [Row] {
        let committed = try await admin.committed(listing)
        var readers: [TopicPartition: String] = [:]
        for member in view.members {
            for id in member.assignment { readers[id] = member.id }
        }
        let ids = Set(committed.keys).union(readers.keys)
        async let starts = offsets(ids, .earliest)
        let ends = await ends(ids)
        let firsts = await starts
        return ids.sorted().map {
            Row(
                id: $0, committed: committed[$0], start: firsts[$0], end: ends[$0],
                member: readers[$0])
        }
    }

    private func ends(_ ids: Set<TopicPartition>) async -> [TopicPartition: Int64] {
        await offsets(ids, .latest)
    }

    /// Offsets of those partitions that still are, and whose leaders answer.
    private func offsets(
        _ ids: Set<TopicPartition>, _ spec: OffsetSpec
    ) async -> [TopicPartition: Int64] {
        guard !ids.isEmpty else { return [:] }
        let specs = Dictionary(ids.map { ($0, spec) }, uniquingKeysWith: { $1 })
        guard let found = try? await admin.listOffsets(specs) else { return [:] }
        return found.compactMapValues { try? $0.get().offset?.rawValue }
    }

    /// How long the oldest unread record of each partition has waited, in milliseconds: the first
    /// record after the committed offset is read for its timestamp.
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
            // Those that answered in time are shown.
            guard case .timedOut = error else { throw error }
            return ages
        }
        await consumer.close()
        return ages
    }
}
