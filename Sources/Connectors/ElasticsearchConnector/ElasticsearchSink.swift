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
        var actions: [BulkItem] = []
        for record in records where settled[RecordPosition(record)] == nil {
            if let action = try await action(record) { actions.append(action) }
        }
        let size = settings.bulkSize < 0 ? nil : Int(settings.bulkSize)
        for range in BulkRequests.ranges(actions, count: settings.batchSize, size: size) {
            try await send(actions[range])
        }
        var reasons: [Int: String] = [:]
        for (index, record) in records.enumerated() {
            if let reason = settled[RecordPosition(record)] ?? nil { reasons[index] = reason }
        }
        settled = [:]
        if !reasons.isEmpty { throw RejectedRecords(reasons) }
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
            settled[RecordPosition(record)] = .some(nil)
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
        switch response.status {
        case 200: try settle(actions, response.body)
        case 413 where actions.count > 1:
            let middle = actions.startIndex + actions.count / 2
            try await send(actions[..<middle])
            try await send(actions[middle...])
        case 413:
            for action in actions { reject(action, "413: the document is too large") }
        default: throw RunFailure("POST _bulk: \(response.status) \(response.text)")
        }
    }

    private func settle(_ actions: ArraySlice<BulkItem>, _ response: [UInt8]) throws {
        var waiting: (count: Int, reason: String)?
        for (action, outcome) in zip(actions, try BulkResponse.outcomes(response, of: actions)) {
            switch outcome {
            case .done: settled[action.place] = .some(nil)
            case .refused(let reason): reject(action, reason)
            case .later(let reason):
                waiting = ((waiting?.count ?? 0) + 1, waiting?.reason ?? reason)
            case .failed(let reason): throw RunFailure("POST _bulk: \(reason)")
            }
        }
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

// MARK: - Checks

extension ElasticsearchSink {
    public static func check(_ settings: ElasticsearchSettings) -> [(key: String, error: String)] {
        var errors: [(key: String, error: String)] = []
        func addError(_ key: String, _ error: String) {
            errors.append((key, "Invalid value for configuration \(key): \(error)"))
        }
        if !(settings.principal ?? "").isEmpty {
            addError(
                "kerberos.user.principal",
                "Kerberos is not supported; use connection.username or connection.api.key")
        }
        if (settings.username == nil) != (settings.password == nil) {
            addError(
                settings.username == nil ? "connection.username" : "connection.password",
                "connection.username and connection.password must be set together")
        }
        if settings.apiKey != nil, settings.username != nil {
            addError(
                "connection.api.key",
                "set either connection.api.key or connection.username, not both")
        }
        let hasType = settings.streamType.lowercased() != "none"
        if hasType == (settings.streamDataset ?? "").isEmpty {
            addError(
                hasType ? "data.stream.dataset" : "data.stream.type",
                "data.stream.type and data.stream.dataset must be set together")
        }
        if settings.writeMethod.lowercased() == "upsert",
            hasType || settings.resourceUsage.lowercased().hasSuffix("datastream")
        {
            addError("write.method", "data streams do not support upsert; use insert")
        }
        do throws(RunFailure) { _ = try ResourceNames(settings) } catch {
            errors.append(("topic.to.external.resource.mapping", error.description))
        }
        return errors
    }
}
