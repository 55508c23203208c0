import Iceberg
import IcebergOperations
import KafkaConfig

/// The decision where a claimed table continues in the log.
struct TableStart {
    /// The positions that the table has, for the status.
    let stored: [LogPosition]
    /// The positions to read from.
    private(set) var positions: [LogPosition]
    /// The reasons why `positions` must be committed before anything else; usually none.
    private(set) var notices: [String] = []
    /// The reason why the table cannot continue.
    private(set) var failure: WriterFailure?

    init(_ owned: OwnedTable, extent: TopicExtent, log: any TopicLog, _ context: WriterContext)
        throws
    {
        guard var offsets = owned.offsets, let origin = offsets.origin else {
            stored = extent.starts
            positions = extent.starts
            return
        }
        let name = owned.table.identifier
        var gaps: [String] = []
        switch owned.lineage {
        case .intact: break
        case .rolledBack(let earlier?):
            offsets = earlier
            notices.append("The table \(name) was rolled back. Reading the later records again.")
        case .rolledBack(nil):
            gaps.append(
                "The table \(name) was rolled back or replaced, so it lacks records below its "
                    + "offsets, and no snapshot shows which. Setting its current snapshot to "
                    + "\(origin.id) also repairs that.")
        }
        stored =
            offsets.topicID == extent.topicID ? extent.extend(offsets.positions) : extent.starts
        let gap = try LogGap(
            topic: context.topic, id: offsets.topicID, positions: offsets.positions, extent: extent,
            log: log)
        positions = gap?.resume ?? stored
        if let gap { gaps.append(gap.description) }
        failure = Self.check(offsets, against: context.offsets([], of: extent.topicID), name)
        guard failure == nil, !gaps.isEmpty else { return }
        let reason = gaps.joined(separator: " ")
        if owned.table.metadata.properties[OwnedTable.acceptKey] == "\(origin.id)" {
            notices.append("\(reason) Continuing, because \(OwnedTable.acceptKey) accepts that.")
        } else {
            failure = WriterFailure(
                .stop,
                "\(reason) To accept that and continue, set the table property "
                    + "\(OwnedTable.acceptKey)=\(origin.id). To start again from the log start, "
                    + "set another martlet.table.name, or drop the table \(name).")
        }
    }

    /// Rows of one mode or format have no meaning in another.
    private static func check(
        _ stored: TableOffsets, against wanted: TableOffsets, _ name: TableIdentifier
    ) -> WriterFailure? {
        let settings = [
            ("mode", stored.mode, wanted.mode), ("format", stored.format, wanted.format),
        ]
        return settings.first { $1 != $2 }.map { key, old, new in
            WriterFailure(
                .stop,
                "The table \(name) was written with martlet.table.\(key)=\(old), and cannot "
                    + "continue with \(new). Set it back to \(old), set another "
                    + "martlet.table.name, or drop the table.")
        }
    }
}
