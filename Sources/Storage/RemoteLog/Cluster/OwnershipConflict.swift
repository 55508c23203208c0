/// The reason that a cluster must not write to a store.
package enum OwnershipConflict: Equatable, Sendable {
    /// The store lacks the owner object that the cluster has written.
    case missing
    /// The store's owner has another cluster id.
    case otherCluster(String)
    /// The store's owner has the same cluster id, but other metadata.
    case formattedAgain
    /// A cluster with this id was restored from the store, and replaces this one.
    case replaced(by: String)
    /// The restored cluster needs this node's replicas or metadata, but it was formatted instead.
    case nodeNotRestored

    /// Creates the conflict of a cluster with the store's newest owner.
    ///
    /// - Parameters:
    ///   - clusterID: `nil` for a node whose directories are not formatted.
    ///   - token: The token in the cluster's metadata, if that is known to have been in a store.
    package init(clusterID: String?, token: OwnerToken?, owner: StoreOwner) {
        if let token, token.generation < owner.token.generation {
            self = .replaced(by: owner.clusterID)
        } else {
            self = clusterID == owner.clusterID ? .formattedAgain : .otherCluster(owner.clusterID)
        }
    }

    /// Returns the cause and the remedy, for the store at `location`.
    package func message(_ location: String) -> String {
        let choice =
            "To recover that cluster's data, run martlet remote-storage restore on empty log "
            + "directories. For a new cluster, set martlet.remote.storage to another prefix or "
            + "directory"
        switch self {
        case .missing:
            return "the remote store \(location) does not have this cluster's owner object. Check "
                + "that all nodes use the same location and that a shared directory is mounted. If "
                + "the store has moved, copy all its objects; if it is lost, run martlet "
                + "remote-storage claim to continue with an empty one"
        case .otherCluster(let id):
            return "the remote store \(location) belongs to cluster \(id). \(choice)"
        case .formattedAgain:
            return "the remote store \(location) belongs to another cluster with the same cluster "
                + "ID, whose metadata this one does not have. \(choice)"
        case .replaced(let id):
            return "cluster \(id) was restored from the remote store \(location) and has replaced "
                + "this cluster. Stop this node; to add it to the restored cluster, empty its log "
                + "directories and run martlet remote-storage restore. If the restore was a "
                + "mistake and its cluster has not started, undo it with martlet remote-storage "
                + "claim"
        case .nodeNotRestored:
            return "this cluster was restored from the remote store \(location), but this node was "
                + "not. Empty its log directories, and run martlet remote-storage restore instead "
                + "of martlet storage format"
        }
    }
}
