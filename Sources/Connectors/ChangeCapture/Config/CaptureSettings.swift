import ConnectCore
import KafkaConfig
import KafkaText

/// The settings that all change data capture sources share.
package final class CaptureSettings: Sendable {
    /// `incremental.snapshot.watermarking.strategy`
    package enum Watermarks: String, CaseIterable, Sendable {
        case insertInsert = "insert_insert"
        case insertDelete = "insert_delete"
    }

    /// `event.converting.failure.handling.mode`
    package enum ConversionFailures: String, CaseIterable, Sendable { case fail, warn, skip }

    package let dialect: CaptureDialect
    package let names: RecordNames
    package let filters: CaptureFilters
    package let masks: ColumnMaskRules
    package let modes: HandlingModes
    package let conversionFailures: ConversionFailures
    package let emitsTombstones: Bool
    /// `skip.messages.without.change`
    package let skipsUnchanged: Bool
    /// `extended.headers.enabled`
    package let hasContextHeaders: Bool
    /// `provide.transaction.metadata`
    package let hasTransactionMetadata: Bool
    /// The interval between heartbeats; nil if they are disabled.
    package let heartbeatInterval: Duration?
    package let heartbeatQuery: String?
    package let snapshotMode: SnapshotMode
    /// The number of rows to request at once in the initial snapshot, at least 1.
    package let snapshotFetchRows: Int
    package let snapshotLockTimeoutMs: Int64
    /// `errors.max.retries`; nil for no limit.
    let maxRetries: Int64?
    /// `retriable.restart.connector.wait.ms`
    let retryDelay: Duration?
    /// Whether incremental snapshots use log positions instead of rows as their watermarks.
    package let isReadOnly: Bool
    /// The table into which users insert signals; nil if none is configured.
    package let signalTable: TableName?
    /// Nil unless signals are also read from a topic.
    package let signalTopic: SignalTopic.Settings?
    /// The maximum number of rows in a chunk of an incremental snapshot.
    package let chunkRows: Int
    package let watermarks: Watermarks
    package let copies: CopySettings
    /// The keys that cannot be applied. A connector with errors must not start.
    package let errors: [(key: String, error: String)]
    private let skipped: [ChangeOperation]

    /// Reads the keys that `CaptureKeys` declares.
    package init(_ config: [String: String], _ dialect: CaptureDialect) {
        var values = PluginConfig(collectingErrors: config, CaptureKeys.all(dialect))
        self.dialect = dialect
        names = RecordNames(values, dialect.namespace)
        filters = CaptureFilters(&values, dialect.namespace)
        masks = ColumnMaskRules(&values)
        modes = HandlingModes(
            decimals: values[CaptureKeys.decimalHandlingMode],
            times: values[CaptureKeys.timePrecisionMode(dialect)],
            binary: values[CaptureKeys.binaryHandlingMode])
        conversionFailures = values[CaptureKeys.conversionFailures]
        emitsTombstones = values[CaptureKeys.tombstonesOnDelete]
        skipsUnchanged = values[CaptureKeys.skipMessagesWithoutChange]
        hasContextHeaders = values[CaptureKeys.extendedHeadersEnabled]
        hasTransactionMetadata = values[CaptureKeys.provideTransactionMetadata]
        let heartbeatMs = min(values[CaptureKeys.heartbeatIntervalMs], Int64(Int32.max))
        heartbeatInterval = heartbeatMs > 0 ? .milliseconds(heartbeatMs) : nil
        heartbeatQuery = values.nonEmpty(CaptureKeys.heartbeatActionQuery)
        snapshotMode = SnapshotMode(values, dialect)
        let fetchRows = Int(Int32(clamping: values[CaptureKeys.snapshotFetchSize]))
        snapshotFetchRows = fetchRows > 0 ? fetchRows : Int(Int32.max)
        snapshotLockTimeoutMs = values[CaptureKeys.snapshotLockTimeoutMs]
        let retries = values[CaptureKeys.errorsMaxRetries]
        maxRetries = retries < 0 ? nil : retries
        retryDelay = values[CaptureKeys.retryWaitMs].map {
            .milliseconds(Int32(clamping: $0))
        }
        let readOnly = PluginConfig(collectingErrors: config, [CaptureKeys.readOnly.untyped])
        isReadOnly = dialect.hasReadOnlySnapshots && readOnly[CaptureKeys.readOnly]
        let channels = Self.signalChannels(&values, dialect, isReadOnly: isReadOnly)
        signalTable =
            channels.contains("source") ? Self.signalTable(&values, dialect.namespace) : nil
        signalTopic = channels.contains("kafka") ? SignalTopic.Settings(&values) : nil
        chunkRows = Int(values[CaptureKeys.incrementalSnapshotChunkSize])
        watermarks = values[CaptureKeys.watermarks]
        skipped = Self.skippedOperations(&values)
        copies = CopySettings(&values, snapshotMode)
        errors = values.errors
    }

    /// Returns whether `skipped.operations` contains an operation.
    package func skips(_ operation: ChangeOperation) -> Bool { skipped.contains(operation) }

    private static func skippedOperations(_ values: inout PluginConfig) -> [ChangeOperation] {
        values[CaptureKeys.skippedOperations].compactMap { text in
            let operation = ChangeOperation(rawValue: text.lowercased())
            if operation == nil, text.lowercased() != "none" {
                values.reject(
                    CaptureKeys.skippedOperations, "expected c, u, d, t or none, got '\(text)'")
            }
            return operation
        }
    }

    private static func signalChannels(
        _ values: inout PluginConfig, _ dialect: CaptureDialect, isReadOnly: Bool
    ) -> [String] {
        let key = CaptureKeys.signalEnabledChannels
        let channels = values[key].map { $0.lowercased() }
        let supported = dialect.readsSignalTopic ? ["source", "kafka"] : ["source"]
        if let other = channels.first(where: { !supported.contains($0) }) {
            values.reject(key, "expected \(supported.joined(separator: " or ")), got '\(other)'")
        } else if channels.contains("kafka"), !isReadOnly,
            !channels.contains("source") || values.nonEmpty(CaptureKeys.signalDataCollection) == nil
        {
            values.reject(
                key,
                "kafka also requires source and signal.data.collection, because incremental "
                    + "snapshots write their watermarks to the signal table"
                    + (dialect.hasReadOnlySnapshots ? "; or set read.only=true" : ""))
        }
        return channels
    }

    private static func signalTable(
        _ values: inout PluginConfig, _ namespace: CaptureDialect.Namespace
    ) -> TableName? {
        guard let text = values.nonEmpty(CaptureKeys.signalDataCollection) else { return nil }
        let table = TableName(text)
        if table.schema.isEmpty {
            values.reject(
                CaptureKeys.signalDataCollection,
                "expected \(namespace.rawValue).table, got '\(text)'")
        }
        return table
    }
}

