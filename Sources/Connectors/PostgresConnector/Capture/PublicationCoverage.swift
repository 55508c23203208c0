import ChangeCapture

/// Compares the tables that the config captures with those that a publication sends.
struct PublicationCoverage {
    /// A user table, with its relation to the publication.
    struct Table: Equatable {
        let name: TableName
        /// The partitioned table of which this is a partition.
        var parent: TableName?
        var isPartitioned = false
        /// False for an unlogged table, whose changes are not in the WAL.
        var isLogged = true
        /// Whether changes are sent under this name (`pg_publication_tables`).
        var isPublished = false
        /// Whether the publication names this table explicitly (`pg_publication_rel`).
        var isListed = false
        /// The oid of the table.
        var id: String?
        /// The oid of its row in `pg_publication_rel`, which changes if it is added again.
        var entryID: String?
        /// Whether it has a replica identity, without which a published table rejects UPDATE.
        var hasIdentity = true
        /// Whether other tables, which are not partitions, inherit from it.
        var hasHeirs = false
    }

    private let settings: PostgresSourceSettings
    /// All user tables, sorted by name.
    let tables: [Table]
    private let tablesByName: [TableName: Table]

    /// - Parameter tables: all user tables of the database.
    init(_ tables: [Table], _ settings: PostgresSourceSettings) {
        self.settings = settings
        self.tables = tables.sorted { $0.name < $1.name }
        tablesByName = Dictionary(tables.map { ($0.name, $0) }) { first, _ in first }
    }

    /// Returns a table followed by its ancestors in the partition hierarchy, nearest first.
    private func lineage(_ table: Table) -> [Table] {
        Array(sequence(first: table) { $0.parent.flatMap { tablesByName[$0] } })
    }

    private func destination(_ table: Table) -> TableName? {
        settings.destination(of: lineage(table).map(\.name))
    }

    /// PostGIS installs `spatial_ref_sys` in a user schema; Debezium treats it as a system table.
    private func isPublishable(_ table: Table) -> Bool {
        table.isLogged && table.name.name != "spatial_ref_sys" && !isWithheld(table)
    }

    /// Returns whether a copied table is not yet in the publication that the connector maintains.
    private func isUnlisted(_ table: Table) -> Bool {
        settings.publications == .filtered && table.isLogged && settings.includes(table.name)
            && settings.capture.isCopied(table.name)
            && !lineage(table).contains { $0.isPublished || $0.isListed }
    }

    /// Returns whether a copied table stays out of the publication, so that the application can
    /// still change it. Its changes could not be followed anyway.
    private func isWithheld(_ table: Table) -> Bool {
        lineage(table).contains { !$0.hasIdentity && isUnlisted($0) }
    }

    /// Returns whether the next check of the publication will add a copied table.
    private func isPending(_ table: Table) -> Bool {
        settings.publicationCheckMs > 0 && isUnlisted(table) && isPublishable(table)
    }

    /// Returns whether a partition's rows and changes belong to a copied table above it.
    private func isPartOfCopy(_ table: Table) -> Bool {
        settings.publishesViaRoot
            && lineage(table).dropFirst().contains {
                settings.includes($0.name) && settings.capture.isCopied($0.name)
            }
    }

    private var leaves: [Table] { tables.filter { !$0.isPartitioned && isPublishable($0) } }

    /// Captured tables and partitions whose changes the publication does not send.
    var unpublished: [TableName] {
        leaves.filter { !lineage($0).contains(where: \.isPublished) && destination($0) != nil }
            .map(\.name)
    }

    /// Captured partitions whose changes are sent under the name of a table that is not captured.
    var hiddenPartitions: [(partition: TableName, root: TableName)] {
        leaves.compactMap { leaf in
            guard let root = lineage(leaf).dropFirst().last(where: \.isPublished),
                destination(root) == nil, destination(leaf) != nil
            else { return nil }
            return (leaf.name, root.name)
        }
    }

