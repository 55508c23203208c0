public import KafkaWire

/// Events about slow disks and withdrawn replicas.
public enum StallEvent: Sendable {
    case diskSlow(String, ms: Int64)
    /// The median sync has reached `martlet.replica.slow.ms` for some time.
    case diskStaysSlow(String, ms: Int64)
    /// This broker's syncs, or else its replication, take `ms`, and those of its peers `peerMs`.
    case slowerThanPeers(isDisk: Bool, ms: Int64, peerMs: Int64)
    /// The active controller resigns, because it stores metadata far slower than the other voters.
    case slowController(String, ms: Int64, peerMs: Int64)
    case diskStalled(String, ms: Int64)
    /// The disk responds again, with an error unless `isWritable`.
    case diskRecovered(String, isWritable: Bool)
    case replicasWithdrawn([TopicPartition], reason: String)
    case replicasReturned([TopicPartition])

    var message: EventMessage {
        switch self {
        case .diskSlow(let path, let ms):
            EventMessage(
                "disk-slow", .storage, .warn,
                "a sync in log directory \(path) has taken \(ms) ms, which delays writes; check "
                    + "the disk's health and load", [("directory", path), ("ms", "\(ms)")])
        case .diskStaysSlow(let path, let ms):
            EventMessage(
                "disk-slow", .storage, .warn,
                "syncs in log directory \(path) keep taking about \(ms) ms "
                    + "(martlet.replica.slow.ms), which delays writes; check the disk's health, "
                    + "load and throughput limits", [("directory", path), ("ms", "\(ms)")])
        case .slowerThanPeers(let isDisk, let ms, let peerMs):
            EventMessage(
                "slower-than-peers", .replication, .warn,
                "this broker is far slower than its peers: "
                    + (isDisk ? "a sync" : "a replication round trip")
                    + " takes \(ms) ms, against \(peerMs) ms. Its replicas withdraw if "
                    + "min.insync.replicas allows it and the controller runs Martlet; check its "
                    + (isDisk ? "disks" : "network and CPU load"),
                [("cause", isDisk ? "disk" : "network"), ("ms", "\(ms)"), ("peerMs", "\(peerMs)")])
        case .slowController(let path, let ms, let peerMs):
            EventMessage(
                "controller-slow", .controller, .warn,
                "resigning as the active controller: a sync in \(path) takes \(ms) ms, and the "
                    + "other voters need \(peerMs) ms; check the disk",
                [("directory", path), ("ms", "\(ms)"), ("peerMs", "\(peerMs)")])
        case .diskStalled(let path, let ms):
            EventMessage(
                "disk-stalled", .storage, .error,
                "log directory \(path) has stalled: a sync has been running for \(ms) ms "
                    + "(martlet.disk.stall.ms). Leadership moves to healthy in-sync replicas where "
                    + "they exist; check the disk", [("directory", path), ("ms", "\(ms)")])
        case .diskRecovered(let path, let isWritable):
            EventMessage(
                "disk-recovered", .storage, .info,
                "log directory \(path) is no longer stalled"
                    + (isWritable ? "" : ", but cannot be written"), [("directory", path)])
        case .replicasWithdrawn(let partitions, let reason):
            EventMessage(
                "replicas-withdrawn", .replication, .warn,
                "withdrew from leadership and the ISR of \(Self.list(partitions)) (\(reason)); the "
                    + "replicas return when the fault ends. See docs/operations/stalls.md",
                [("partitions", "\(partitions.count)"), ("reason", reason)])
        case .replicasReturned(let partitions):
            EventMessage(
                "replicas-returned", .replication, .info,
                "ended the withdrawal from \(Self.list(partitions))",
                [("partitions", "\(partitions.count)")])
        }
    }

    private static func list(_ partitions: [TopicPartition]) -> String {
        partitions.prefix(5).map { "\($0)" }.joined(separator: ", ")
            + (partitions.count > 5 ? " and \(partitions.count - 5) more" : "")
    }
}
