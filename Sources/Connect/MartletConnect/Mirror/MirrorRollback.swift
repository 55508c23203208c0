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

    /// The remedy for a promoted topic in a flow with another policy.
    static let usePolicy =
        "Set replication.policy.class to RollbackReplicationPolicy, or add it to topics.exclude"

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
        let replies = await source.configs(ofTopics: Set(candidates.map(\.topic)).sorted())
        let cluster = try await target.describeCluster().clusterID
        var found: [TopicPartition: Relation] = [:]
        for (topic, own) in Dictionary(grouping: candidates, by: \.topic) {
            let configs: Configs
            do throws(ClientError) {
                configs = Configs(try replies.reply(for: .topic(topic)))
            } catch {
                // Another mirror between existing topics works if the source denies the request.
                guard error.isRetriable || settings.isRollback else { continue }
                let reason = error.report(
                    "cannot read its configs in cluster \(settings.source)",
                    error.isDenial ? "Allow DescribeConfigs on it" : nil)
                for partition in own { found[partition] = .unknown(reason) }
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

    /// Returns the topics that are known to have been promoted from the target.
    ///
    /// - Throws: an error of the target cluster.
    func promoted(among topics: [String]) async throws(ClientError) -> [String] {
        let replies = await source.configs(ofTopics: topics)
        let states = topics.compactMap { topic -> (topic: String, cluster: String)? in
            guard case .success(let entries)? = replies[.topic(topic)],
                let state = Configs(entries).state, state.phase == .promoted
            else { return nil }
            return (topic, state.sourceClusterID)
        }
        guard !states.isEmpty else { return [] }
        let cluster = try await target.describeCluster().clusterID
        return states.filter { $0.cluster == cluster }.map(\.topic)
    }

    /// A config of Apache Kafka before 4.0, and the starts of its values for formats 0 and 1.
    private static let formatKey = "message.format.version"
    private static let oldFormats = ["0.8.", "0.9.", "0.10."]

    /// Returns why a rollback cannot make remote topics equal to their source topics, by topic.
    func obstacles(of topics: [String]) async throws(ClientError) -> [String: String] {
        guard settings.isRollback, !topics.isEmpty else { return [:] }
        let sources = try await source.describeTopics(topics)
        let remotes = try await target.describeTopics(topics)
        let configs = await target.configs(ofTopics: topics)
        let key = ConfigKey.messageTimestampType.name
        var found: [String: String] = [:]
        for topic in topics {
            do throws(ClientError) {
                let count = try sources.reply(for: topic).partitions.count
                let remoteCount = try remotes.reply(for: topic).partitions.count
                let entries = try configs.reply(for: .topic(topic))
                if remoteCount > count {
                    found[topic] =
                        "it has \(remoteCount) partitions in cluster \(settings.target), but only "
                        + "\(count) in cluster \(settings.source). \(wholeCopy)"
                } else if entries.contains(where: { $0.name == key && $0.value == "LogAppendTime" })
                {
                    found[topic] =
                        "it has \(key)=LogAppendTime in cluster \(settings.target), which would "
                        + "replace the timestamps. Set CreateTime there until the clients return"
                } else if let format = entries.first(where: { $0.name == Self.formatKey })?.value,
                    Self.oldFormats.contains(where: format.hasPrefix)
                {
                    found[topic] =
                        "it has \(Self.formatKey)=\(format) in cluster \(settings.target), which "
                        + "lacks headers and idempotent writes. Set 0.11.0 or later there"
                }
            } catch {
                found[topic] = error.report(
                    "cannot compare its partitions and configs with those in cluster "
                        + settings.target,
                    error.isDenial ? "Allow DescribeConfigs on it there" : nil)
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
    fileprivate func configs(
        ofTopics topics: [String]
    ) async -> [ConfigResource: Result<[ConfigEntry], ClientError>] {
        let resources = topics.map(ConfigResource.topic)
        return await results(for: resources) { () throws(ClientError) in
            try await describeConfigs(resources)
        }
    }

    fileprivate func description(
        of partition: TopicPartition
    ) async throws(ClientError) -> TopicDescription.Partition {
        let topic = try await describeTopics([partition.topic]).reply(for: partition.topic)
        guard let found = topic.partitions.first(where: { $0.partition == partition.partition })
        else { throw .broker(.unknownTopicOrPartition, message: "\(partition) does not exist") }
        return found
    }
}
