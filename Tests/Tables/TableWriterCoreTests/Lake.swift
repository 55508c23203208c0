import Iceberg
import IcebergOperations
import KafkaConfig
import KafkaRecords
import KafkaWire
import MartletParquet
import RowConversion
import TableTestSupport
import TableWriterCore
import Testing

/// A topic, a registry and a catalog in memory, with the rows that the topic's table must have.
final class Lake: TopicLog, SchemaLookup, TableMemory {
    /// An offset of the log. Without a record, it is a transaction marker.
    struct Entry {
        var record: Record?
        var epoch: Int32
        /// The integer fields of the value; `nil` for a tombstone.
        var fields: [String: Int]?
        var isBad = false
        var isCompacted = false
    }

    static let name = TableIdentifier(namespace: ["kafka"], name: "t")
    static let errorName = TableIdentifier(namespace: ["kafka_errors"], name: "t")

    let catalog = MemoryCatalog()
    let mode: String
    var log: [[Entry]]
    var starts: [Int: Int64] = [:]
    var topicID = KafkaUUID(high: 1, low: 1)
    var epoch = Int32(0)
    var beforeQuery: () throws -> Void = {}
    var registry = SchemaLookupResult.invalid("There is no such schema.")
    var limit = 1 << 30
    /// Set for a compacted topic.
    var deleteRetentionMs: Int64?
    private(set) var used: [MemoryUse: Int] = [:]
    private var seed: UInt64 = 0

    init(_ mode: String = "append", partitions: Int = 1) {
        self.mode = mode
        log = Array(repeating: [], count: partitions)
    }

    func extent() throws -> TopicExtent {
        try beforeQuery()
        return TopicExtent(
            topicID: topicID,
            partitions: log.indices.map { (starts[$0] ?? 0)..<Int64(log[$0].count) })
    }

    func endOffset(ofEpoch epoch: Int32, partition: Int32) -> Int64? {
        Int64(log[Int(partition)].prefix { $0.epoch <= epoch }.count)
    }

    func read(_ partition: Int32, from offset: Int64) throws -> (records: [Record], end: Int64) {
        try beforeQuery()
        let entries = log[Int(partition)].dropFirst(Int(offset)).prefix(3)
        return (entries.compactMap(\.record), offset + Int64(entries.count))
    }

    func tombstoneRetentionMs() -> Int64? { deleteRetentionMs }

    func schema(_ id: SchemaID, isKey: Bool) -> SchemaLookupResult { registry }

    func add(_ bytes: Int, to use: MemoryUse) -> Int {
        used[use, default: 0] += bytes
        return used[use, default: 0]
    }

    /// Appends a record with these fields, or a tombstone.
    ///
    /// - Parameter widening: a further member, whose name starts with `w` and which rows omit.
    func produce(
        _ fields: [String: Int]?, key: String = "k", to partition: Int = 0, widening: String? = nil
    ) {
        var text = fields.map {
            "{" + $0.sorted { $0.key < $1.key }.map { "\"\($0)\":\($1)" }.joined(separator: ",")
                + (widening.map { "," + $0 } ?? "") + "}"
        }
        if mode == "cdc", text != nil || log[partition].count.isMultiple(of: 2) {
            text = #"{"after":\#(text ?? "null"),"op":"\#(text == nil ? "d" : "u")"}"#
        }
        append(text, key: key, to: partition, Entry(epoch: epoch, fields: fields))
    }

    /// Appends a record for each number, with a key of its own.
    func produce(_ numbers: Range<Int>) { for n in numbers { produce(["n": n], key: "k\(n)") } }

    func produce(bad text: String, key: String = "k", to partition: Int = 0) {
        append(text, key: key, to: partition, Entry(epoch: epoch, isBad: true))
    }

    /// Appends a record that `expected` does not know, a millisecond after the last.
    func send(_ value: String?, key: String?, headers: [String] = [], to partition: Int = 0) {
        catalog.now += 1
        let record = Record(
            offset: Offset(Int64(log[partition].count)), timestamp: catalog.now,
            key: key.map { Array($0.utf8) }, value: value.map { Array($0.utf8) },
            headers: headers.map { RecordHeader(key: $0, value: Array("why".utf8)) })
        log[partition].append(Entry(record: record, epoch: epoch))
    }

    func mark(_ partition: Int = 0) { log[partition].append(Entry(epoch: epoch)) }

    private func append(_ value: String?, key: String, to partition: Int, _ entry: Entry) {
        var entry = entry
        entry.record = Record(
            offset: Offset(Int64(log[partition].count)), timestamp: catalog.now,
            key: Array(key.utf8), value: value.map { Array($0.utf8) })
        log[partition].append(entry)
    }

    /// Returns the rows, or the bad records, of the log up to `ends`, as `rows` describes them.
    func expected(upTo ends: [Int64]? = nil, bad: Bool = false) -> [String] {
        var rows: [[UInt8]: String] = [:]
        for (partition, end) in (ends ?? log.map { Int64($0.count) }).enumerated() {
            for (offset, entry) in log[partition].prefix(Int(end)).enumerated() {
                guard let key = entry.record?.key, entry.isBad == bad else { continue }
                let id = "\(partition)@\(offset)"
                rows[mode == "append" || bad ? Array(id.utf8) : key] =
                    bad ? id : entry.fields.map { id + Self.describe($0) }
            }
        }
        return rows.values.sorted()
    }

    func table(_ name: TableIdentifier = Lake.name) throws -> OpenTable {
        OpenTable(
            try #require(catalog.tables[name]), named: name, in: catalog, environment: environment()
        )
    }

