import BrokerCore
import KafkaConfig
import LogStorage
import RemoteLog
import StoreBackends

/// A node's open remote stores, and the checks that precede its start.
struct NodeStores: Sendable {
    /// How long the start waits for a store that does not respond, in ms, unless
    /// `martlet.remote.s3.timeout.ms` is set.
    private static let defaultStartTimeoutMs: Int64 = 5000

    private let own: (any RemoteStore)?
    private let source: (any RemoteStore)?
    /// The root of the own store, if that is a directory.
    private let directory: String?
    private let startTimeoutMs: Int64

    /// Opens the stores without sending a request. Returns `nil` if the node has none.
    init?(_ configuration: ServerConfiguration, _ log: EventLog) throws(NodeError) {
        let settings = configuration.stores
        guard settings.own != nil || settings.source != nil else { return nil }
        let nodeID = configuration.node.nodeID.rawValue
        let warn: @Sendable (String) -> Void = { log.report(.store(.credentialsNotRenewed($0))) }
        do throws(StoreError) {
            own = try settings.own?.open(nodeID: nodeID, warn: warn)
            source = try settings.source?.open(nodeID: nodeID, warn: warn)
        } catch { throw NodeError(error.description) }
        directory = settings.own?.directory
        let timeout = configuration.node.staticConfigs.numberIfSet("martlet.remote.s3.timeout.ms")
        startTimeoutMs = min(timeout ?? Self.defaultStartTimeoutMs, Int64(Int32.max))
    }

    /// The locations of the stores.
    var locations: RemoteStores { RemoteStores(own: own?.location, source: source?.location) }

    /// Starts a request, as `RemoteStore.perform` does.
    func perform(
        _ request: StoreRequest, on role: StoreRole,
        completion: @escaping @Sendable (StoreOutcome) -> Void
    ) {
        guard let store = role == .own ? own : source else {
            let key = role == .own ? "martlet.remote.storage" : "martlet.remote.source"
            return completion(.failure(StoreError(.rejected, "this node does not set \(key)")))
        }
        store.perform(request, completion: completion)
    }

    // MARK: Startup checks

    /// Verifies that the node may use its stores, and creates the root of a new directory store.
    /// It changes no file in the log directories. An unreachable store causes only a warning.
    ///
    /// - Throws: `NodeError` with the cause and the remedy.
    func check(_ options: NodeOptions, _ environment: NodeEnvironment) throws(NodeError) {
        if let source { _ = try isReachable(source, environment) }
        guard let own else { return }
        let created = try createDirectory(environment.fileSystem)
        do throws(NodeError) {
            _ = try isReachable(own, environment)
        } catch {
            // This fails if another node has started to use the directory.
            if let created { try? environment.fileSystem.remove(created) }
            throw error
        }
    }

    /// Returns the root of the directory store if this call created it.
    private func createDirectory(_ fileSystem: any FileSystem) throws(NodeError) -> String? {
        guard let directory else { return nil }
        do throws(FileError) {
            guard try fileSystem.status(directory) == nil else { return nil }
            try fileSystem.createDirectory(directory)
            try fileSystem.syncDirectory(directory + "/..")
            return directory
        } catch {
            throw NodeError(
                "cannot create the remote store: \(error); create the directory and give the "
                    + "node's user access to it, or change martlet.remote.storage")
        }
    }

    private func isReachable(
        _ store: any RemoteStore, _ environment: NodeEnvironment
    ) throws(NodeError) -> Bool {
        do throws(StoreError) {
            _ = try BlockingStore(store, timeoutMs: startTimeoutMs).run { client, done in
                client.listFolders("martlet/", then: done)
            }
            environment.report(.store(.opened(store.location)))
            return true
        } catch {
            guard error.kind == .unavailable else {
                throw NodeError("cannot use the remote store \(store.location): \(error)")
            }
            environment.report(
                .store(.unreachableAtStart(store.location, reason: error.description)))
            return false
        }
    }
}
