import KafkaConnection
import KafkaWire

/// The connection settings of a client, with Kafka's names and defaults.
public struct NetworkSettings: Sendable {
    /// `bootstrap.servers`: the brokers to contact first, and again if no known broker is
    /// reachable.
    public var bootstrap: [BrokerAddress]
    /// Whether `bootstrap` lists controllers (`bootstrap.controllers`, KIP-919). Requests then go
    /// only to controllers, and node ids are controller ids. For admin clients only.
    public var asksControllers = false
    /// `client.id`: the name that brokers use in logs and for quotas.
    public var clientID = "martlet"
    /// TLS on all connections, for `security.protocol` SSL and SASL_SSL.
    @OutOfLine public var tls: TLSSettings?
    /// The SASL mechanism and credentials, for `security.protocol` SASL_PLAINTEXT and SASL_SSL.
    @OutOfLine public var sasl: SaslSettings?
    /// `request.timeout.ms`: the maximum wait for a response, after which the connection is closed.
    public var requestTimeout = Duration.seconds(30)
    /// `socket.connection.setup.timeout.ms`: the timeout for each of connecting, negotiating
    /// versions and obtaining a token. It doubles with each consecutive failure, with ±20% jitter.
    public var connectTimeout = Duration.seconds(10)
    /// `socket.connection.setup.timeout.max.ms`: the maximum setup timeout. It defaults to 30 s or
    /// `connectTimeout`, whichever is longer.
    public var connectTimeoutMax: Duration {
        get { givenConnectTimeoutMax ?? max(.seconds(30), connectTimeout) }
        set { givenConnectTimeoutMax = newValue }
    }
    private var givenConnectTimeoutMax: Duration?
    /// `connections.max.idle.ms`: a connection is closed after being idle for this long. A negative
    /// value disables the limit. `nil` uses Kafka's default: 9 minutes, or 5 for an admin client.
    public var connectionMaxIdle: Duration?
    /// `send.buffer.bytes`: the size of each socket's send buffer; `nil` for the system's default.
    public var sendBufferBytes: Int?
    /// `receive.buffer.bytes`: the size of each socket's receive buffer; `nil` for the system's
    /// default.
    public var receiveBufferBytes: Int?
    /// `reconnect.backoff.ms`: the delay before the first reconnect. It doubles with each failure.
    public var reconnectBackoff = Duration.milliseconds(50)
    /// `reconnect.backoff.max.ms`: defaults to 1 s or `reconnectBackoff`, whichever is longer.
    public var reconnectBackoffMax: Duration {
        get { givenReconnectBackoffMax ?? max(.seconds(1), reconnectBackoff) }
        set { givenReconnectBackoffMax = newValue }
    }
    private var givenReconnectBackoffMax: Duration?
    /// `retry.backoff.ms`: the delay before a failed request is retried. It doubles with each
    /// failure.
    public var retryBackoff = Duration.milliseconds(100)
    /// `retry.backoff.max.ms`: defaults to 1 s or `retryBackoff`, whichever is longer.
    public var retryBackoffMax: Duration {
        get { givenRetryBackoffMax ?? max(.seconds(1), retryBackoff) }
        set { givenRetryBackoffMax = newValue }
    }
    private var givenRetryBackoffMax: Duration?
    /// `metadata.max.age.ms`: the age at which metadata is refreshed even without an error.
    public var metadataMaxAge = Duration.seconds(300)
    /// `metadata.recovery.strategy=rebootstrap`: whether to return to the bootstrap servers if no
    /// known broker is reachable (KIP-899) or none returns metadata (KIP-1102).
    public var rebootstraps = true
    /// `metadata.recovery.rebootstrap.trigger.ms`: how long metadata may be unavailable before the
    /// client discards all brokers and rebootstraps.
    public var rebootstrapTrigger = Duration.seconds(300)
    /// `allow.auto.create.topics`: whether requesting a topic's metadata may create the topic, if
    /// the brokers allow it.
    public var createsTopics = true
    /// `max.in.flight.requests.per.connection`
    public var maxInFlight = 5
    /// `enable.metrics.push`: whether metrics that the cluster subscribes to are pushed to it
    /// (KIP-714).
    public var pushesMetrics = true
    /// The maximum response size in bytes. A larger response closes the connection.
    public var maxResponseBytes = 256 << 20
    /// How long a call still waits for its result once its task is cancelled, before it throws
    /// `ClientError.cancelled`. A final commit in a cancelled task needs that time. With `nil`,
    /// calls ignore cancellation.
    public var cancellationGrace: Duration? = .seconds(1)
    /// The Kafka properties that were set but have no effect, each with the reason. A client logs
    /// them as warnings when it is created.
    public internal(set) var unusedProperties: [String: String] = [:]

    public init(bootstrap: [BrokerAddress]) { self.bootstrap = bootstrap }

    /// These settings for an owner that stops its work in steps, and must learn the outcome of each
    /// write and commit although its task is cancelled.
    package var ignoringCancellation: NetworkSettings {
        var settings = self
        settings.cancellationGrace = nil
        return settings
    }

    /// Returns the backoff after `failures` consecutive failures, which count as at least 1.
    static func backoff(
        _ first: Duration, _ longest: Duration, failures: Int, using random: inout SplitMix64
    ) -> Duration {
        let backoff = Backoff(first: first.wholeNanoseconds, longest: longest.wholeNanoseconds)
        return .nanoseconds(backoff.pause(after: failures, using: &random))
    }

    /// Returns the connection setup timeout after `failures` consecutive failures (KIP-601).
    func connectTimeout(after failures: Int, using random: inout SplitMix64) -> Duration {
        guard connectTimeout < connectTimeoutMax else { return connectTimeoutMax }
        let grown = Self.backoff(
            connectTimeout, connectTimeoutMax, failures: failures + 1, using: &random)
        return min(grown, connectTimeoutMax)
    }
}
