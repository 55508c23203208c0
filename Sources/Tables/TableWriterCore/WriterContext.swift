import Iceberg
import IcebergOperations
import KafkaConfig
import KafkaWire
import RowConversion

/// What the parts of one topic's writer share.
struct WriterContext {
    let topic: String
    var settings: TableSettings
    var catalog: any IcebergCatalog
    let schemas: any SchemaLookup
    let memory: any TableMemory
    let environment: WriterEnvironment

    /// The name of the property with the offsets.
    var offsetsKey: String { TableOffsets.prefix + topic }

    /// The partitioning that the table must have; nil if it keeps its own.
    var terms: [TableSettings.PartitionTerm]? {
        settings.setsPartitioning ? settings.partitioning : nil
    }

    /// The bytes of rows that one table may hold before it writes them.
    var fileMemory: Int { min(64 << 20, memory.limit / 16) }

    /// Returns the offsets that this writer stores for `positions` of the topic `id`.
    func offsets(_ positions: [LogPosition], of id: KafkaUUID) -> TableOffsets {
        TableOffsets(
            clusterID: environment.clusterID, topicID: id, mode: settings.mode.rawValue,
            format: settings.isRaw ? "raw" : "auto", positions: positions)
    }

    /// Returns a table's stored state, or the first one of a table that has none.
    func state(of table: OwnedTable) -> TableState {
        var state = table.heldOffsets?.state ?? TableState()
        let metadata = table.table.metadata
        if table.offsets?.origin == nil {
            state.firstOwnID = metadata.firstColumnAfterCreation
            state.isFilling = true
        }
        state.firstOwnID = state.firstOwnID ?? metadata.lastColumnID + 1
        return state
    }

    /// Returns a table's current columns.
    func columns(of table: TableMetadata, _ state: TableState) -> TableColumns {
        TableColumns(of: table, state, terms: terms ?? [])
    }
}

extension TableColumns {
    /// Creates the current columns of a table that is partitioned by `terms` once it has their
    /// columns.
    package init(of table: TableMetadata, _ state: TableState, terms: [TableSettings.PartitionTerm])
    {
        self.init(schema: table.schema, lastID: table.lastColumnID)
        let partitioned = table.specs.flatMap(\.fields)
        let sorted = table.sortOrders.flatMap { $0["fields"]?.array ?? [] }
        reservedNames = partitioned.filter { $0.transform != .identity }.map(\.name)
        firstOwnID = state.firstOwnID ?? .max
        fixedIDs = Set(
            partitioned.map(\.sourceID) + sorted.compactMap { $0["source-id"]?.integer }
                + table.schema.identifierFieldIDs + state.keptIDs)
        timePaths = terms.filter { ["year", "month", "day", "hour"].contains($0.transform) }
            .map(\.column)
    }
}
