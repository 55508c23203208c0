public import KafkaWire

/// Events about the background verification of a node's logs. A `topic` of `nil` means all logs.
public enum ScrubEvent: Sendable {
    case started(topic: String?, bytes: Int)
    case finished(topic: String?, findings: Int, failures: Int)
    case overdue(remainingBytes: Int)
    case found(path: String, reason: String)
    /// A file could not be verified, or the position could not be read or stored.
    case failed(reason: String)
    case differing(TopicPartition, differences: String)
    case equalAgain(TopicPartition)
    case notCompared(TopicPartition, broker: BrokerID, reason: String)

    var message: EventMessage {
        switch self {
        case .started(let topic, let bytes):
            EventMessage(
                "scrub-started", .storage, .info,
                "verifying \(bytes) bytes of \(topic ?? "all logs")", [("bytes", "\(bytes)")])
        case .finished(let topic, let findings, let failures):
            EventMessage(
                "scrub-finished", .storage, .info,
                "verified \(topic ?? "all logs"): \(findings) files were damaged, and \(failures) "
                    + "could not be checked",
                [("findings", "\(findings)"), ("failures", "\(failures)")])
        case .overdue(let bytes):
            EventMessage(
                "scrub-overdue", .storage, .warn,
                "the scrub has exceeded martlet.scrub.interval.ms with \(bytes) bytes left; raise "
                    + "martlet.scrub.bytes.per.second or the interval",
                [("bytes", "\(bytes)")])
        case .found(let path, let reason):
            EventMessage(
                "scrub-finding", .storage, .warn,
                "\(path) failed verification: \(reason). Check the disk, and follow the repair "
                    + "with martlet scrub status",
                [("path", path), ("reason", reason)])
        case .failed(let reason):
            EventMessage(
                "scrub-failed", .storage, .warn,
                "the scrubber skipped a file: \(reason). Remove the cause, then run martlet scrub "
                    + "start",
                [("reason", reason)])
        case .differing(let partition, let differences):
            EventMessage(
                "replicas-differ", .storage, .error,
                "the replicas of \(partition) have different records: \(differences). Consumers "
                    + "get either version; run martlet scrub status for the remedy",
                [("partition", "\(partition)"), ("differences", differences)]
            ).unlimited
        case .equalAgain(let partition):
            EventMessage(
                "replicas-equal", .storage, .info,
                "the replicas of \(partition) no longer differ", [("partition", "\(partition)")]
            ).unlimited
        case .notCompared(let partition, let broker, let reason):
            EventMessage(
                "replica-not-compared", .storage, .warn,
                "the replica of \(partition) on broker \(broker) was not compared, because "
                    + "\(reason); it is compared once it is available",
                [("partition", "\(partition)"), ("broker", "\(broker)"), ("reason", reason)])
        }
    }
}
