import KafkaText
public import MartletConnect

/// Sends records to an HTTP server. Uses the class name and configuration keys of Confluent's
/// connector.
public actor HTTPSink: SinkConnector {
    public static let className = "io.confluent.connect.http.HttpSinkConnector"

    private struct RecordPosition: Hashable {
        let partition: TopicPartition
        let offset: Int64

        init(_ record: SinkRecord) {
            partition = TopicPartition(
                topic: record.originalTopic, partition: record.originalPartition)
            offset = record.offset
        }
    }

    private let settings: HTTPSinkSettings
    private let task: TaskContext
    private let calls: HTTPCalls
    private let headers: HeaderList
    private let url: RecordTemplate
    private let batchKey: RecordTemplate
    private let retriedCodes: StatusCodes
    private let token: AccessToken?
    private let reports: ResponseReports?
    private var texts: RecordTexts
    private var body: RequestBody
    /// The records of the current batch that are already sent, skipped or rejected, so that a retry
    /// does not send them again. The value is the reason if the record was rejected.
    private var settled: [RecordPosition: String?] = [:]
    /// The number of retries of the current HTTP request so far, and the time of the next retry.
    private var attempts = 0
    private var nextAttempt: ContinuousClock.Instant?
    /// Whether the server rejected a request with several records. The remaining records of the
    /// current write are then sent one per request, to find the bad ones.
    private var isUnbatched = false

    public init(_ settings: HTTPSinkSettings, _ task: TaskContext) async throws {
        self.settings = settings
        self.task = task
        headers = try HeaderList(settings.headers, separator: settings.headerSeparator)
        url = RecordTemplate(settings.url)
        batchKey = RecordTemplate(settings.batchKey)
        retriedCodes = try StatusCodes(settings.retriedCodes)
        texts = try RecordTexts()
        body = try RequestBody(settings)
        let tokenHeaders = try HeaderList(
            settings.tokenHeaders, separator: settings.tokenHeaderSeparator)
        let calls = try HTTPCalls(settings.options)
        self.calls = calls
        token =
            settings.login.uppercased() == "OAUTH2"
            ? AccessToken(settings, tokenHeaders, calls) : nil
        do { reports = try await ResponseReports(settings.reports, task) } catch {
            await calls.close()
            throw error
        }
    }

    public func stop() async {
        await calls.close()
        await report { try await $0.close() }
    }

    /// Waits until the success and error reports are in the reporter topics, which must happen
    /// before the offsets of their records are committed.
    public func flush() async throws {
        await report { try await $0.flush() }
        try reports?.checkErrorReports()
    }

    private func report(_ body: (ResponseReports) async throws -> Void) async {
        guard let reports else { return }
        do { try await body(reports) } catch {
            task.log.error(
                "task \(task.id) could not write some reports to the reporter topics: \(error)")
        }
    }

    public func write(_ records: [SinkRecord]) async throws {
        if let nextAttempt { try await Task.sleep(until: nextAttempt, clock: .continuous) }
        nextAttempt = nil
        try reports?.checkErrorReports()
        try await sendUnsettled(records)
        isUnbatched = false
        var reasons: [Int: String] = [:]
        for (index, record) in records.enumerated() {
            if let reason = settled[RecordPosition(record)] ?? nil { reasons[index] = reason }
        }
        settled = [:]
        if !reasons.isEmpty { throw RejectedRecords(reasons) }
    }

    private func sendUnsettled(_ records: [SinkRecord]) async throws {
        var plan = RequestPlan(settings, isUnbatched: isUnbatched)
        for record in records where settled[RecordPosition(record)] == nil {
            do throws(DataError) { try add(record, to: &plan) } catch {
                reject(record, error.description)
            }
        }
        for request in plan.requests {
            guard try await send(request) else {
                isUnbatched = true
                return try await sendUnsettled(records)
            }
        }
    }

    private func add(_ record: SinkRecord, to plan: inout RequestPlan) throws(DataError) {
        let url = try url.text(record.record, &texts) { PercentEncoding.encode($0, keeping: "/") }
        guard record.value.value.isNull else {
            return plan.add(
                record, try body.content(record.record), url: url,
                key: try batchKey.text(record.record, &texts))
        }
        switch settings.onNull.lowercased() {
        case "delete":
            let key = try PercentEncoding.encode(texts.text(record.key), keeping: "/")
            guard !key.isEmpty else {
                throw DataError("cannot send a DELETE request for a tombstone without a key")
            }
            plan.delete(record, url: self.url.hasKey ? url : "\(url)/\(key)")
        case "fail":
            throw DataError(
                "the record has a null value; set behavior.on.null.values to skip or delete such "
                    + "records"
            )
        case "log":
            task.log.warning(
                """
                task \(task.id) skipped the record from \(Self.name(record)) because its value is \
                null
                """
            )
            settled[RecordPosition(record)] = .some(nil)
        default: settled[RecordPosition(record)] = .some(nil)
        }
    }

    // MARK: Requests

    /// Sends one HTTP request. Returns false if the server rejected the content of a request with
    /// several records, which the caller must then resend one by one.
    private func send(_ request: PlannedRequest) async throws -> Bool {
        let payload = request.contents.isEmpty ? [] : body.joined(request.contents)
        var response: HTTPCalls.Reply?
        let reason: String
        do {
            let found = try await calls.send(
                request.method, request.url, headers: try await allHeaders(), body: payload)
            if (200..<300).contains(found.status) {
                attempts = 0
                await report { try await $0.succeeded(request, found) }
                for record in request.records { settled[RecordPosition(record)] = .some(nil) }
                return true
            }
            response = found
            reason = "\(request.method) \(request.url): \(found.status) \(found.text)"
            // After a 401, discard the cached OAuth token: it may have been revoked.
            if found.status == 401 { await token?.forget() }
        } catch let error as RetriableError { reason = error.description }
        let isRetried = response.map { retriedCodes.contains($0.status) } ?? true
        if isRetried, attempts < settings.retries {
            attempts += 1
            nextAttempt = .now + .milliseconds(settings.backoff)
            throw RetriableError("\(reason) (attempt \(attempts) of \(settings.retries + 1))")
        }
        attempts = 0
        let isRecordError = response.map { isCausedByRecord($0.status, request) } ?? false
        if isRecordError, request.records.count > 1 { return false }
        await reports?.failed(request, payload, response, reason)
        guard isRecordError else {
            throw RunFailure(
                "\(reason). The record did not cause this, so it is not skipped: restart the task "
                    + "once the server accepts requests, or raise max.retries")
        }
        for record in request.records { reject(record, reason) }
        return true
    }

    /// Returns whether an HTTP error status is caused by the request's records, as opposed to a
    /// problem that would fail every request.
    private func isCausedByRecord(_ status: Int, _ request: PlannedRequest) -> Bool {
        switch status {
        case 400, 409, 413, 422: true
        // These statuses concern the URL, so the record is at fault only if the URL depends on it.
        case 404, 410, 414: url.identifiesRecord || request.method == "DELETE"
        default: false
        }
    }

    private func allHeaders() async throws -> [(String, String)] {
        var all = headers.headers
        if !headers.contains("content-type") { all.append(("Content-Type", body.type)) }
        if let token {
            all.append(("Authorization", "Bearer \(try await token.value())"))
        } else if settings.login.uppercased() == "BASIC" {
            all.append(("Authorization", .basic(settings.user, settings.password.text)))
        }
        return all
    }

    /// Skips a record, or passes it to the worker's `errors.tolerance`.
    private func reject(_ record: SinkRecord, _ reason: String) {
        let behavior = settings.onError.lowercased()
        settled[RecordPosition(record)] = behavior == "fail" ? .some(reason) : .some(nil)
        if behavior != "fail" { task.countSkipped(Self.name(record)) }
        if behavior == "log" {
            task.log.error(
                "task \(task.id) skipped the record from \(Self.name(record)): \(reason)")
        }
    }

    private static func name(_ record: SinkRecord) -> String {
        "\(record.originalTopic)-\(record.originalPartition) at offset \(record.offset)"
    }
}
