import MartletClient
import MartletConnect
import Synchronization

/// Reports each record's outcome (`reporter.*`): server responses go to one topic and errors to
/// another.
final class ResponseReports: Sendable {
    /// A report topic and its value format.
    private struct Topic {
        let name: String
        let isJSON: Bool
        let replicationFactor: Int16
        let partitions: Int32

        /// Reads the `reporter.KIND.topic.*` keys. Returns nil if the topic name is empty, which
        /// disables these reports.
        init?(_ keys: ReportTopicKeys, _ properties: [String: String], connector: String) {
            let config = PluginConfig(collectingErrors: properties, keys.all)
            guard !config[keys.name].isEmpty else { return nil }
            name = config[keys.name].replacing("${connector}", with: connector)
            isJSON = config[keys.format].lowercased() != "string"
            replicationFactor = Int16(config[keys.replicationFactor])
            partitions = Int32(config[keys.partitions])
        }
    }

    /// The maximum number of request body bytes copied into a header.
    private static let headerLimit = 100_000

    private let results: Topic?
    private let errors: Topic?
    private let producer: Producer
    /// The first failed write to the error topic, which may hold a record's only copy.
    private let errorTopicFailure = Mutex<ClientError?>(nil)

    /// Creates the reporter topics and their producer. Returns nil if no bootstrap servers or no
    /// topics are configured.
    ///
    /// - Throws: `RunFailure` when a topic cannot be created.
    init?(_ config: [String: String], _ task: TaskContext) async throws {
        let servers = HTTPSinkSettings.reporterBootstrapServersKey.verbatim(in: config)
        guard !servers.isEmpty else { return nil }
        results = Topic(.results, config, connector: task.id.connector)
        errors = Topic(.errors, config, connector: task.id.connector)
        guard results != nil || errors != nil else { return nil }
        func properties(_ kind: String) -> [String: String] {
            var properties = ["bootstrap.servers": servers]
            let prefix = "reporter.\(kind)."
            for (name, value) in config where name.hasPrefix(prefix) {
                properties[String(name.dropFirst(prefix.count))] = value
            }
            return properties
        }
        let admin = try Admin(AdminSettings(properties: properties("admin")), logger: task.log)
        do {
            for topic in [results, errors].compactMap({ $0 }) {
                try await Self.create(topic, admin)
            }
            var writing = try ProducerSettings(properties: properties("producer"))
            // A stopping task must learn whether its error reports are written before it commits.
            writing.network = writing.network.ignoringCancellation
            producer = try Producer(writing, logger: task.log)
        } catch {
            await admin.close()
            throw error
        }
        await admin.close()
    }

    private static func create(_ topic: Topic, _ admin: Admin) async throws {
        do throws(ClientError) {
            try await admin.createTopicIfMissing(
                topic.name, partitions: topic.partitions, replicationFactor: topic.replicationFactor
            )
        } catch {
            let reason =
                "cannot create the reporter topic \(topic.name) with replication factor "
                + "\(topic.replicationFactor): \(error); check reporter.*.topic.replication.factor"
            throw error.isRetriable ? RetriableError(reason) : RunFailure(reason)
        }
    }

    /// Reports the records of a request that the server accepted.
    func succeeded(_ request: PlannedRequest, _ response: HTTPCalls.Reply) async throws {
        guard let results else { return }
        for record in request.records {
            let text = String(decoding: response.body, as: UTF8.self)
            try await producer.enqueue(report(text, [], record, results))
        }
    }

    /// Reports the records of a request that failed permanently.
    ///
    /// - Parameter response: the response, or nil if none was received.
    func failed(
        _ request: PlannedRequest, _ payload: [UInt8], _ response: HTTPCalls.Reply?,
        _ reason: String
    ) async {
        guard let errors else { return }
        let headers = [
            ("error_message", reason), ("url", request.url),
            ("status_code", response.map { String($0.status) } ?? ""),
            ("response_content", response?.text ?? ""),
            ("payload", String(decoding: payload.prefix(Self.headerLimit), as: UTF8.self)),
        ]
        for record in request.records {
            do throws(ClientError) {
                try await producer.enqueue(report(reason, headers, record, errors)) { [self] in
                    if case .failure(let error) = $0 { fail(error) }
                }
            } catch { fail(error) }
        }
    }

    private func fail(_ error: ClientError) { errorTopicFailure.withLock { $0 = $0 ?? error } }

    /// Throws `RunFailure` if a write to the error topic has failed, so that the offset of the
    /// unreported record is not committed.
    func checkErrorReports() throws(RunFailure) {
        guard let errors, let error = errorTopicFailure.withLock({ $0 }) else { return }
        throw RunFailure("cannot write to reporter.error.topic.name=\(errors.name): \(error)")
    }

    private func report(
        _ text: String, _ headers: [(String, String)], _ record: SinkRecord, _ topic: Topic
    ) -> ProducerRecord {
        let all =
            headers + [
                ("input_record_topic", record.originalTopic),
                ("input_record_partition", String(record.originalPartition)),
                ("input_record_offset", String(record.offset)),
                ("input_record_timestamp", record.timestamp.map { String($0) } ?? ""),
            ]
        return ProducerRecord(
            topic: topic.name,
            value: topic.isJSON ? PlainJSON.bytes(.string(text)) : Array(text.utf8),
            headers: all.map { RecordHeader(key: $0, value: Array($1.utf8)) })
    }

    /// Waits until all reports have been written to Kafka.
    func flush() async throws { try await producer.flush() }

    func close() async throws { try await producer.close() }
}
