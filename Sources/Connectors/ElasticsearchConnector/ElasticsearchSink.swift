import KafkaText
public import MartletConnect

/// Writes records to Elasticsearch or OpenSearch indices and data streams. Uses the class name and
/// configuration keys of Confluent's connector.
public actor ElasticsearchSink: SinkConnector {
    public static let className =
        "io.confluent.connect.elasticsearch.ElasticsearchSinkConnector"

    private let settings: ElasticsearchSettings
    private let task: TaskContext
    private let names: ResourceNames
    private var items: BulkItems
    private let client: SearchClient
    /// The indices and data streams known to exist.
    private var existing = UTF8Set()
    /// Indices that have a mapping.
    private var mapped = UTF8Set()
    /// The records of the current batch that are already written, skipped or rejected, so that a
    /// retry does not send them again. The value is the reason if the record was rejected.
    private var settled: [RecordPosition: String?] = [:]

    public init(_ settings: ElasticsearchSettings, _ task: TaskContext) throws {
        self.settings = settings
        self.task = task
        names = try ResourceNames(settings)
        items = try BulkItems(settings)
        client = try SearchClient(settings)
    }

    public func stop() async { await client.close() }

    public func write(_ records: [SinkRecord]) async throws {
        do { try await sendUnsettled(records) } catch { throw task.access.resolve(error) }
        var reasons: [Int: String] = [:]
        for (index, record) in records.enumerated() {
            if let reason = settled[RecordPosition(record)] ?? nil { reasons[index] = reason }
        }
        settled = [:]
        if !reasons.isEmpty { throw RejectedRecords(reasons) }
    }

    private func sendUnsettled(_ records: [SinkRecord]) async throws {
        var actions: [BulkItem] = []
        for record in records where settled[RecordPosition(record)] == nil {
            if let action = try await action(record) { actions.append(action) }
        }
        let size = settings.bulkSize < 0 ? nil : Int(settings.bulkSize)
        for range in BulkRequests.ranges(actions, count: settings.batchSize, size: size) {
            try await send(actions[range])
            task.access.confirm()
        }
    }

    /// Returns the record's bulk action, or nil if the record is skipped or rejected without a
    /// request. Creates the target index if necessary.
    private func action(_ record: SinkRecord) async throws -> BulkItem? {
        let resource = names[record.topic]
        let action: BulkItem?
        do throws(DataError) { action = try items.item(record, to: resource) } catch {
            reject(RecordPosition(record), error.description, isDropped: settings.dropsInvalid)
            return nil
        }
        guard let action else {
            // Confluent's connector also reports ignored tombstones to the dead letter queue.
            let isReported = settings.hasDeadLetters && settings.onNull.lowercased() == "ignore"
            let reason = "the record has a null value, and behavior.on.null.values is ignore"
            settled[RecordPosition(record)] = .some(isReported ? reason : nil)
            return nil
        }
        try await prepare(resource, for: record)
        return action
    }

    /// Drops a bad record if `isDropped` is set and there is no dead letter queue. Otherwise marks
    /// it as rejected, so that the worker applies `errors.tolerance`.
    private func reject(_ place: RecordPosition, _ reason: String, isDropped: Bool) {
        guard isDropped, !settings.hasDeadLetters else {
            settled[place] = .some(reason)
            return
        }
        settled[place] = .some(nil)
        task.countSkipped(place.description)
        if settings.onMalformed.lowercased() != "ignore" {
            task.log.warning("task \(task.id) skipped the record from \(place): \(reason)")
        }
    }

    // MARK: Requests

    private func send(_ actions: ArraySlice<BulkItem>) async throws {
        // Filter the response down to the status and error of each item.
        let path = "/_bulk?filter_path=errors,items.*.status,items.*.error"
        let response = try await client.send(
            "POST", path, actions.flatMap(\.lines), type: "application/x-ndjson")
        if response.status == 200 { return try settle(actions, response.body) }
        guard let reason = BulkResponse.documentError(ofRequest: response) else {
            throw RunFailure("POST _bulk: \(response.status) \(response.text)")
        }
        guard actions.count > 1 else {
            for action in actions { reject(action, reason) }
            return
        }
        let middle = actions.startIndex + actions.count / 2
        try await send(actions[..<middle])
        try await send(actions[middle...])
    }

    private func settle(_ actions: ArraySlice<BulkItem>, _ response: [UInt8]) throws {
        var waiting: (count: Int, reason: String)?
        var denial: AccessDenied?
        for (action, outcome) in zip(actions, try BulkResponse.outcomes(response, of: actions)) {
            switch outcome {
            case .done: settled[action.place] = .some(nil)
            case .refused(let reason): reject(action, reason)
            case .later(let reason):
                waiting = ((waiting?.count ?? 0) + 1, waiting?.reason ?? reason)
            case .denied(let reason): denial = denial ?? AccessDenied("POST _bulk: \(reason)")
            case .failed(let reason): throw RunFailure("POST _bulk: \(reason)")
            }
        }
        if let denial { throw denial }
        if let waiting {
            throw RetriableError(
                "\(waiting.count) of \(actions.count) documents must be retried; the first error: "
                    + "\(waiting.reason)"
            )
        }
    }

    private func reject(_ action: BulkItem, _ reason: String) {
        reject(action.place, reason, isDropped: settings.onMalformed.lowercased() != "fail")
    }

    // MARK: Indices

    /// Creates the index or data stream if it is missing, and the mapping if the index has none.
    private func prepare(_ resource: Resource, for record: SinkRecord) async throws {
        let path = "/" + PercentEncoding.encode(resource.name)
        if !existing.contains(resource.name) {
            try await create(resource, path)
            existing.insert(resource.name)
        }
        guard !resource.isDataStream, !resource.isExternal, !mapped.contains(resource.name),
            let schema = record.value.schema, !items.documents.ignoresSchema(record.topic),
            let mapping = IndexMapping.properties(of: schema, compactsMaps: settings.compactsMaps)
        else { return }
        let found = try await client.send("GET", "\(path)/_mapping")
        let hasMapping =
            (try? JSONValue(parsing: found.body))?.object?.members.contains {
                !($0.value["mappings"]?.object?.isEmpty ?? true)
            } ?? false
        if !hasMapping {
            let response = try await client.send("PUT", "\(path)/_mapping", mapping.bytes)
            guard response.status == 200 else {
                throw RunFailure(
                    "cannot create the mapping for \(resource.name): \(response.text); set "
                        + "schema.ignore=true to write without a mapping"
                )
            }
        }
        mapped.insert(resource.name)
    }

    private func create(_ resource: Resource, _ path: String) async throws {
        let found = try await client.send("HEAD", path)
        guard found.status == 404 else { return }
        guard !resource.isExternal else {
            throw RunFailure(
                "\(resource.name), which is named in topic.to.external.resource.mapping, does not "
                    + "exist"
            )
        }
        let response = try await client.send(
            "PUT", resource.isDataStream ? "/_data_stream" + path : path)
        // Another task may have created it concurrently.
        guard response.status == 200 || response.text.contains("already_exists") else {
            throw RunFailure(
                "cannot create \(resource.name) in Elasticsearch: \(response.status) "
                    + "\(response.text)"
            )
        }
    }
}
