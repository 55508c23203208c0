public import KafkaWire
import LogStorage

/// The metrics of one replica, with Kafka's semantics. Leader-only values are 0 on other replicas.
public struct ReplicaMetrics: Sendable {
    public var isLeader: Bool
    public var isOffline: Bool
    /// The number of assigned replicas and of in-sync replicas.
    public var replicaCount = 0
    public var inSyncCount = 0
    /// `min.insync.replicas`, capped at the number of replicas.
    public var minInSyncReplicas = 0
    public var isPreferredLeader = false
    public var highWatermark: Int64
    public var lastStableOffset: Int64
    public var logStartOffset: Int64
    public var logEndOffset: Int64
    /// The total size of the segments in bytes, and their number.
    public var logBytes: Int
    public var segmentCount: Int

    public var isUnderReplicated: Bool { isLeader && inSyncCount < replicaCount }
    public var isUnderMinISR: Bool { isLeader && inSyncCount < minInSyncReplicas }
    public var isAtMinISR: Bool { isLeader && inSyncCount == minInSyncReplicas }
}

extension PartitionReplica {
    /// The ISR that the controller has committed.
    public var inSyncReplicas: [BrokerID] { inSync.committed }

    /// Returns the current metrics of this replica, which is on broker `node`.
    public func measures(on node: BrokerID) -> ReplicaMetrics {
        var measures = ReplicaMetrics(
            isLeader: leaderEpoch != nil, isOffline: currentEpoch == nil,
            highWatermark: highWatermark.rawValue,
            lastStableOffset: log.lastStableOffset(highWatermark: highWatermark).rawValue,
            logStartOffset: log.logStartOffset.rawValue, logEndOffset: log.logEndOffset.rawValue,
            logBytes: log.sizeInBytes, segmentCount: log.segmentCount)
        guard measures.isLeader else { return measures }
        measures.replicaCount = max(1, replicas.count)
        measures.inSyncCount = max(1, inSync.committed.count)
        measures.minInSyncReplicas = minInSyncReplicas
        measures.isPreferredLeader = replicas.first.map { $0 == node } ?? true
        return measures
    }
}
