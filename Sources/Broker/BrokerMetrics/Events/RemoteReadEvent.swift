public import KafkaWire

/// Events about reads of records that are only in a remote store.
public enum RemoteReadEvent: Sendable {
    /// An object is missing, corrupt or inaccessible, or the cache cannot store it.
    case failed(TopicPartition, reason: String)
    /// The store is unavailable, or has no catalog with the records yet.
    case delayed(TopicPartition, reason: String)

    var message: EventMessage {
        switch self {
        case .failed(let partition, let reason):
            EventMessage(
                "remote-read-failed", .storage, .error,
                "cannot read remote records of \(partition): \(reason); consumers get an error "
                    + "and do not skip them; correct the cause or restore the object, and check "
                    + "the others with 'martlet remote-storage verify'",
                [("partition", "\(partition)"), ("reason", reason)])
        case .delayed(let partition, let reason):
            EventMessage(
                "remote-read-delayed", .storage, .warn,
                "consumers of \(partition) are waiting for remote records: \(reason); if this "
                    + "continues, check the connection to the remote store and its contents",
                [("partition", "\(partition)"), ("reason", reason)])
        }
    }
}
