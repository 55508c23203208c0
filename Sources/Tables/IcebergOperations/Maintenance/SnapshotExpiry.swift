import Iceberg
import KafkaText

/// The snapshots and refs that a table's retention settings no longer keep.
///
/// The rules are those of Iceberg's specification, plus a cap on the history of the main branch,
/// because each commit rewrites the list of all snapshots.
struct SnapshotExpiry {
    /// The expired snapshots, in the metadata's order.
    let snapshots: [IcebergSnapshot]
    /// The names of the expired branches and tags.
    private(set) var refs: [String] = []
    /// The commit that removes both, on the condition that no known ref has moved.
    private(set) var commit = TableCommit(requirements: [], updates: [])

    /// Applies the settings at the time `now`, in milliseconds since 1970.
    ///
    /// - Parameter settled: The cap keeps each snapshot that was still current when the table had
    ///   this sequence number.
    init(_ metadata: TableMetadata, now: Int64, settled: Int64) throws(DataError) {
        let properties = TableProperties(values: metadata.properties)
        let chosenAge = try properties.number("history.expire.max-snapshot-age-ms")
        let maxAge = chosenAge ?? 5 * 86_400_000
        let minCount = try properties.size("history.expire.min-snapshots-to-keep") ?? 1
        let maxRefAge = try properties.number("history.expire.max-ref-age-ms") ?? .max
        let maxCount = try properties.maxSnapshots
        func isOlder(_ snapshot: IcebergSnapshot, than age: Int64) -> Bool {
            Int128(now) - Int128(snapshot.timestamp) > age
        }
        var kept: Set<Int64> = []
        var onBranches: Set<Int64> = []
        for (name, ref) in metadata.refs.sorted(by: { $0.key < $1.key }) {
            commit.requirements.append(.ref(name, snapshotID: ref.snapshotID))
            let history = metadata.ancestors(of: ref.snapshotID)
            if name != "main", let head = history.first,
                isOlder(head, than: ref.maxRefAge ?? maxRefAge)
            {
                refs.append(name)
                continue
            }
            kept.insert(ref.snapshotID)
            guard !ref.isTag else { continue }
            onBranches.formUnion(history.map(\.id))
            let isCapped = name == "main" && (ref.maxSnapshotAge ?? chosenAge) == nil
            for (index, snapshot) in history.enumerated() {
                let isExcess =
                    isCapped && index >= maxCount && history[index - 1].sequenceNumber <= settled
                let isDue = isExcess || isOlder(snapshot, than: ref.maxSnapshotAge ?? maxAge)
                if isDue, index >= ref.minSnapshotsToKeep ?? minCount { break }
                kept.insert(snapshot.id)
            }
        }
        snapshots = metadata.snapshots.filter {
            !kept.contains($0.id) && (onBranches.contains($0.id) || isOlder($0, than: maxAge))
        }
        commit.updates = refs.map(TableUpdate.removeRef)
        if !snapshots.isEmpty { commit.updates.append(.removeSnapshots(snapshots.map(\.id))) }
    }

    /// Also removes the earlier schemas that no remaining snapshot or partition spec needs.
    mutating func removeUnusedSchemas(of metadata: TableMetadata) {
        let expired = Set(snapshots.map(\.id))
        let used = Set(metadata.snapshots.filter { !expired.contains($0.id) }.map(\.schemaID))
        let current = metadata.schema
        let unused = metadata.schemas.map(\.id).filter { $0 < current.id && !used.contains($0) }
        guard !unused.isEmpty, !used.contains(nil),
            metadata.specs.flatMap(\.fields).allSatisfy({ current.field(id: $0.sourceID) != nil })
        else { return }
        commit.requirements.append(.currentSchemaID(current.id))
        commit.updates.append(.removeSchemas(unused))
    }
}

extension TableProperties {
    /// The number of snapshots that the main branch keeps, unless the user has set a maximum age.
    var maxSnapshots: Int { get throws(DataError) { try size("martlet.snapshots.max") ?? 100 } }

    /// How long, in milliseconds, that cap keeps a snapshot after it has stopped being current.
    var minSnapshotAge: Int64 {
        get throws(DataError) { try number("martlet.snapshots.min-age-ms") ?? 30_000 }
    }
}
