import Iceberg
import IcebergOperations

/// How a table's current snapshot relates to its offsets.
enum Lineage: Equatable {
    /// It has the rows up to the offsets.
    case intact
    /// It probably has them. The table continues, and reports the doubt.
    case doubtful(Doubt)
    /// It does not descend from their snapshot. It has the rows up to these, if they are known.
    case rolledBack(TableOffsets?)

    /// The doubt that the current snapshot raises.
    var doubt: String? {
        switch self {
        case .intact: nil
        case .doubtful(let doubt): doubt.rawValue
        case .rolledBack(let held): held?.state.doubt
        }
    }

    /// Why a table's rows may differ from its records.
    enum Doubt: String {
        case expiredHistory =
            "The table's history has expired, so a rollback cannot be ruled out."
        case cherryPick = "Another engine's cherry-pick may have added rows a second time."
    }
}

/// Finds a table's lineage by following the parents of its current snapshot.
///
/// Snapshots of other engines and of maintenance have no offsets, and any ancestor may have
/// expired. Expired ones are looked up in the table's earlier metadata files.
struct LineageSearch {
    /// The member of a summary with which Iceberg names the original of a cherry-pick.
    private static let cherryPickKey = "source-snapshot-id"

    /// The table property of the offsets.
    private let key: String
    /// The last result. It also holds for that snapshot's descendants without offsets.
    private var last: (origin: TableOffsets.Origin, snapshotID: Int64, lineage: Lineage)?

    init(key: String) { self.key = key }

    /// Returns how the current snapshot relates to `offsets`.
    mutating func lineage(of table: OpenTable, to offsets: TableOffsets?) throws -> Lineage {
        guard let origin = offsets?.origin else { return .intact }
        guard let current = table.metadata.currentSnapshot else { return .rolledBack(nil) }
        var (lineage, hasCherryPick) = try search(from: current, for: origin, in: table)
        let hasStopped = table.metadata.properties[OwnedTable.rollbackKey] == "\(origin.id)"
        switch lineage {
        case .doubtful(.expiredHistory) where hasStopped: lineage = .rolledBack(nil)
        case .intact where hasCherryPick: lineage = .doubtful(.cherryPick)
        case .rolledBack(var held?) where hasCherryPick:
            held.state.doubt = Lineage.Doubt.cherryPick.rawValue
            // It may have returned some of the later rows, which must not be appended twice.
            lineage = .rolledBack(held.mode == "append" ? nil : held)
        default: break
        }
        last = (origin, current.id, lineage)
        return lineage
    }

    private func search(
        from current: IcebergSnapshot, for origin: TableOffsets.Origin, in table: OpenTable
    ) throws -> (Lineage, hasCherryPick: Bool) {
        var known: [Int64: Lineage] = [origin.id: .intact]
        if let last, last.origin == origin { known[last.snapshotID] = last.lineage }
        var snapshot = current
        var version = table.metadata
        var earlierFiles = version.metadataLog.map(\.file)
        // Whether `snapshot` has existed beside the origin.
        var hasMetOrigin = false
        var hasCherryPick = false
        while true {
            if let lineage = known[snapshot.id] { return (lineage, hasCherryPick) }
            if let text = snapshot.summary[key] {
                return (.rolledBack(TableOffsets(text)), hasCherryPick)
            }
            if mayCopyOurRows(snapshot, in: table.metadata) { hasCherryPick = true }
            // Some catalogs clear the reference to a parent when it expires.
            if let stored = version.snapshot(id: snapshot.id) {
                snapshot = stored
                hasMetOrigin = hasMetOrigin || version.snapshot(id: origin.id) != nil
            }
            if let lineage = snapshot.parentID.flatMap({ known[$0] }) {
                return (lineage, hasCherryPick)
            }
            if let parent = snapshot.parentID.flatMap({ version.snapshot(id: $0) }),
                parent.sequenceNumber < snapshot.sequenceNumber
            {
                snapshot = parent
                hasMetOrigin = false
                continue
            }
            guard snapshot.sequenceNumber <= version.lastSequenceNumber,
                let file = earlierFiles.popLast(), let earlier = try table.earlierMetadata(file)
            else { break }
            version = earlier
        }
        // An expired parent that is not the origin must have had a number after the origin's.
        let mayDescend =
            snapshot.parentID == nil
            ? !hasMetOrigin && snapshot.sequenceNumber > origin.sequenceNumber
            : snapshot.sequenceNumber - 1 > origin.sequenceNumber
        return (mayDescend ? .doubtful(.expiredHistory) : .rolledBack(nil), hasCherryPick)
    }

    /// Returns whether a snapshot is a cherry-pick, unless its original is another engine's.
    private func mayCopyOurRows(_ snapshot: IcebergSnapshot, in table: TableMetadata) -> Bool {
        guard let text = snapshot.summary[Self.cherryPickKey] else { return false }
        guard let original = Int64(text).flatMap({ table.snapshot(id: $0) }) else { return true }
        return original.summary[key] != nil
    }
}