/// The meaning of `snapshot.mode`.
package struct SnapshotMode: Sendable {
    /// When the existing rows are read.
    package enum Schedule: Sendable { case never, once, everyStart }

    /// The key's value, in lowercase.
    package let name: String
    package let rows: Schedule
    /// Whether changes are streamed after the snapshot.
    package let streams: Bool
    /// Whether a new snapshot is taken if the log no longer reaches back to the stored offset.
    package let repairsGaps: Bool
    /// Whether missing table definitions are read again.
    package let recoversSchemas: Bool

    init(_ values: PluginConfig, _ dialect: CaptureDialect) {
        name = values[CaptureKeys.snapshotMode(dialect)].lowercased()
        switch name {
        case "initial", "initial_only", "when_needed": rows = .once
        case "always": rows = .everyStart
        case "configuration_based":
            rows = values[CaptureKeys.snapshotsData] ? .everyStart : .never
        default: rows = .never
        }
        let isConfigured = name == "configuration_based"
        streams =
            isConfigured ? values[CaptureKeys.startsStream] : name != "initial_only"
        repairsGaps =
            name == "when_needed" || rows == .everyStart
            || (isConfigured && values[CaptureKeys.snapshotsOnDataError])
        recoversSchemas =
            name.hasSuffix("recovery")
            || (isConfigured && values[CaptureKeys.snapshotsOnSchemaError])
    }
}
