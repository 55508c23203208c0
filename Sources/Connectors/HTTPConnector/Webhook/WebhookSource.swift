import KafkaTLS
public import MartletClient
public import MartletConnect
import MartletHTTPServer

/// Listens for HTTP requests and produces a record for each. Uses the class name and configuration
/// keys of Platformatory's connector.
public struct WebhookSource: SourceConnector {
    public static let className = "com.platformatory.kafka.connect.WebhookSourceConnector"
    /// The maximum total bytes of bodies in flight to Kafka. A larger body is accepted only when no
    /// other is pending.
    private static let waitingSize = 64 << 20

    private let requests: WaitingRequests
    private let listener: HTTPListener
    private let task: TaskContext

    public static func check(_ settings: WebhookSettings) -> [(key: String, error: String)] {
        var errors: [(key: String, error: String)] = []
        func addError(_ key: WebhookSettings.CodingKeys, _ value: String, _ reason: String) {
            let name = key.rawValue
            errors.append((name, "Invalid value \(value) for configuration \(name): \(reason)"))
        }
        if !settings.keyPath.isEmpty {
            do throws(DataError) { _ = try BodyPath(settings.keyPath) } catch {
                addError(.keyPath, settings.keyPath, error.description)
            }
        }
        if settings.user.isEmpty != settings.password.text.isEmpty {
            addError(.user, settings.user, "auth.user and auth.password must be set together")
        }
        return errors
    }

    public init(_ settings: WebhookSettings, _ task: TaskContext) throws {
        self.task = task
        let requests = WaitingRequests(limit: Self.waitingSize)
        self.requests = requests
        let responder = WebhookResponder(
            settings: settings, senders: WebhookAuthenticator(settings),
            keyPath: settings.keyPath.isEmpty ? nil : try BodyPath(settings.keyPath),
            requests: requests)
        do {
            listener = try HTTPListener(
                host: settings.host, port: settings.port, responder, logger: task.log
            ) { request, error in
                task.log.warning(
                    "task \(task.id) failed to handle the request \(request): \(error.reason)")
            }
        } catch {
            throw RetriableError(
                "cannot bind port \(settings.port): \(error.reason)")
        }
        task.log.info("task \(task.id) is listening on \(settings.host):\(listener.port)")
    }

    public func batches(after offsets: SourceOffsets) -> WebhookRecords {
        WebhookRecords(requests: requests)
    }

    public func delivered(_ record: SourceRecord, at place: RecordMetadata) {
        requests.end(record)
    }

    /// Acknowledges a record that the config filtered out, because resending it would change
    /// nothing.
    public func leftOut(_ record: SourceRecord) { requests.end(record) }

    public func stop() async {
        requests.stop()
        do { try listener.close() } catch {
            task.log.warning("task \(task.id) cannot close its HTTP listener: \(error.reason)")
        }
    }
}

/// The sequence of records created from requests.
public struct WebhookRecords: AsyncSequence {
    let requests: WaitingRequests

    public func makeAsyncIterator() -> Iterator { Iterator(requests: requests) }

    public struct Iterator: AsyncIteratorProtocol {
        let requests: WaitingRequests

        public func next() async throws -> [SourceRecord]? { try await requests.next() }
    }
}
