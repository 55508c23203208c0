import BrokerCore
import PartitionCells
import RemoteLog
import StoreBackends
import TieredStorage

/// A node's open remote stores.
struct NodeStores: Sendable {
    private let own: (any RemoteStore)?
    private let source: (any RemoteStore)?

    /// Opens the stores, and verifies that the node may use them. Returns `nil` if it has none.
    ///
    /// - Throws: `NodeError` with the cause and the remedy.
    init?(
        _ settings: StoreSettings, _ options: NodeOptions, _ environment: NodeEnvironment
    ) throws(NodeError) {
        guard settings.own != nil || settings.source != nil else { return nil }
        let nodeID = options.nodeID.rawValue
        let warn: @Sendable (String) -> Void = {
            environment.report(.store(.credentialsNotRenewed($0)))
        }
        do throws(StoreError) {
            own = try settings.own?.open(nodeID: nodeID, warn: warn)
            source = try settings.source?.open(nodeID: nodeID, warn: warn)
        } catch { throw NodeError(error.description) }
        let checks = StoreChecks(options: options, environment: environment)
        if let source { try checks.check(source: source) }
        if let own { try checks.check(own: own, directory: settings.own?.directory) }
    }

    /// The locations of the stores.
    var locations: RemoteStores { RemoteStores(own: own?.location, source: source?.location) }

    /// Closes the stores, as `RemoteStore.close` does.
    func close() {
        own?.close()
        source?.close()
    }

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
}
