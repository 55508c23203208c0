import Iceberg
import IcebergOperations
import KafkaConfig
import KafkaRecords
import KafkaText
import KafkaWire
import RowConversion
import TableWriterCore

/// Compares a table's current snapshot with the records of its topic up to the table's offsets.
///
/// A row whose record retention or compaction has removed is `unchecked`.
package struct TopicComparison {
    /// The last record of a row.
    private struct Entry {
        enum Effect { case row, delete, bad }

        var effect: Effect
        var digest = 0
        let partition: Int32
        let offset: Int64
        let timestamp: Int64
        var isInTable = false
    }

    private let table: OpenTable
    private let offsets: TableOffsets
    private let settings: TableSettings
    private let log: any TopicLog
    private let schemas: any SchemaLookup
    private let extent: TopicExtent
    private let isCompacted: Bool
    private var source: SourceRows
    private var result = Comparison()
    private var entries: [RowID: Entry] = [:]
    /// The keys with records after the table's offsets, for which compaction may remove earlier
    /// ones.
    private var changing: Set<RowID> = []
    /// For a connector's copy, the offset of the last marker that lacks each of the table's fields.
    private var dropped = UTF8Dictionary<Int64>()
    /// Whether the records are those of a copy that the table has not taken.
    private var isInAbandonedCopy = false

    /// Returns the differences.
    ///
    /// - Throws: `DataError` if the table is not the topic's, and any error of the store or the
    ///   log.
    package static func run(
        _ table: OpenTable, topic: String, settings: TableSettings, log: any TopicLog,
        schemas: any SchemaLookup
    ) throws -> Comparison {
        var comparison = try TopicComparison(table, topic, settings, log, schemas)
        let records = comparison.ranges.reduce(0) { $0 + Int64($1.count) }
        let passes = try Comparison.passes(
            for: table, source: settings.mode == .append ? records : 0)
        try comparison.findDroppedFields()
        for pass in 0..<passes { try comparison.compare { $0.pass(of: passes) == pass } }
        return comparison.result
    }

    private init(
        _ table: OpenTable, _ topic: String, _ settings: TableSettings, _ log: any TopicLog,
        _ schemas: any SchemaLookup
    ) throws {
        extent = try log.extent()
        guard
            let offsets = table.metadata.properties[TableOffsets.prefix + topic].flatMap({
                TableOffsets($0)
            }),
            offsets.topicID == extent.topicID
        else {
            throw DataError(
                "the table \(table.identifier) has no records of topic \(topic), or only those of an "
                    + "earlier topic with that name")
        }
        self.table = table
        self.offsets = offsets
        self.settings = settings
        self.log = log
        self.schemas = schemas
        isCompacted = try log.tombstoneRetentionMs() != nil
        source = try SourceRows(
            table, mode: settings.mode, isRaw: settings.isRaw, keyRules: offsets.state.keyRules,
            schemas: schemas)
    }

    private var isKeyed: Bool { settings.mode != .append }

    /// The offsets that both the table and the log have.
    private var ranges: [Range<Int64>] {
        zip(extent.partitions, offsets.positions).map { $0.clamped(to: 0..<$1.offset) }
    }

    private func read(_ ranges: [Range<Int64>], _ visit: (Record, Int32) throws -> Void) throws {
        var scan = LogScan(log, ranges: ranges)
        while try scan.next(visit) {}
    }

    private func id(_ record: Record, _ partition: Int32, _ keys: borrowing RecordKeys) -> RowID {
        guard isKeyed, let key = record.key else {
            return RowID([0xfe] + "\(partition)@\(record.offset)".utf8)
        }
        return RowID(keys.identity.isEmpty ? key : keys.identity)
    }

    private mutating func findDroppedFields() throws {
        guard offsets.state.capture.copiedMs != nil else { return }
        var rows = try SourceRows(table, mode: .cdc, isRaw: false, schemas: schemas)
        var found = UTF8Dictionary<Int64>()
        let own = table.metadata.schema.fields
        try read(Array(ranges.prefix(1))) { record, partition in
            guard record.key == nil,
                case .marker(let marker) = try rows.map(record, partition: partition),
                marker.kind == .columns, let kept = marker.schema?.fields.map(\.id)
            else { return }
            for field in own where !kept.contains(field.id) {
                found[RowContents.name(of: field)] = record.offset.rawValue
            }
        }
        dropped = found
    }

    // MARK: The topic

    private mutating func compare(_ isSelected: (RowID) -> Bool) throws {
        entries = [:]
        changing = []
        isInAbandonedCopy = false
        var scan = LogScan(log, ranges: ranges)
        while try scan.next({ try add($0, $1, isSelected) }) {}
        if isKeyed, isCompacted {
            let later = zip(ranges, try log.extent().partitions).map {
                $1.clamped(to: $0.upperBound..<Int64.max)
            }
            scan = LogScan(log, ranges: later)
            while try scan.next({ try noteChange($0, $1) }) {}
        }
        try compareRows(isSelected)
        let absent = entries.values.filter {
            $0.effect == .bad || $0.effect == .row && !$0.isInTable
        }
        var result = result
        // The delete of such a key may have been in a part of another partition that is gone.
        let mayBeDeleted =
            offsets.state.hasMovedKeys && extent.partitions.contains { $0.lowerBound > 0 }
        if mayBeDeleted { result.unchecked += absent.count { $0.effect == .row } }
        for entry in absent.filter({ !mayBeDeleted || $0.effect == .bad }).sorted(by: {
            ($0.partition, $0.offset) < ($1.partition, $1.offset)
        }) {
            try result.add(entry.effect == .bad ? .bad : .missing) {
                (
                    Self.name(entry.partition, entry.offset),
                    try reread(entry).problem.map { [$0] } ?? []
                )
            }
        }
        self.result = result
    }

    private mutating func noteChange(_ record: Record, _ partition: Int32) throws {
        _ = try source.map(record, partition: partition)
        changing.insert(id(record, partition, source.mapper.keys))
    }

    private mutating func add(_ record: Record, _ partition: Int32, _ isSelected: (RowID) -> Bool)
        throws
    {
        let replacedMs = offsets.state.replacedMs
        guard record.timestamp >= replacedMs ?? .min else { return }
        let outcome = try source.map(record, partition: partition)
        var entry = Entry(
            effect: .bad, partition: partition, offset: record.offset.rawValue,
            timestamp: record.timestamp)
        switch outcome {
        case .marker(let marker):
            isInAbandonedCopy = marker.kind == .copy && record.timestamp != replacedMs
            if marker.kind == .copy, !isInAbandonedCopy { entries = [:] }
            return
        case .truncate where record.timestamp == replacedMs: return entries = [:]
        case .skip: return
        case .row: entry.effect = .row
        case .delete: entry.effect = .delete
        default: break
        }
        let id = id(record, partition, source.mapper.keys)
        guard isSelected(id), !isInAbandonedCopy else { return }
        // Offsets order the records of one partition; between partitions there are only timestamps.
        if let old = entries[id], old.partition != partition, old.timestamp > entry.timestamp {
            return
        }
        if entry.effect == .row { entry.digest = expected(at: entry.offset).digest }
        entries[id] = entry
    }

    /// Returns the content that the last mapped record's row must have.
    private func expected(at offset: Int64) -> RowContent {
        var content = source.content(withMetadata: true)
        guard offsets.state.capture.copiedMs != nil else { return content }
        let known = UTF8Set(table.metadata.schema.fields.map(RowContents.name(of:)))
        content.fields = content.fields.filter {
            known.contains($0.key) && offset > dropped[$0.key] ?? -1
        }
        return content
    }

    private mutating func reread(_ entry: Entry) throws -> RowOutcome {
        var found: Record?
        let ranges = (0...entry.partition).map {
            $0 == entry.partition ? entry.offset..<entry.offset + 1 : 0..<0
        }
        try read(ranges) { record, _ in found = record }
        return try found.map { try source.map($0, partition: entry.partition) } ?? .skip
    }

    // MARK: The table

    private mutating func compareRows(_ isSelected: (RowID) -> Bool) throws {
        let contents = try RowContents(table.metadata.schema)
        let columns = RecordColumns(contents.layout)
        var keys = RecordKeys(isChange: settings.mode == .cdc, rules: offsets.state.keyRules)
        var scan = try TableScan(table, as: contents.layout)
        while try scan.next() {
            let (record, partition) = columns.record(of: scan.row)
            let header = record.headers.lastValue(named: SchemaID.keyHeader)
            if isKeyed, !settings.isRaw,
                case .wait(let reason) = keys.read(
                    record.key ?? [], header: header, schemas: schemas)
            {
                throw DataError(reason)
            }
            let id = id(record, partition, keys)
            guard isSelected(id) else { continue }
            try judge(id, record, partition, contents.content(of: scan.row, withMetadata: true))
        }
    }

    private mutating func judge(
        _ id: RowID, _ record: Record, _ partition: Int32, _ content: RowContent
    )
        throws
    {
        let name = Self.name(partition, record.offset.rawValue)
        // Such a row has the offset of another record, or one that the topic has not reached.
        if offsets.state.hasEarlierRows,
            entries[id].map({ !isKeyed && $0.timestamp != record.timestamp }) ?? true
        {
            return result.unchecked += 1
        }
        guard let entry = entries[id] else {
            guard isRemoved(record, partition, id) else { return result.add(.extra) { (name, []) } }
            entries[id] = Entry(
                effect: .row, partition: partition, offset: -1, timestamp: -1, isInTable: true)
            return result.unchecked += 1
        }
        entries[id]?.isInTable = true
        if entry.isInTable { return result.add(.duplicate) { (name, []) } }
        switch entry.effect {
        case .row where entry.digest == content.digest: result.equal += 1
        case .bad: break
        case _ where changing.contains(id) && record.offset.rawValue > entry.offset:
            result.unchecked += 1
        case .delete: result.add(.extra) { (name, []) }
        case .row:
            var result = result
            try result.add(.changed) {
                guard try reread(entry) == .row else { return (name, []) }
                return (name, content.differences(from: expected(at: entry.offset)))
            }
            self.result = result
        }
    }

    /// Returns whether the log may have had a row's record, and no later record has replaced it.
    private func isRemoved(_ record: Record, _ partition: Int32, _ id: RowID) -> Bool {
        let offset = record.offset.rawValue
        guard offsets.positions.indices.contains(Int(partition)), offset >= 0,
            offset < offsets.positions[Int(partition)].offset,
            record.timestamp >= offsets.state.replacedMs ?? .min
        else { return false }
        return offset < extent.partitions[Int(partition)].lowerBound
            || isCompacted && (!isKeyed || changing.contains(id))
    }

    private static func name(_ partition: Int32, _ offset: Int64) -> String {
        offset < 0 ? "a row without an offset" : "partition \(partition), offset \(offset)"
    }
}
