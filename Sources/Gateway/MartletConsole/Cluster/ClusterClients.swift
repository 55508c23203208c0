import Logging
import MartletClient
import SharedFetching
import Synchronization

/// The Kafka clients that serve one user's requests. All of the console's clients are created here.
final class ClusterClients: Sendable {
    /// The timeout of a console request to the cluster.
    static let timeout = Duration.seconds(20)

    let settings: NetworkSettings
    let admin: Admin
    /// The client for queries of all partitions. A broker responds in order on each connection, so
    /// on `admin` they would delay the requests of a page.
    let bulkAdmin: Admin
    /// The fetcher that all live tails of topics share, so that they need not each fetch from the
    /// brokers.
    let fetch: SharedFetch
    private let log: Logger
    private let producer = Mutex<Producer?>(nil)

    /// Creates the admin clients. Throws `invalidSetting` if the settings are invalid.
    init(_ settings: NetworkSettings, log: Logger) throws(ClientError) {
        var settings = settings
        settings.clientID = "martlet-console"
        // Viewing a topic must not create it.
        settings.createsTopics = false
        settings.requestTimeout = min(settings.requestTimeout, Self.timeout)
        self.settings = settings
        self.log = log
        fetch = SharedFetch(log: log) { [settings] in ConsumerSettings(network: settings) }
        var administration = AdminSettings(network: settings)
        administration.apiTimeout = Self.timeout
        administration.endsUnreachable = true
        admin = try Admin(administration, logger: log)
        bulkAdmin = try Admin(administration, logger: log)
    }

    /// The bootstrap servers, as `--bootstrap-server` takes them.
    var bootstrap: String { settings.bootstrap.map(\.description).joined(separator: ",") }

    /// Whether the clients connect with TLS or SASL.
    var isSecured: Bool { settings.tls != nil || settings.sasl != nil }

    /// Creates a consumer without a group. The caller must close it.
    ///
    /// - Parameters:
    ///   - bufferBytes: the maximum number of fetched bytes to buffer.
    ///   - follows: whether it waits for new records. Otherwise a fetch at the end of a partition
    ///     must return soon, because the next seek and `close` wait for it.
    func consumer(bufferBytes: Int, follows: Bool = false) throws(ClientError) -> Consumer {
        var settings = ConsumerSettings(network: self.settings)
        settings.bufferBytes = bufferBytes
        settings.isolation = .readUncommitted
        if !follows { settings.fetchMaxWait = .milliseconds(10) }
        settings.offsetReset = .earliest
        settings.apiTimeout = Self.timeout
        return try Consumer(settings, logger: log)
    }

    /// Sends a record through the shared producer.
    func send(_ record: ProducerRecord) async throws(ClientError) -> RecordMetadata {
        try await sharedProducer().send(record)
    }

    private func sharedProducer() throws(ClientError) -> Producer {
        try producer.withLock { producer throws(ClientError) in
            if let producer, producer.failure == nil { return producer }
            var settings = ProducerSettings(network: self.settings)
            settings.linger = .zero
            settings.maxBlock = Self.timeout
            settings.deliveryTimeout = Self.timeout + self.settings.requestTimeout
            let created = try Producer(settings, logger: log)
            producer = created
            return created
        }
    }

    func close() async {
        let producer = producer.withLock { $0 }
        do { try await producer?.close() } catch {
            log.warning(
                "The console's producer failed to deliver records before it closed",
                metadata: ["error": "\(error)"])
        }
        await admin.close()
        await bulkAdmin.close()
    }
}
