import ConnectCore
import ConnectWorkerCore
import KafkaText
import KafkaWire
import MartletConnect
import PostgresWire

/// A polled table or the configured query, and its read position.
struct TablePoll {
    /// The polled table; nil if a custom query is polled.
    let table: TableName?
    let topic: String
    private let partition: ConnectMap
    private let settings: PollingSettings
    private let zone: TimeZoneOffsets
    /// The offset that covers all rows emitted so far.
    private(set) var offset: PollOffset
    var columns: TrackedColumns?
    var format: ResultFormat? { didSet { places = nil } }
    /// The time of the next poll.
    var due = ContinuousClock.now
    /// The delays after consecutive failed polls.
    private var delays = Backoff.connect(longest: ErrorSettings().maxDelay)
    private var places: (number: Int?, times: [Int])?
    /// The last row read, held back until the next row shows whether others share its timestamp. A
    /// timestamp is stored in the offset only once all its rows are emitted.
    private var held: (value: SchemaAndValue, time: Int64?)?

    private var mode: PollingSettings.Mode { settings.mode }

    init(
        _ table: TableName?, _ settings: PollingSettings, _ zone: TimeZoneOffsets,
        after offset: PollOffset
    ) {
        self.table = table
        self.offset = offset
        self.settings = settings
        self.zone = zone
        topic = settings.prefix + (table?.name ?? "")
        partition =
            table.map { table in
                settings.mode == .bulk
                    ? ["table": .string(table.name)] : PollOffset.partition(of: table)
            } ?? PollOffset.queryPartition
    }

    /// A description for log and error messages.
    var name: String { table.map { "the table \($0)" } ?? "the query" }

    /// Schedules the next poll after a complete one.
    mutating func finish() {
        delays.reset()
        due = .now + .milliseconds(settings.pollMs)
    }

    /// Schedules a retry after a failed poll, which starts after `offset` again.
    mutating func retry() {
        held = nil
        due = .now + .milliseconds(delays.next())
    }

    // MARK: Statement

    /// Returns the SELECT for the new rows.
    ///
    /// - Parameter end: changes from this time on are left for a later poll; in µs since 1970.
    func statement(before end: Int64) -> String {
        var text = table.map { "SELECT * FROM \(settings.quoted($0))" } ?? ""
        if table == nil {
            text = settings.statement ?? ""
            while let last = text.last, last == ";" || last.isWhitespace { text.removeLast() }
        }
        let columns = columns ?? TrackedColumns(settings)
        let number = columns.number.map(settings.quoted) ?? ""
        let names = columns.times.map(settings.quoted)
        let time = names.count == 1 ? names[0] : "COALESCE(\(names.joined(separator: ", ")))"
        let last = offset.number ?? -1
        let start = zone.literal(offset.time ?? 0)
        let end = zone.literal(end)
        switch mode {
        case .bulk: break
        case .incrementing: text += " WHERE \(number) > \(last) ORDER BY \(number) ASC"
        case .timestamp:
            text += " WHERE \(time) > \(start) AND \(time) < \(end) ORDER BY \(time) ASC"
        case .timestampIncrementing:
            text +=
                " WHERE \(time) < \(end) AND ((\(time) = \(start) AND \(number) > \(last))"
                + " OR \(time) > \(start)) ORDER BY \(time), \(number) ASC"
        }
        return settings.suffix.isEmpty ? text : text + " " + settings.suffix
    }

    // MARK: Rows

    /// Converts rows to records. In `timestamp` mode, the last row is held back while more may
    /// follow.
    ///
    /// - Parameter isEnd: whether these are the last rows.
    mutating func records(_ rows: [RowText], isEnd: Bool) throws -> [SourceRecord] {
        guard let format else { return [] }
        let places = try self.places ?? findColumnIndexes(format.columns)
        self.places = places
        var records: [SourceRecord] = []
        records.reserveCapacity(rows.count + 1)
        for row in rows {
            let value: SchemaAndValue
            do throws(DataError) { value = try format.value(row) } catch {
                throw RunFailure("\(name): \(error)")
            }
            let time = places.times.compactMap { instant(row[$0], format.columns[$0]) }.first
            guard mode == .timestamp else {
                if let place = places.number {
                    offset.number = try number(row[place], format.columns[place].name)
                }
                if let time { offset.time = time }
                records.append(record(value))
                continue
            }
            if let held { records.append(record(held, isLastOfTime: held.time != time)) }
            held = (value, time)
        }
        if isEnd, let held {
            records.append(record(held, isLastOfTime: true))
            self.held = nil
        }
        return records
    }

    private mutating func record(
        _ held: (value: SchemaAndValue, time: Int64?), isLastOfTime: Bool
    ) -> SourceRecord {
        if isLastOfTime, let time = held.time { offset.time = time }
        return record(held.value)
    }

    private func record(_ value: SchemaAndValue) -> SourceRecord {
        SourceRecord(
            ConnectRecord(topic: topic, value: value), sourcePartition: partition,
            sourceOffset: mode == .bulk ? ConnectMap() : offset.map)
    }

    private func findColumnIndexes(
        _ columns: [ResultColumn]
    ) throws -> (number: Int?, times: [Int]) {
        let names = columns.map(\.name)
        func place(_ column: String) throws -> Int? {
            let name = try TrackedColumns.find(column, in: names, "the result of \(name)")
            return names.firstIndex { $0.hasSameBytes(as: name) }
        }
        let tracked = self.columns ?? TrackedColumns(settings)
        return (try tracked.number.flatMap(place), try tracked.times.compactMap(place))
    }

    /// Parses a timestamp to µs since 1970.
    private func instant(_ value: RowText.Value, _ column: ResultColumn) -> Int64? {
        guard case .text(let text) = value else { return nil }
        let time = ColumnType.instant(text)
        return column.type == Self.zonedType ? time : zone.instant(localMicroseconds: time)
    }
    /// The oid of `timestamptz`.
    private static let zonedType: UInt32 = 1184

    private func number(_ value: RowText.Value, _ column: String) throws -> Int64 {
        if case .text(let text) = value, let number = PolledType.whole(text) { return number }
        throw RunFailure(
            "\(name) has a row in which the incrementing column \(column) is "
                + "\(value.string ?? "null"), which is not an integer"
        )
    }
}
