import KafkaWire
import LogStorage
import RemoteLog

/// A rule of ADR 44 that a write or a deletion would break.
///
/// The functions check their rule independently of the code that has decided on the action, in
/// release builds too. A violation stops the partition's work instead of the process.
package struct BrokenRule: CustomStringConvertible {
    /// The start of `description`, by which the simulator recognizes it in a node's events.
    package static let prefix = "an internal check has failed: rule "

    private let number: Int
    private let action: String

    package var description: String {
        "\(Self.prefix)\(number) of ADR 44 forbids \(action). Move the partition's leadership or "
            + "restart this node, and report this as a bug"
    }

    /// Checks rule 1 before segments are uploaded.
    static func uploading(for writer: CatalogWriter) -> Self? {
        guard writer.anchor == nil else { return nil }
        return Self(number: 1, action: "an upload before the partition has a catalog")
    }

    /// Checks rules 2 and 4 before a catalog is written.
    ///
    /// - Parameter settledStart: the log start offset that all in-sync replicas have.
    static func writing(_ draft: CatalogDraft, by writer: CatalogWriter, settledStart: Offset)
        -> Self?
    {
        guard let latest = writer.latest, draft.base === latest else {
            return Self(number: 2, action: "a catalog that is not derived from the last one tried")
        }
        guard draft.logStartOffset > max(latest.logStartOffset, settledStart) else { return nil }
        return Self(
            number: 4,
            action: "a catalog that starts at offset \(draft.logStartOffset) while an in-sync "
                + "replica starts at \(settledStart)")
    }

    /// Checks rule 3 before local retention may delete further segments, up to `end`.
    static func relying(
        on found: CatalogLoader.Found, upTo end: Offset, _ lineage: Lineage
    ) -> Self? {
        guard let catalog = found.catalog, found.isConfirmed else {
            return Self(number: 3, action: "local retention without a confirmed catalog")
        }
        func lastEpoch(_ epochs: [EpochStart]) -> LeaderEpoch? {
            epochs.last { $0.startOffset < end }?.epoch
        }
        let histories =
            [(catalog.epochs, catalog.segments)]
            + catalog.abandoned.map { ($0.epochs, $0.segments) }
        let isStored = histories.contains { epochs, segments in
            // The copy of a compacted log lacks the epochs of its removed records.
            (catalog.isBackup || lastEpoch(epochs) == lastEpoch(lineage.epochs))
                && segments.last?.used.upperBound ?? .zero >= end
        }
        guard !isStored else { return nil }
        return Self(
            number: 3, action: "local retention up to offset \(end), which the catalog lacks")
    }

    /// Checks rule 5 before objects are passed on for deletion.
    ///
    /// - Parameter uploading: the keys of the uploads that a later catalog may name.
    static func deleting(_ keys: [String], by writer: CatalogWriter, uploading: Set<String>)
        -> Self?
    {
        guard let catalog = writer.latest, writer.isConfirmed else {
            return Self(number: 5, action: "a deletion without a confirmed catalog")
        }
        let unused = Set(catalog.unreferencedKeys(among: keys))
        guard let key = keys.first(where: { !unused.contains($0) || uploading.contains($0) })
        else { return nil }
        return Self(number: 5, action: "the deletion of \(key), which is in use")
    }
}
