import ConnectWorkerCore
import Foundation
import KafkaConfig
import KafkaProtocol
import KafkaText
import KafkaWire
import MartletClient
import NodeStatus

/// Finds the source topics that a link has copied from the mirror's target. Such a topic shares its
/// records up to the promotion with the remote topic, so the mirror adds only the later ones.
struct MirrorRollback {
    /// How a source partition is related to its remote partition.
    enum Relation {
        /// Both have the same records below the promotion point `end`. Compaction may have removed
        /// tombstones that were written since.
        case shared(end: Int64, mayLackTombstones: Bool)
        /// The offset at which to start is unknown, for this reason.
        case unknown(String)
        /// This link still copies the remote partition.
        case circle(link: String)
    }

    let settings: MirrorSettings
    let source: Admin
    let target: Admin

    /// Returns the relations of the source partitions that may have one.
    ///
    /// - Parameter remotes: the logs of the remote partitions, by their names in the target.
    /// - Throws: an error of the target cluster.
    func relations(
        of partitions: [TopicPartition], remotes: [TopicPartition: PartitionLog]
    ) async throws(ClientError) -> [TopicPartition: Relation] {
        let candidates = partitions.filter { settings.remote($0) == $0 && remotes[$0] != nil }
        guard !candidates.isEmpty else { return [:] }
        let resources = Set(candidates.map(\.topic)).sorted().map(ConfigResource.topic)
        let replies = await results(for: resources) { [source] () throws(ClientError) in
            try await source.describeConfigs(resources)
        }
        let cluster = try await target.describeCluster().clusterID
        var found: [TopicPartition: Relation] = [:]
        for (topic, own) in Dictionary(grouping: candidates, by: \.topic) {
            let configs: Configs
            do throws(ClientError) {
                configs = Configs(try replies.reply(for: .topic(topic)))
            } catch {
                // A mirror between existing topics also works if the source denies the request.
                guard error.isRetriable else { continue }
                for partition in own {
                    found[partition] = .unknown("cannot read its configs: \(error)")
                }
                continue
            }
            guard let state = configs.state, state.sourceClusterID == cluster else { continue }
            for partition in own {
                guard let remote = remotes[partition] else { continue }
                found[partition] = await relation(of: partition, state, configs, remote)
            }
        }
        return found
    }

    /// The configs of a source topic.
    private struct Configs {
        let state: LinkedTopic?
        let report: LinkReport?
        /// `delete.retention.ms` if the topic is compacted.
        let tombstoneMs: Int64?

        init(_ entries: [ConfigEntry]) {
            func value(_ name: String) -> String? { entries.first { $0.name == name }?.value }
            state = value(ConfigKey.martletLinkState.name).flatMap { LinkedTopic(json: $0) }
            report = value(ConfigKey.martletLinkReport.name).flatMap { JSONFields($0) }
                .map { LinkReport($0) }
            let isCompacted = value(ConfigKey.cleanupPolicy.name)?.contains("compact") == true
            let retention = value(ConfigKey.deleteRetentionMs.name).flatMap { Int64($0) }
            tombstoneMs = isCompacted ? retention : nil
        }
    }

    private func relation(
        of partition: TopicPartition, _ state: LinkedTopic, _ configs: Configs,
        _ remote: PartitionLog
    ) async -> Relation? {
        guard state.phase == .promoted else { return .circle(link: state.link) }
        let remoteID = remote.topic?.topicID ?? state.sourceTopicID
        let isRecreated = state.sourceTopicID != .zero && remoteID != state.sourceTopicID
        guard !isRecreated, remote.end > 0, partition.partition < state.sharedPartitions ?? .max
        else { return nil }
        do throws(RunFailure) {
            let end = try await promotionPoint(of: partition, configs.report)
            guard end <= remote.end else {
                throw RunFailure(
                    "\(partition) was promoted at offset \(end), but ends at \(remote.end) in "
                        + "cluster \(settings.target). \(wholeCopy)")
            }
            let age = Int64(Date().timeIntervalSince1970 * 1000) - state.syncedMs
            return .shared(end: end, mayLackTombstones: age > configs.tombstoneMs ?? .max)
        } catch { return .unknown(error.trace) }
    }

    /// The remedy for a partition whose later records are not enough.
    var wholeCopy: String {
        "Delete the topic in cluster \(settings.target), so that all of its records are copied"
    }

    private func promotionPoint(
        of partition: TopicPartition, _ report: LinkReport?
    ) async throws(RunFailure) -> Int64 {
        if let entry = report?.uncopied.first(where: { $0.partition == partition.partition }) {
            return entry.start
        }
        let point: Int64?
        do throws(ClientError) { point = try await epochEnd(of: partition) } catch {
            throw RunFailure("cannot find the promotion point of \(partition): \(error)")
        }
        guard let point else {
            throw RunFailure("the log of \(partition) starts after its promotion. \(wholeCopy)")
        }
        return point
    }

    /// Returns the promotion point of a partition that the report omits, or nil if retention may
    /// have passed it. A promotion raises the leader epoch far above that of the remote partition.
    private func epochEnd(of partition: TopicPartition) async throws(ClientError) -> Int64? {
        let old = try await target.description(of: partition)
        guard let leader = try await source.description(of: partition).leader else {
            throw .broker(.leaderNotAvailable, message: nil)
        }
        let request = OffsetForLeaderEpochRequest(
            replicaID: -1,
            topics: [
                .init(
                    topic: partition.topic,
                    partitions: [
                        .init(partition: partition.partition, leaderEpoch: old.leaderEpoch.rawValue)
                    ])
            ])
        let response = try await source.send(request, to: .broker(leader)).response
        guard let result = response.topics.first?.partitions.first else {
            throw .malformedResponse("OffsetForLeaderEpoch omits \(partition)")
        }
        guard result.errorCode == 0 else {
            throw .broker(KafkaError(code: result.errorCode), message: nil)
        }
        let start = try await source.logs(of: [partition]).reply(for: partition).start
        return result.endOffset > start || result.endOffset == 0 ? result.endOffset : nil
    }
}

extension Admin {
    fileprivate func description(
        of partition: TopicPartition
    ) async throws(ClientError) -> TopicDescription.Partition {
        let topic = try await describeTopics([partition.topic]).reply(for: partition.topic)
        guard let found = topic.partitions.first(where: { $0.partition == partition.partition })
        else { throw .broker(.unknownTopicOrPartition, message: "\(partition) does not exist") }
        return found
    }
}
