import BrokerCore
import KafkaConfig
import LogStorage
import RemoteLog
import StoreBackends
import TieredStorage

/// Verifies that a node may use its remote stores, before it changes a file in its log directories.
///
/// An unreachable store causes only a warning, because producing and local reads do not need it.
/// So does a bucket that rejects a node with tiered data, as a proxy or a wrong clock can cause.
/// The exception is a node with replicas that Apache Kafka tiered and that are not verified yet.
struct StoreChecks {
    /// How long the start waits for a store that does not respond, in ms, unless
    /// `martlet.remote.s3.timeout.ms` is set.
    private static let defaultTimeoutMs: Int64 = 5000

    let options: NodeOptions
    let environment: NodeEnvironment

    /// Checks the store behind read-only topics.
    func check(source store: any RemoteStore) throws(NodeError) {
        try check(store) { client, done in
            client.list(BucketLayout.clusterPrefix) { done($0.map { _ in nil }) }
        }
    }

    /// Checks the cluster's own store.
    ///
    /// - Parameter directory: the root of a directory store, which is created if it is new.
    func check(own store: any RemoteStore, directory: String?) throws(NodeError) {
        let adoption = options.isBroker ? AdoptionCheck(options, environment.fileSystem) : nil
        if let directory { try create(directory, adopting: adoption?.replicas.first) }
        try check(store, mustRespond: adoption?.replicas.isEmpty == false) { client, done in
            StoreOwnerCheck.run(
                options, environment.fileSystem, location: store.location, client: client,
                then: done)
        }
        guard let adoption, !adoption.replicas.isEmpty else { return }
        environment.report(.store(.verifyingAdoption(replicas: adoption.replicas.count)))
        do throws(StoreError) {
            let warnings = try BlockingStore(RetryingStore(store)).run(adoption.run)
            for warning in warnings { environment.report(.store(.adoptedInPart(warning))) }
        } catch { throw Self.failure(store, error, isAdopting: true) }
    }

    /// Runs a check, which passes the reason that the node must not start, or `nil`.
    private func check(
        _ store: any RemoteStore, mustRespond: Bool = false,
        _ run: (StoreClient, @escaping StoreClient.Then<String?>) -> Void
    ) throws(NodeError) {
        let configured = options.staticConfigs.numberIfSet(.martletRemoteS3TimeoutMs)
        let timeoutMs = min(configured ?? Self.defaultTimeoutMs, Int64(Int32.max))
        // A few quick retries, so that a single 503 does not skip the check.
        let blocking =
            mustRespond
            ? BlockingStore(RetryingStore(store))
            : BlockingStore(RetryingStore(store, maxAttempts: 3), timeoutMs: timeoutMs)
        let conflict: String?
        do throws(StoreError) { conflict = try blocking.run(run) } catch {
            let mayPass = error.kind == .rejected && store.location.hasPrefix("s3:") && hasUsedStore
            guard error.kind == .unavailable || mayPass, !mustRespond else {
                throw Self.failure(store, error, isAdopting: mustRespond)
            }
            return environment.report(
                .store(.unreachableAtStart(store.location, reason: error.description)))
        }
        if let conflict { throw NodeError(conflict) }
        environment.report(.store(.opened(store.location)))
    }

    private var hasUsedStore: Bool {
        // The start of the node reports metadata that cannot be read.
        let directory = options.metadataDirectory
        return (try? StoreOwnerCheck.storedConfig(in: directory, environment.fileSystem)) != nil
    }

    private static func failure(
        _ store: any RemoteStore, _ error: StoreError, isAdopting: Bool
    ) -> NodeError {
        let message = "cannot use the remote store \(store.location): \(error)"
        guard isAdopting, error.kind == .unavailable else { return NodeError(message) }
        return NodeError(
            "\(message); the segments that Apache Kafka uploaded must be verified first, so start "
                + "this node again when the store is reachable")
    }

    /// Creates a missing root, unless the node's files show that the store has been in use.
    private func create(_ directory: String, adopting replica: UnadoptedReplica?) throws(NodeError)
    {
        let fileSystem = environment.fileSystem
        // If the status is unknown, the first request reports the cause.
        guard case .success(nil) = Result(catching: { try fileSystem.status(directory) }) else {
            return
        }
        if let replica {
            throw NodeError(
                "\(replica.path) may have segments in remote storage, but the directory "
                    + "\(directory) does not exist. No file was changed. Set "
                    + "martlet.remote.storage to the store that Apache Kafka used")
        }
        guard !hasUsedStore else {
            throw NodeError(
                "this cluster has used a remote store, but the directory \(directory) does not "
                    + "exist; mount it or correct martlet.remote.storage. If the store is lost, "
                    + "create the directory")
        }
        do throws(FileError) {
            try fileSystem.createDirectory(directory)
            try fileSystem.syncDirectory(directory + "/..")
        } catch {
            throw NodeError(
                "cannot create the remote store: \(error); create the directory and give the "
                    + "node's user access to it, or change martlet.remote.storage")
        }
    }
}
