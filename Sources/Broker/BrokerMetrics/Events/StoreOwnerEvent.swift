/// Events about the ownership of the remote store, and about the backup of the metadata.
public enum StoreOwnerEvent: Sendable {
    /// This node has verified that the store belongs to its cluster.
    case verified(location: String, generation: Int32)
    /// This node must not write to the store. The reason includes the remedy.
    case conflict(reason: String)
    /// The store could not be checked; the check is retried.
    case notChecked(reason: String)
    /// Registered brokers have no remote store.
    case brokersWithoutStore([Int32])
    /// The active controller has not claimed the store.
    case unclaimed(location: String)
    /// A backup or the removal of deleted topics failed, and is retried.
    case backupFailed(reason: String)
    case pointFailed(reason: String)
    /// The objects of a deleted topic were removed.
    case topicRemoved(id: String, objects: Int)

    var message: EventMessage {
        switch self {
        case .verified(let location, let generation):
            EventMessage(
                "remote-store-verified", .storage, .info,
                "the remote store \(location) belongs to this cluster (generation \(generation))",
                [("location", location), ("generation", "\(generation)")])
        case .conflict(let reason):
            EventMessage(
                "remote-store-not-owned", .storage, .error,
                "this node uploads nothing and keeps its local segments: \(reason)",
                [("reason", reason)])
        case .notChecked(let reason):
            EventMessage(
                "remote-store-not-checked", .storage, .warn,
                "cannot check the owner of the remote store, retrying: \(reason)",
                [("reason", reason)])
        case .brokersWithoutStore(let brokers):
            EventMessage(
                "remote-store-not-shared", .storage, .warn,
                "nothing is uploaded while brokers \(brokers) are registered without a remote "
                    + "store. Restart them as Martlet nodes with martlet.remote.storage, or "
                    + "unregister them", [("brokers", "\(brokers)")])
        case .unclaimed(let location):
            EventMessage(
                "remote-store-unclaimed", .storage, .warn,
                "nothing is uploaded until the active controller has claimed the remote store "
                    + "\(location). Configure the store on all controllers too, and check the "
                    + "active controller's log", [("location", location)])
        case .backupFailed(let reason):
            EventMessage(
                "metadata-backup-failed", .controller, .warn,
                "cannot back up the metadata or remove deleted topics from the remote store, "
                    + "retrying: \(reason)", [("reason", reason)])
        case .pointFailed(let reason):
            EventMessage(
                "recovery-point-failed", .storage, .warn,
                "cannot take a recovery point, retrying: \(reason)", [("reason", reason)])
        case .topicRemoved(let id, let objects):
            EventMessage(
                "remote-topic-removed", .controller, .info,
                "removed \(objects) objects of the deleted topic \(id) from the remote store",
                [("topic_id", id), ("objects", "\(objects)")])
        }
    }
}
