extension TableMetadata {
    /// The metadata with only the snapshots that a branch or tag names, as the REST API returns it
    /// for `snapshots=refs`. It is for readers, and must not be stored.
    package var withReferencedSnapshotsOnly: TableMetadata {
        let ids = Set(refs.values.map(\.snapshotID))
        var metadata = self
        metadata.snapshots.removeAll { !ids.contains($0.id) }
        return metadata
    }
}
