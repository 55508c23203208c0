import LogStorage

extension QuorumReplica {
    /// The metadata log, for the scrubber. Only the replica's own thread may use it.
    package var scrubbedLog: PartitionLog { log.log }

    /// The paths of the complete snapshots, oldest first.
    package var snapshotPaths: [String] { log.snapshots.map(log.path) }
}
