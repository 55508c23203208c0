import ConnectCore
import ConnectWorkerCore
import Logging
import MartletConnect
import PostgresWire

/// The config of a JDBC sink connector.
protocol TableSinkSettings: ConnectorSettings {
    /// Validates settings that are individually valid.
    static func check(_ settings: Self) -> [(key: String, error: String)]
    /// The keys to which a failed connection is attributed.
    static var connectionKeys: PostgresAddress.Keys { get }

    /// - Throws: `JDBCError` for an invalid URL or driver option.
    func address() throws(JDBCError) -> PostgresAddress
    /// - Throws: `JDBCError` for an invalid table name.
    func writeOptions() throws(JDBCError) -> WriteOptions
}

/// One of the original sink connectors: its class name, config and mapping of records to rows.
protocol SinkVariant: ClassName {
    associatedtype Settings: TableSinkSettings
    /// - Throws: `JDBCError` for an invalid setting.
    static func mapping(_ settings: Settings) throws(JDBCError) -> any RowMapping
}

/// The JDBC connectors that `PostgresConnectors.all` does not list.
public enum JDBCConnectors {
    /// Debezium's JDBC sink, which applies change events to PostgreSQL tables.
    public static let debeziumSink = ConnectorPlugin(sink: JDBCSink<DebeziumJDBCSink>.self)
}

/// Writes records as rows, in order, and each write as one transaction.
actor JDBCSink<Variant: SinkVariant>: SinkConnector {
    typealias Settings = Variant.Settings
    static var className: String { Variant.text }

    private let address: PostgresAddress
    private let options: WriteOptions
    private let log: Logger
    private let access: AccessHistory
    private var converter: RowConverter
    private var writer: RowWriter?
    private var hasWritten = false
    /// The time of the first of the consecutive errors that `retryingBriefly` has retried.
    private var firstFailure: ContinuousClock.Instant?

    /// The time for which Confluent's connector retries any SQL error by default.
    private static var briefRetryTime: Duration { .seconds(30) }

    init(_ settings: Settings, _ task: TaskContext) async throws {
        try requireValidConfig(Self.check(settings))
        address = try settings.address()
        options = try settings.writeOptions()
        converter = RowConverter(try Variant.mapping(settings))
        log = task.log
        access = task.access
        address.warnOfIgnoredOptions(log)
        if !options.requiredTables.isEmpty { _ = try await write(rows: []) }
    }

    static func check(_ settings: Settings) -> [(key: String, error: String)] {
        var errors = Settings.check(settings)
        do { _ = try settings.address() } catch { errors.append(error.validationError) }
        do throws(JDBCError) {
            _ = try Variant.mapping(settings)
            _ = try settings.writeOptions()
        } catch { errors.append(error.validationError) }
        return errors
    }

    static func checkConnection(_ settings: Settings) async -> [(key: String, error: String)] {
        do {
            return try await settings.address().connectionErrors(Settings.connectionKeys)
        } catch { return [error.validationError] }
    }

    func write(_ records: [SinkRecord]) async throws {
        var rejected: [Int: String] = [:]
        var rows: [Row] = []
        rows.reserveCapacity(records.count)
        for (index, record) in records.enumerated() {
            do throws(DataError) {
                if let row = try converter.row(record, index: index) { rows.append(row) }
            } catch {
                rejected[index] = error.description
            }
            // The task is about to fail without committing offsets, so a restart would write the
            // other rows again.
            if !rejected.isEmpty, !options.toleratesErrors { throw RejectedRecords(rejected) }
        }
        if options.keepsLastOfKey { rows = Row.lastOfEachKey(rows) }
        if !rows.isEmpty { rejected.merge(try await write(rows: rows)) { $1 } }
        if !rejected.isEmpty { throw RejectedRecords(rejected) }
    }

    func stop() { writer = nil }

    private func write(rows: [Row]) async throws -> [Int: String] {
        do {
            if writer == nil { writer = try await RowWriter(address, options, log) }
            let rejected = try await writer?.write(rows) ?? [:]
            guard !rows.isEmpty else { return rejected }
            access.confirm()
            hasWritten = true
            firstFailure = nil
            return rejected
        } catch {
            writer = nil
            if error is RunFailure { throw retryingBriefly(error) }
            guard let error = error as? PostgresError else { throw error }
            // During a failover, the former primary is read-only until clients are redirected.
            let isDemoted = error.code == "25006" && !address.isReadOnly
            if isDemoted { throw RetriableError(error.description) }
            guard error.isRetriable || error.isDenial else { throw retryingBriefly(error) }
            throw access.resolve(error.taskError)
        }
    }

    /// Returns a `RetriableError` in place of a fatal error for `briefRetryTime`, if earlier writes
    /// have succeeded: a table or a partition may be missing only while it is being replaced.
    private func retryingBriefly(_ error: any Error) -> any Error {
        let start = firstFailure ?? .now
        firstFailure = start
        return hasWritten && .now - start < Self.briefRetryTime ? RetriableError("\(error)") : error
    }
}

extension Row {
    /// Omits each row whose key a later row of the same table has. Removals are always kept.
    static func lastOfEachKey(_ rows: [Row]) -> [Row] {
        struct Key: Hashable {
            let table: TableName
            let values: ArraySlice<[UInt8]?>
        }
        var seen: Set<Key> = []
        return rows.reversed().filter { row in
            guard !row.shape.keys.isEmpty else { return true }
            let key = Key(table: row.shape.table, values: row.values.prefix(row.shape.keys.count))
            return seen.insert(key).inserted || row.shape.isRemoval
        }.reversed()
    }
}