    /// Reads the current rows from the Parquet files, as `describe` shows them.
    func rows(_ name: TableIdentifier = Lake.name) throws -> [String] {
        guard catalog.tables[name] != nil else { return [] }
        let table = try table(name)
        return try table.rows().map { Self.describe($0, table.metadata.schema) }.sorted()
    }

    /// Describes a row by its partition, its offset and its integer fields.
    static func describe(_ row: [ParquetValue], _ schema: IcebergSchema) -> String {
        var fields: [String: Int] = [:]
        for case (let field, .integer(let value)) in zip(schema.fields, row) {
            fields[field.name] = Int(value)
        }
        return "\(fields[KafkaColumns.partition] ?? -1)@\(fields[KafkaColumns.offset] ?? -1)"
            + describe(fields.filter { !$0.key.hasPrefix("_kafka") && !$0.key.hasPrefix("w") })
    }

    /// Checks that both tables equal the whole log.
    func expectComplete(at location: SourceLocation = #_sourceLocation) throws {
        #expect(try rows() == expected(), sourceLocation: location)
        #expect(try rows(Self.errorName) == expected(bad: true), sourceLocation: location)
    }

    /// Commits as another engine.
    func update(_ updates: TableUpdate...) throws {
        _ = try catalog.commit(TableCommit(requirements: [], updates: updates), to: Self.name)
    }

    /// Sets the table property that an error names as its remedy.
    func applyRemedy(of shell: Shell) throws {
        let match = try #require(shell.error.firstMatch(of: /property (\S+)=([0-9:]+)/))
        try update(.setProperties([String(match.1): String(match.2)]))
    }

    func environment(cluster: String = "cluster") -> WriterEnvironment {
        seed += 1
        return catalog.environment(clusterID: cluster, seed: seed)
    }

    func settings(_ configs: [String: String] = [:]) throws -> TableSettings {
        let all = ["mode": mode, "name": "kafka.t", "commit.interval.ms": "1000"]
            .merging(configs) { $1 }.map { ("martlet.table.\($0)", $1) }
        return try #require(
            try TableSettings(topic: "t", configs: Dictionary(uniqueKeysWithValues: all)))
    }

    private static func describe(_ fields: [String: Int]) -> String {
        fields.map { " \($0)=\($1)" }.sorted().joined()
    }
}

/// Drives a writer as the node does.
final class Shell {
    let writer: TopicTableWriter
    private let lake: Lake
    private var cursors: [Int64] = []

    init(
        _ lake: Lake, _ configs: [String: String] = [:], topic: String = "t",
        environment: WriterEnvironment? = nil
    ) throws {
        self.lake = lake
        writer = TopicTableWriter(
            topic: topic, settings: try lake.settings(configs), log: lake, catalog: lake.catalog,
            schemas: lake, memory: lake, environment: environment ?? lake.environment())
    }

    var status: WriterStatus { writer.status }
    var error: String { status.error ?? "" }

    /// Sets a request with a new ID, as `martlet tables` does.
    func request(_ action: TableRequest.Action) throws {
        lake.catalog.now += 1
        let request = TableRequest(id: lake.catalog.now, action)
        writer.reconfigure(try lake.settings(["request": request.description]))
    }

    /// Runs a step, and passes up to `count` offsets of each partition.
    func poll(_ count: Int = .max) {
        writer.step()
        if let positions = writer.takeSeek() { cursors = positions.map(\.offset) }
        guard writer.wantsRecords else { return }
        for (partition, cursor) in zip(lake.log.indices, cursors) {
            guard cursor >= lake.starts[partition] ?? 0, cursor <= lake.log[partition].count else {
                return writer.checkLog()
            }
            for entry in lake.log[partition].dropFirst(Int(cursor)).prefix(count) {
                if entry.isCompacted, !writer.passCompacted(Int32(partition)) { return }
                cursors[partition] += 1
                guard let record = entry.record else {
                    let next = LogPosition(offset: cursors[partition], leaderEpoch: entry.epoch)
                    writer.advance(Int32(partition), to: next)
                    continue
                }
                guard writer.append(record, partition: Int32(partition), leaderEpoch: entry.epoch)
                else { return }
            }
        }
    }

    /// Polls repeatedly, with enough time between polls for any periodic work.
    func run(_ rounds: Int = 4, stepMs: Int64 = 10_000) {
        for _ in 0..<rounds {
            poll()
            lake.catalog.now += stepMs
        }
    }

    /// Checks that the table is stopped with an error that has all of `words`.
    func expectStopped(_ words: String..., at location: SourceLocation = #_sourceLocation) {
        run()
        #expect(
            status.state == .stopped && words.allSatisfy(error.contains), "\(status)",
            sourceLocation: location)
    }

    /// Checks that the writer catches up, and that its tables then equal the log.
    func expectComplete(at location: SourceLocation = #_sourceLocation) throws {
        run(6)
        #expect(status.state == .running && status.lag == 0, "\(status)", sourceLocation: location)
        try lake.expectComplete(at: location)
    }
}

extension TableCommit {
    /// Whether the commit adds a snapshot with offsets.
    var setsOffsets: Bool {
        updates.contains {
            if case .addSnapshot(let snapshot) = $0 { snapshot.offsets != nil } else { false }
        }
    }
}

extension IcebergSnapshot {
    /// The offsets in the summary.
    var offsets: [Int64]? {
        summary["martlet.offsets.t"].flatMap { TableOffsets($0) }?.positions.map(\.offset)
    }
}
