public import ClientCore
public import CoreMetrics
public import KafkaProtocol
public import KafkaWire
public import Logging
public import NIOCore
import NIOPosix

/// Administers a Kafka cluster.
///
///     let admin = try Admin(bootstrap: "localhost:9092")
///     try await admin.createTopic("birds", partitions: 3)
///     for topic in try await admin.listTopics() { print(topic.name) }
///     await admin.close()
///
/// Each request is routed to the appropriate broker, coordinator or controller, and retriable
/// errors are retried until `default.api.timeout.ms` expires. A call on several items returns a
/// result for each, and throws only errors that affect them all. All methods may be called
/// concurrently from any task or thread.
public final class Admin: Sendable {
    let settings: AdminSettings
    let log: Logger
    let loop: ClientLoop<AdminCore>
    private let calls: PendingCalls<any Sendable>

    /// Creates an admin client with Kafka's default settings, as modified by `configure`.
    ///
    /// - Throws: `invalidSetting`. Unreachable brokers are reported by the first call.
    public convenience init(
        bootstrap: String, logger: Logger = Logger(label: "martlet.admin"),
        configure: (inout AdminSettings) -> Void = { _ in }
    ) throws(ClientError) {
        var settings = AdminSettings(network: try .init(servers: bootstrap))
        configure(&settings)
        try self.init(settings, logger: logger)
    }

    /// - Parameters:
    ///   - metrics: the metrics backend; by default the process-wide one.
    ///   - group: the event loops that run the connections; by default the shared singleton group.
    /// - Throws: `invalidSetting`.
    public init(
        _ settings: AdminSettings, logger: Logger = Logger(label: "martlet.admin"),
        metrics: any MetricsFactory = MetricsSystem.factory,
        group: any EventLoopGroup = MultiThreadedEventLoopGroup.singleton
    ) throws(ClientError) {
        let calls = PendingCalls<any Sendable>()
        self.calls = calls
        self.settings = settings
        log = logger
        loop = try ClientLoop(
            AdminCore(settings, seed: .random(in: 0 ... .max)), kind: .admin,
            network: settings.network, log: logger, metrics: metrics, group: group
        ) { outputs in
            for case .ended(let waiter, let result) in outputs { calls.end(waiter, result) }
        }
    }

    // The loop's timer and connections retain it, so it would stay connected.
    deinit {
        guard !loop.isStopping else { return }
        Task { [loop] in await loop.stop { core, now in core.shutDown(now: now) } }
    }

    /// Closes the connections. Pending calls fail with `closed`.
    public func close() async { await loop.stop { core, now in core.shutDown(now: now) } }

    // MARK: Telemetry

    /// Returns the client's metrics, named as in Kafka's clients. Averages and maxima are tracked
    /// from the first call on. Values may be up to a second old.
    public func metrics() -> [ClientMetric] {
        loop.enter { core, now in (core.metrics(now: now), true) }
    }

    /// Returns the client instance id that identifies this client's metrics in the cluster
    /// (KIP-714).
    ///
    /// - Throws: `invalidState` if `enable.metrics.push` is off; `unsupportedRequest` if the
    ///   brokers do not collect client metrics; `timedOut`.
    public func clientInstanceID(timeout: Duration) async throws(ClientError) -> KafkaUUID {
        try await loop.clientInstanceID(timeout: timeout)
    }

    var timeoutMs: Int32 { settings.network.requestTimeout.wholeMilliseconds }

    /// The connection settings, for other clients of the same cluster and user.
    package var network: NetworkSettings { settings.network }

    /// Sends a raw request, for APIs that have no dedicated method. The caller must check the error
    /// codes in the response.
    ///
    /// - Parameters:
    ///   - versions: the acceptable versions. The highest one that the broker supports is used.
    ///   - wait: how long the broker may delay its response, in addition to `request.timeout.ms`.
    /// - Throws: `unsupportedRequest`, `timedOut`, `disconnected`, `malformedResponse`.
    public func send<R: KafkaRequest>(
        _ request: R, to target: AdminTarget, versions: ClosedRange<Int16> = 0...Int16.max,
        wait: Duration = .zero
    ) async throws(ClientError) -> AdminResponse<R.Response> {
        try await exchange(target, versions: versions, wait: wait, { _ in request }) { $0 }
    }

    /// Sends a request, with retries, and returns the result of `read`. See `AdminCore.call`.
    func exchange<R: KafkaRequest, Value: Sendable>(
        _ target: AdminTarget, versions: ClosedRange<Int16> = 0...Int16.max,
        wait: Duration = .zero, _ build: @escaping @Sendable (Int16) -> R,
        read: @escaping @Sendable (AdminResponse<R.Response>) throws(ClientError) -> Value
    ) async throws(ClientError) -> Value {
        let result = try await calls.run(on: loop) { core, waiter, now in
            core.call(
                target, versions: versions, wait: wait, waiter: waiter, now: now, build: build,
                read: read)
        }
        guard let value = result as? Value else {
            preconditionFailure("an admin call's result has an unexpected type")
        }
        return value
    }

    /// Sends a request with retries, and passes only the response and its version to `read`.
    func call<R: KafkaRequest, Value: Sendable>(
        _ target: AdminTarget, atLeast least: Int16 = 0, atMost limit: Int16 = .max,
        _ build: @escaping @Sendable (Int16) -> R,
        read: @escaping @Sendable (R.Response, Int16) throws(ClientError) -> Value
    ) async throws(ClientError) -> Value {
        try await exchange(target, versions: least...limit, build) { reply throws(ClientError) in
            try read(reply.response, reply.version)
        }
    }

    /// Sends a request that is the same for all API versions, with retries, and passes the response
    /// to `read`.
    func call<R: KafkaRequest, Value: Sendable>(
        _ target: AdminTarget, _ request: R,
        read: @escaping @Sendable (R.Response) throws(ClientError) -> Value
    ) async throws(ClientError) -> Value {
        try await call(target, { _ in request }) { reply, _ throws(ClientError) in
            try read(reply)
        }
    }

    /// Makes one call for each of `keys` concurrently.
    package func each<Key: Hashable & Sendable, Value: Sendable>(
        _ keys: [Key], _ call: @escaping @Sendable (Key) async throws(ClientError) -> Value
    ) async -> [Key: Result<Value, ClientError>] {
        let keys = Array(Set(keys))
        let results = await keys.concurrentMap(limit: .max) { key -> Result<Value, ClientError> in
            do throws(ClientError) { return .success(try await call(key)) } catch {
                return .failure(error)
            }
        }
        return Dictionary(uniqueKeysWithValues: zip(keys, results))
    }
}

/// Converts the error code of one item in a response to a `Result`.
func outcome<Value>(
    _ code: Int16, _ message: String?, _ value: @autoclosure () -> Value
) -> Result<Value, ClientError> {
    code == 0 ? .success(value()) : .failure(.broker(KafkaError(code: code), message: message))
}

extension ClientError {
    static func check(code: Int16, _ message: String? = nil) throws(ClientError) {
        if code != 0 { throw .broker(KafkaError(code: code), message: message) }
    }
}

extension Dictionary {
    /// Returns the value for `key`, or throws its error. A missing key is a malformed response.
    func one<Success>(_ key: Key) throws(ClientError) -> Success
    where Value == Result<Success, ClientError> {
        guard let result = self[key] else {
            throw .malformedResponse("the response omits \(key)")
        }
        return try result.get()
    }
}
