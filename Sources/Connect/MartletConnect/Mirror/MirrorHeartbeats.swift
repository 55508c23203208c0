import ConnectWorkerCore
import Foundation
import Logging
import MartletClient

/// Writes to the `heartbeats` topic to show that a flow is alive. When replicated further, the
/// heartbeats reveal the replication path.
struct MirrorHeartbeats: SourceConnector {
    static let className = "org.apache.kafka.connect.mirror.MirrorHeartbeatConnector"
    private static let topic = "heartbeats"

    private let settings: MirrorSettings

    static func tasks(
        _ settings: MirrorSettings, atMost count: Int
    ) async throws -> [[String: String]] {
        settings.emitsHeartbeats && settings.heartbeatSeconds > 0 ? [[:]] : []
    }

    init(_ settings: MirrorSettings, _ task: TaskContext) async throws {
        self.settings = settings
        let admin = try settings.admin("target", task.log)
        let outcome = await result {
            try await admin.createMirrorTopic(
                Self.topic, replicationFactor: settings.heartbeatsReplicationFactor,
                key: .heartbeatsReplicationFactor)
        }
        await admin.close()
        try outcome.get()
    }

    func batches(after offsets: SourceOffsets) -> AsyncThrowingStream<[SourceRecord], any Error> {
        let settings = settings
        return AsyncThrowingStream {
            try await Task.sleep(for: .interval(seconds: settings.heartbeatSeconds))
            let now = Int64(Date().timeIntervalSince1970 * 1000)
            let beat = MirrorHeartbeat(
                source: settings.source, target: settings.target, timestamp: now)
            let record = ConnectRecord(
                topic: Self.topic, partition: 0, key: .init(.bytes, .bytes(try beat.key())),
                value: .init(.bytes, .bytes(beat.value)), timestamp: now)
            return [
                SourceRecord(
                    record,
                    sourcePartition: [
                        "sourceClusterAlias": .string(settings.source),
                        "targetClusterAlias": .string(settings.target),
                    ], sourceOffset: ["offset": .int64(0)])
            ]
        }
    }
}

extension Admin {
    /// Creates a compacted, single-partition topic if it does not exist.
    ///
    /// - Parameter key: the key that sets `replicationFactor`.
    /// - Throws: `RetriableError`, because a missing ACL or broker may return. The caller must not
    ///   write meanwhile, which could create the topic without compaction.
    func createMirrorTopic(
        _ name: String, replicationFactor: Int,
        key: MirrorSettings.CodingKeys = .checkpointsReplicationFactor
    ) async throws {
        do throws(ClientError) {
            try await createTopicIfMissing(
                name, partitions: 1,
                replicationFactor: replicationFactor == -1
                    ? nil : Int16(clamping: replicationFactor),
                configs: ["cleanup.policy": "compact"])
        } catch {
            throw RetriableError(
                error.report("cannot create topic \(name)", error.creationRemedy(key)))
        }
    }
}