    /// Captured tables and partitions that were dropped from the publication and added again.
    func readded(since earlier: [Table]) -> [TableName] {
        let entries = Dictionary(earlier.filter(\.isListed).map { ($0.id, $0.entryID) }) {
            first, _ in first
        }
        return leaves.filter { leaf in
            let listed = lineage(leaf).filter(\.isListed)
            return !listed.isEmpty
                && listed.allSatisfy { table in
                    entries[table.id].map { $0 != table.entryID } ?? false
                }
                && destination(leaf) != nil
        }.map(\.name)
    }

    /// Returns the captured tables that were added to the publication since the `earlier` check.
    func newlyListed(since earlier: [Table]) -> [Table] {
        let published = Set(earlier.filter(\.isPublished).map(\.id))
        return leaves.filter {
            $0.isListed && $0.parent == nil && !published.contains($0.id) && destination($0) != nil
        }
    }

    /// The captured tables that are unlogged, so that their changes never appear in the WAL.
    var unlogged: [TableName] {
        tables.filter { !$0.isLogged }.map(\.name).filter(settings.includes)
    }

    /// Tables that the publication names although they are not captured.
    var surplus: [TableName] {
        tables.filter(\.isListed).map(\.name)
            .filter { !settings.includes($0) && $0 != settings.capture.signalTable }
    }

    /// Returns the tables that a filtered publication needs once `removed` are dropped from it.
    func additions(after removed: [TableName]) -> [TableName] {
        let removed = Set(removed)
        return tables.filter { table in
            let listed = lineage(table).filter(\.isListed)
            let isCovered =
                listed.isEmpty
                ? lineage(table).contains(where: \.isPublished)
                : listed.contains { !removed.contains($0.name) }
            return !isCovered && isPublishable(table) && settings.includes(table.name)
                && !isPartOfCopy(table)
        }.map(\.name)
    }

    /// Returns whether a table's changes are produced for a copied table, whose copy includes the
    /// rows that were written before it was published.
    func isCopied(_ name: TableName) -> Bool {
        tablesByName[name].flatMap(destination).map(settings.capture.isCopied) ?? false
    }

    /// The partitions that have no topic, because they belong to a copied table.
    var partsOfCopies: [TableName] { tables.filter(isPartOfCopy).map(\.name) }

    /// The captured tables that are copied, in order.
    var copiedTables: [CatalogEntry.Placement] {
        var diverted: Set<TableName> = []
        for leaf in tables where !leaf.isPartitioned && leaf.parent != nil {
            guard !lineage(leaf).contains(where: isPending) else { continue }
            let names = lineage(leaf).map(\.name)
            let sender = lineage(leaf).last(where: \.isPublished)
            let receiver = leaf.isLogged ? sender.flatMap(destination) : nil
            diverted.formUnion(names.filter { $0 != receiver })
        }
        let sent = Set(captured.filter(settings.capture.isCopied))
        return tables.filter {
            (sent.contains($0.name) || isPending($0) || isUnlisted($0) && isWithheld($0))
                && !isPartOfCopy($0)
        }.map {
            CatalogEntry.Placement(
                table: $0.name, ancestors: lineage($0).dropFirst().map(\.name),
                listings: lineage($0).compactMap(\.entryID), isDiverted: diverted.contains($0.name),
                isPending: isPending($0), hasHeirs: $0.hasHeirs)
        }
    }

    /// The tables that snapshots read, in order. As in Debezium, a partitioned table and its
    /// partitions are each read if the lists select them.
    var captured: [TableName] {
        var above: Set<TableName> = []
        var aboveExcluded: Set<TableName> = []
        var destinations: Set<TableName> = []
        for table in tables where table.parent != nil {
            let ancestors = lineage(table).dropFirst().map(\.name)
            if settings.capture.filters.excludes(table.name) { aboveExcluded.formUnion(ancestors) }
            guard table.isPublished else { continue }
            above.formUnion(ancestors)
            if let destination = destination(table) { destinations.insert(destination) }
        }
        // Omit partitioned tables that have an excluded partition, whose rows would be read too,
        // unless changes are produced under their name.
        let parents = above.subtracting(aboveExcluded).union(destinations)
        return tables.filter {
            parents.contains($0.name) || lineage($0).contains(where: \.isPublished)
        }.map(\.name).filter(settings.includes)
    }
}
