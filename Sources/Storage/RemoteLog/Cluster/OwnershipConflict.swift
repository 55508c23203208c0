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
    /// The store has the owner object, but lacks the cluster's newest mark.
    case incomplete
    /// The store was written with metadata that this cluster does not have.
    case ahead
    /// The cluster has started from a copy of its files, and the original may only be stopped.
    case copied

    /// Whether another cluster may rightly use the same store.
    package var hasRival: Bool { self == .ahead || self == .copied }

    /// Creates the conflict of a cluster with the store's newest owner.
    ///
    /// - Parameters:
    ///   - clusterID: `nil` for a node whose directories are not formatted.
    ///   - token: The token in the cluster's metadata, if that is known to have been in a store.
    package init(clusterID: String?, token: OwnerToken?, owner: StoreOwner) {
        if let token, token.generation < owner.token.generation {
            // Only a restore assigns replicas to brokers.
            let isTakeover = owner.brokers.isEmpty && owner.clusterID == clusterID
            self = isTakeover ? .ahead : .replaced(by: owner.clusterID)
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
        case .incomplete:
            return "the remote store \(location) lacks this cluster's newest objects under "
                + "\(ClusterObjects.historyPrefix). Check that this node sees the whole, current "
                + "store. If those objects are lost, run martlet remote-storage claim"
        case .ahead:
            return "the remote store \(location) is ahead of this cluster's metadata: the disks "
                + "were rolled back, or are a copy of another cluster's. Give a copy its own copy "
                + "of the store. To continue from these disks and set the store's newer records "
                + "aside, stop any other cluster that uses the store, and run martlet "
                + "remote-storage claim --after-rollback --config FILE on one controller"
        case .copied:
            return "this node runs on a copy of the files that last used the remote store "
                + "\(location), and advertises other addresses. If the original cluster will start "
                + "again, give this one its own copy of the store. Then, or if the cluster has "
                + "moved, run martlet remote-storage claim --config FILE on this node"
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
