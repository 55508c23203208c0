import BrokerMetrics
import ClusterController
import KafkaWire
import RemoteLog

/// Verifies that the store belongs to this cluster, and claims an unowned one (ADR 46).
///
/// The active controller commits a random token as pending, writes it to the store, and commits it
/// as final if a listing shows no other. Each node then looks for that token in its own store.
final class StoreOwnership {
    /// The metadata on which the next step depends.
    private struct Situation: Equatable {
        /// The value of `martlet.remote.owner`.
        let text: String?
        let isActiveController: Bool
        let brokersWithoutStore: [Int32]

        var config: OwnerConfig? { text.flatMap { OwnerConfig($0) } }

        init(_ view: BrokerView) {
            text = view.image.configs[.allBrokers][OwnerConfig.key]
            isActiveController = view.activeController == .here
            brokersWithoutStore = view.image.brokers.ids(lacking: SupportedFeatures.tieredStorage)
        }
    }

    /// The number of task intervals between checks of a store that was found to be this cluster's.
    private static let intervalsBetweenChecks: Int64 = 10

    /// The cluster's token; `nil` while this node must not write to the store or delete from it.
    private(set) var token: OwnerToken?
    /// The cluster's generation; `nil` whenever `token` is.
    var generation: Int32? { token?.generation }
    /// Called when a response of the store has changed `token`.
    var onChange: () -> Void = {}

    private let context: TieringContext
    private var situation: Situation?
    /// The token that the last successful check found in the store.
    private var verified: OwnerToken?
    private var isChecking = false
    private var timer: StoreScheduler.Ticket?
    private var failures = 0

    private var client: StoreClient { context.scheduler.client() }
    private var location: String { context.environment.stores.own ?? "" }
    private var intervalMs: Int64 { context.number("remote.log.manager.task.interval.ms") }

    init(_ context: TieringContext) {
        self.context = context
    }

    /// Handles a new view.
    func viewChanged() {
        guard context.environment.stores.own != nil,
            context.view.image.features.metadataVersion != nil
        else { return }
        let next = Situation(context.view)
        guard next != situation else { return }
        situation = next
        updateToken()
        check()
    }

    private func updateToken() {
        let isOwner = verified.map { OwnerConfig($0) } == situation?.config
        token = isOwner && situation?.brokersWithoutStore == [] ? verified : nil
    }

    private func check() {
        guard !isChecking, let situation else { return }
        if let timer { context.scheduler.cancel(timer) }
        guard situation.brokersWithoutStore.isEmpty else {
            return report(.brokersWithoutStore(situation.brokersWithoutStore))
        }
        guard situation.isActiveController || situation.config?.isPending == false else {
            timer = context.scheduler.after(ms: intervalMs) { [self] in
                report(.unclaimed(location: location))
            }
            return
        }
        isChecking = true
        let done: StoreClient.Then<Int64> = { [self] in finish($0, in: situation) }
        client.listCluster(ClusterObjects.ownerPrefix) { [self] result in
            result.continuing(done) { objects in
                if let config = situation.config, !config.isPending {
                    verify(config.token, objects, then: done)
                } else {
                    claim(objects, in: situation, then: done)
                }
            }
        }
    }

    /// Schedules the next check. A successful result is the delay in ms.
    private func finish(_ result: Result<Int64, StoreError>, in checked: Situation) {
        isChecking = false
        let delay: Int64
        switch result {
        case .success(let ms): (delay, failures) = (ms, 0)
        case .failure(let error):
            failures += 1
            report(.notChecked(reason: error.description))
            delay = context.backoffMs(afterFailures: failures)
        }
        timer = context.scheduler.after(ms: delay) { [self] in check() }
        if checked != situation { check() }
    }

    private func verify(
        _ own: OwnerToken, _ objects: ClusterObjects, then: @escaping StoreClient.Then<Int64>
    ) {
        guard objects.isOwned(by: own) else { return reject(objects, own, then: then) }
        let delay = intervalMs.saturatingProduct(Self.intervalsBetweenChecks)
        guard verified != own else { return then(.success(delay)) }
        // Parsing the object checks the store's format version.
        client.loadOwner(own) { [self] result in
            result.continuing(then) { owner in
                isRestored(by: owner) { [self] result in
                    result.continuing(then) { isRestored in
                        guard isRestored else { return stopUnrestoredNode(then: then) }
                        report(.verified(location: location, generation: own.generation))
                        setVerified(own)
                        then(.success(delay))
                    }
                }
            }
        }
    }

    /// Passes false to `then` if the restore that created `owner` needs this node but has not
    /// written its directories.
    private func isRestored(by owner: StoreOwner, then: @escaping StoreClient.Then<Bool>) {
        let node = context.view.settings.nodeID.rawValue
        guard owner.brokers.contains(node) else { return then(.success(true)) }
        client.listCluster { result in then(result.map { $0.isRestored(node, by: owner.token) }) }
    }

    /// The check at startup misses a node that started before the restore, or without its store.
    /// As a leader, it would replace its partitions' logs with empty ones.
    private func stopUnrestoredNode(then: StoreClient.Then<Int64>) {
        let reason = OwnershipConflict.nodeNotRestored.message(location)
        context.effects.controllerJobs.append { $0.end(reason) }
        then(.success(intervalMs))
    }

    private func claim(
        _ objects: ClusterObjects, in situation: Situation, then: @escaping StoreClient.Then<Int64>
    ) {
        let pending = situation.config?.token
        guard objects.owners.allSatisfy({ $0 == pending }) else {
            return reject(objects, pending, then: then)
        }
        if let pending, objects.owners.isEmpty {
            let owner = StoreOwner(token: pending, clusterID: context.view.settings.clusterID)
            return client.put(owner) { then($0.map { 0 }) }
        }
        let token = pending ?? OwnerToken(generation: 0, id: .random(using: &context.random))
        let next = OwnerConfig(token, isPending: pending == nil)
        let previous = situation.text
        context.effects.controllerJobs.append { $0.commit(next, replacing: previous) }
        then(.success(intervalMs))
    }

    private func reject(
        _ objects: ClusterObjects, _ own: OwnerToken?, then: @escaping StoreClient.Then<Int64>
    ) {
        setVerified(nil)
        let clusterID = context.view.settings.clusterID
        client.conflict(in: objects, clusterID: clusterID, token: own) { [self] result in
            result.continuing(then) { conflict in
                report(.conflict(reason: conflict.message(location)))
                then(.success(intervalMs))
            }
        }
    }

    private func setVerified(_ found: OwnerToken?) {
        let before = token
        verified = found
        updateToken()
        if token != before { onChange() }
    }

    private func report(_ event: StoreOwnerEvent) { context.environment.report(.storeOwner(event)) }
}

extension NodeController {
    /// Writes `martlet.remote.owner` if this node is the active controller and the config still has
    /// the value `previous`.
    fileprivate func commit(_ config: OwnerConfig, replacing previous: String?) {
        guard let active, failure == nil,
            active.image.configs[.allBrokers][OwnerConfig.key] == previous
        else { return }
        // A write failure surfaces through `ActiveController.fault`.
        _ = active.write([config.record])
        settle()
    }
}
