import KafkaTLS
import MartletClient

/// A blocking admin client for tools, which runs one operation at a time.
package final class AdminSession: Sendable {
    /// Whether requests are sent to controllers (`--bootstrap-controller`, KIP-919). Node IDs then
    /// refer to controllers.
    package let asksControllers: Bool
    private let admin: Admin

    /// Creates a session on an existing client, which `close` would close.
    package init(_ admin: Admin) {
        asksControllers = false
        self.admin = admin
    }

    /// Creates a session from already parsed option values.
    package init(
        servers: String, areControllers: Bool = false, _ properties: [String: String], id: String,
        timeout: Int? = nil
    ) throws {
        var settings = AdminSettings(network: .init(bootstrap: []))
        settings.network.clientID = id
        settings.endsUnreachable = true
        try settings.apply(properties)
        settings.network.bootstrap = try BrokerAddress.list(servers)
        settings.network.asksControllers = areControllers
        if let timeout {
            settings.apiTimeout = .milliseconds(timeout)
            settings.network.requestTimeout = min(
                settings.network.requestTimeout, settings.apiTimeout)
        }
        asksControllers = areControllers
        admin = try Admin(settings)
    }

    /// Runs `body` with the admin client and blocks until it returns.
    package func call<Value: Sendable>(
        _ body: @escaping @Sendable (Admin) async throws -> Value
    ) throws -> Value {
        let admin = admin
        return try blocking { try await body(admin) }
    }

    /// Returns the offset of each partition, omitting partitions that have none.
    ///
    /// - Throws: `Failure` for the first partition whose lookup fails.
    package func offsets(
        _ spec: OffsetSpec, of partitions: [TopicPartition]
    ) throws -> [TopicPartition: Offset] {
        let specs = Dictionary(partitions.map { ($0, spec) }, uniquingKeysWith: { $1 })
        return try call { try await $0.listOffsets(specs) }
            .unwrapped { "Partition \($0)" }.compactMapValues(\.offset)
    }

    /// Returns the partitions of `topics`, or of all topics if it is `nil`.
    ///
    /// - Throws: `Failure` for the first topic that cannot be described.
    package func partitions(
        of topics: [String]? = nil
    ) throws -> [TopicPartition: TopicDescription.Partition] {
        try call { try await $0.describeTopics(topics) }.unwrapped { "Topic '\($0)'" }.byPartition
    }

    /// Closes the connections.
    package func close() {
        let admin = admin
        blocking { await admin.close() }
    }
}

extension ClientError: FailureConvertible {
    /// The error as shown to users: Kafka's message, followed by a remedy if there is one.
    package var failure: Failure {
        switch self {
        case .broker(let error, let message):
            Failure((message ?? error.message) + " (\(error.name))")
        case .disconnected(let reason):
            Failure(
                "\(reason).",
                remedy: Self.securityRemedy(for: reason)
                    ?? "Check that a Kafka node is running and listening at that address.")
        case .timedOut(let what):
            Failure(
                "Timed out: \(what).",
                remedy: Self.securityRemedy(for: what)
                    ?? "Check that the cluster is reachable and not overloaded.")
        default: Failure(description)
        }
    }

    /// Returns the remedy if `reason` reports that the node closed the connection, which is the
    /// only sign of a wrong `security.protocol` that the client receives.
    private static func securityRemedy(for reason: String) -> String? {
        guard reason.contains("closed the connection") else { return nil }
        if reason.contains("during the TLS handshake") {
            return "The listener may not use TLS. Check that security.protocol matches the "
                + "listener."
        }
        return "The listener may require SASL. Check that security.protocol matches the listener."
    }

    /// Whether a retry may soon succeed, because a node is unreachable or leadership has moved.
    package var isTransient: Bool { isRetriable || kafkaError == .brokerNotAvailable }
}

extension Dictionary {
    /// Unwraps all results.
    ///
    /// - Throws: `Failure` naming the first key, in sorted order, that has an error.
    package func unwrapped<Success>(_ name: (Key) -> String) throws(Failure) -> [Key: Success]
    where Key: Comparable, Value == Result<Success, ClientError> {
        var found: [Key: Success] = [:]
        for (key, result) in sorted(by: { $0.key < $1.key }) {
            switch result {
            case .success(let value): found[key] = value
            case .failure(let error): throw Failure("\(name(key)): \(error.cause)")
            }
        }
        return found
    }
}

extension [String: TopicDescription] {
    /// The partitions of all topics.
    package var byPartition: [TopicPartition: TopicDescription.Partition] {
        var found: [TopicPartition: TopicDescription.Partition] = [:]
        for (name, topic) in self {
            for partition in topic.partitions {
                found[TopicPartition(topic: name, partition: partition.partition)] = partition
            }
        }
        return found
    }
}
