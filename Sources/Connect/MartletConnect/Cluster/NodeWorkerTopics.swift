import KafkaText
import KafkaWire
import Logging
import MartletClient

/// Chooses the replication factor of the topics of a node's worker: one replica for each broker, up
/// to three. The worker may start before the cluster's other brokers, so it waits for them first.
struct NodeWorkerTopics {
    private static let kinds = ["config", "offset", "status"]
    private static let maxReplicas = 3
    /// How long the worker waits for brokers. They may never start: a voter need not be a broker.
    private static let timeout = Duration.seconds(60)
    private static let interval = Duration.milliseconds(200)

    private let given: [String: String]
    private let admin: Admin
    private let log: Logger

    /// - Parameter given: the worker's properties.
    init(_ given: [String: String], _ admin: Admin, _ log: Logger) {
        self.given = given
        self.admin = admin
        self.log = log
    }

    /// Returns the worker's properties, with the replication factors that they do not set.
    func properties(brokers: Int) -> [String: String] {
        let factor = "\(min(Self.maxReplicas, brokers))"
        let factors = Self.kinds.map { (Self.factorKey($0), factor) }
        return given.merging(factors) { own, _ in own }
    }

    /// Returns the number of available brokers. If a topic must be created, it first waits for the
    /// brokers that the cluster is expected to have.
    ///
    /// - Throws: `ClientError` or `CancellationError`.
    func waitForBrokers() async throws -> Int {
        let registered = try await admin.describeCluster(includingFenced: true).nodes
        var count = registered.count { !$0.isFenced }
        guard count < Self.maxReplicas, try await lacksTopic() else { return max(1, count) }
        let expected = min(Self.maxReplicas, await expectedBrokers(registered))
        guard count < expected else { return count }
        log.info("waiting for \(expected) brokers before creating Connect's internal topics")
        let end = ContinuousClock.now + Self.timeout
        while count < expected, count == 0 || .now < end {
            try await Task.sleep(for: Self.interval)
            count = try await admin.describeCluster().nodes.count
            // A worker with other replication factors, or one that has waited longer, was first.
            guard try await lacksTopic() else { return max(1, count) }
        }
        if count < expected {
            log.warning(
                """
                creating Connect's internal topics with \(count) replicas, because only \(count) \
                of \(expected) brokers have started; reassign them when more are available
                """)
        }
        return count
    }

    private static func factorKey(_ kind: String) -> String { "\(kind).storage.replication.factor" }

    /// Returns whether a topic is missing whose replication factor is not set.
    private func lacksTopic() async throws -> Bool {
        let names = Self.kinds.filter { given[Self.factorKey($0)] == nil }
            .compactMap { given["\($0).storage.topic"] }
        guard !names.isEmpty else { return false }
        return try await admin.describeTopics(names).values.contains { found in
            if case .failure(let error) = found { error.isMissingTopic } else { false }
        }
    }

    /// Returns the most brokers that the registrations, the voters or the configured replication of
    /// `__consumer_offsets` suggest. The last two need ACLs on the cluster, and are optional.
    private func expectedBrokers(_ registered: [ClusterDescription.Node]) async -> Int {
        var counts = [1, registered.count]
        do throws(ClientError) {
            counts.append(try await admin.describeQuorum().voters.count)
            if let broker = registered.first(where: { !$0.isFenced }) {
                let resource = ConfigResource.broker(broker.id)
                let entries = try await admin.describeConfigs(
                    [resource], names: ["offsets.topic.replication.factor"])[resource]?.get()
                counts += (entries ?? []).filter { $0.source != .default }
                    .compactMap { $0.value.flatMap { Int($0) } }
            }
        } catch { log.info("cannot determine how many brokers the cluster will have: \(error)") }
        return counts.max() ?? 1
    }
}
