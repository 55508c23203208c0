import BrokerMetrics
import ClusterController
import KafkaConfig
import KafkaWire
import RemoteLog

/// Verifies that the store belongs to this cluster, and claims an unowned one (ADR 46).
///
/// The active controller commits a random token as pending, writes it to the store, and commits it
/// as final if a listing shows no other. Each node then looks for that token in its own store, and
/// compares the store's history with its own (`StoreHistory`).
final class StoreOwnership {
    /// The metadata on which the next step depends.
    private struct Situation: Equatable {
        let configs: StoreConfigs
        let isCurrent: Bool
        let isActiveController: Bool
        let brokersWithoutStore: [Int32]

        var config: OwnerConfig? { configs.owner }

        init(_ host: any TierHost) {
            configs = StoreConfigs(host.image)
            isCurrent = host.history.isCurrent
            isActiveController = host.isActiveController
            brokersWithoutStore = host.image.brokers.ids(lacking: SupportedFeatures.tieredStorage)
        }
    }

    /// The number of task intervals between checks of a store that was found to be this cluster's.
    private static let intervalsBetweenChecks: Int64 = 10

    /// The number of task intervals for which a wait for the active controller is routine.
    private static let quietIntervals: Int64 = 2

    /// The cluster's token; `nil` while this node must not write to the store or delete from it.
    private(set) var token: OwnerToken?
    /// The cluster's generation; `nil` whenever `token` is.
    var generation: Int32? { token?.generation }
    /// The catalogs of earlier generations were written before a rollback.
    private(set) var firstGeneration: Int32 = 0
    /// The reason why the last check rejected the store; `nil` if it did not.
    private(set) var conflict: OwnershipConflict?
    /// The cause and the remedy of `conflict`, or of a long wait for the active controller.
    var problem: String? {
        if let conflict { return conflict.message(location) }
        guard let undecidedSinceMs, token == nil,
            context.scheduler.monotonicMs - undecidedSinceMs
                > intervalMs.saturatingProduct(Self.quietIntervals)
        else { return nil }
        return
            "the active controller does not accept the remote store \(location). Its log has the "
            + "cause and the remedy, under remote-store-not-owned or remote-store-not-checked"
    }
    /// The error for work that needs `token` while there is none.
    var pause: StoreError {
        let lacking = situation?.brokersWithoutStore.first.map {
            "broker \($0) has no remote store; set martlet.remote.storage on it, or unregister it"
        }
        return StoreError(
            .unavailable, problem ?? lacking ?? "the remote store is not verified yet")
    }
    /// Called when a response of the store has changed `token`.
    var onChange: () -> Void = {}

    private let context: TieringContext
    private var situation: Situation?
    private let history: StoreHistory
    /// The token whose owner object this node has read.
    private var loaded: OwnerToken?
    /// The configs for which the last successful check found the store usable.
    private var verified: StoreConfigs?
    /// The callers of `confirm` that await the next check.
    private var waiting: [StoreClient.Then<Void>] = []
    private var undecidedChecks = 0
    /// When the first of those checks ended, in monotonic ms.
    private var undecidedSinceMs: Int64?
    /// When the active controller's polls give way to a full check, in monotonic ms.
    private var nextCheckMs = Int64.min
    private var isChecking = false
    private var timer: StoreScheduler.Ticket?
    private var failures = 0

    private var client: StoreClient { context.scheduler.client() }
    private var location: String { context.host.stores.own ?? "" }
    private var intervalMs: Int64 { context.number(.remoteLogManagerTaskIntervalMs) }

    init(_ context: TieringContext) {
        self.context = context
        history = StoreHistory(context)
    }

    /// Handles a new view.
    func viewChanged() {
        guard context.host.stores.own != nil,
            context.host.image.features.metadataVersion != nil
        else { return }
        let next = Situation(context.host)
        guard next != situation || history.hasAdvanced && token != nil else { return }
        situation = next
        firstGeneration = next.configs.history?.firstGeneration ?? 0
        updateToken()
        check()
    }

    /// Throws `pause` unless this node may write to the store.
    func requireToken() throws(StoreError) { if token == nil { throw pause } }

    /// Returns whether a listing is of the verified store, and has the history of its last check.
    func recognizes(_ objects: ClusterObjects) -> Bool {
        token.map(objects.isOwned) == true && history.reachesSeenMark(objects)
    }

    /// Checks the store now, because it seems to have lost objects.
    func recheck() { if token != nil { check() } }

    /// Records that this node has written a catalog.
    func catalogChanged() { history.hasChangedCatalog = true }

    /// Succeeds once a check that starts after this call has found the store usable, and the store
    /// has a mark of the current view. Concurrent calls share a check.
    func confirm(then: @escaping StoreClient.Then<Void>) {
        if PlantedBug.tierTrustedAbsence.isPlanted { return then(.success(())) }
        waiting.append(then)
        check()
    }

    private func updateToken() {
        let isOwner = verified == situation?.configs && situation?.brokersWithoutStore == []
        token = isOwner ? verified?.owner?.token : nil
    }

    private func check() {
        guard !isChecking, let situation else { return }
        if let timer { context.scheduler.cancel(timer) }
        let callers = waiting
        waiting = []
        guard situation.brokersWithoutStore.isEmpty else {
            report(.brokersWithoutStore(situation.brokersWithoutStore))
            return resume(callers, .success(0))
        }
        guard situation.isActiveController || situation.config?.isPending == false else {
            timer = context.scheduler.after(ms: intervalMs) { [self] in
                report(.unclaimed(location: location))
            }
            return resume(callers, .success(0))
        }
        isChecking = true
        let listedMs = context.scheduler.monotonicMs
        let done: StoreClient.Then<Int64> = { [self] result in
            resume(callers, result)
            finish(result, in: situation)
        }
        client.listCluster { [self] result in
            result.continuing(done) { objects in
                guard let config = situation.config, !config.isPending else {
                    return claim(objects, in: situation, then: done)
                }
                verify(config.token, objects, in: situation, then: done) { [self] in
                    history.compare(objects, listedMs: listedMs, marks: !callers.isEmpty) {
                        [self] result in done(result.map { apply($0, in: situation) })
                    }
                }
            }
        }
    }

    private func resume(_ callers: [StoreClient.Then<Void>], _ result: Result<Int64, StoreError>) {
        for caller in callers {
            caller(result.flatMap { _ in token == nil ? .failure(pause) : .success(()) })
        }
    }

    /// Schedules the next check. A successful result is the delay in ms.
    private func finish(_ result: Result<Int64, StoreError>, in checked: Situation) {
        isChecking = false
        let delay: Int64
        switch result {
        case .success(let ms):
            delay = ms
            failures = 0
        case .failure(let error):
            failures += 1
            report(.notChecked(reason: error.description))
            delay = context.backoffMs(afterFailures: failures)
        }
        nextCheckMs = context.scheduler.monotonicMs.saturatingSum(delay)
        schedule()
        let isMarkDue = history.hasAdvanced && token != nil && failures == 0
        if checked != situation || !waiting.isEmpty || isMarkDue { check() }
    }

    /// Between checks, the active controller polls the marks and probes alone.
    private func schedule() {
        let delay = nextCheckMs.saturatingDifference(context.scheduler.monotonicMs)
        let polls = situation?.isActiveController == true && token != nil && failures == 0
        guard polls, delay > history.pollMs else {
            timer = context.scheduler.after(ms: delay) { [self] in check() }
            return
        }
        timer = context.scheduler.after(ms: history.pollMs) { [self] in
            let started = timer
            client.listCluster(ClusterObjects.historyPrefix) { [self] result in
                guard timer == started, !isChecking else { return }
                if result.map(history.isUpToDate) == .success(true) { schedule() } else { check() }
            }
        }
    }

    /// Calls `owned` if the store belongs to `own` and the metadata has not changed, and otherwise
    /// `then`.
    private func verify(
        _ own: OwnerToken, _ objects: ClusterObjects, in checked: Situation,
        then: @escaping StoreClient.Then<Int64>, owned: @escaping () -> Void
    ) {
        guard checked.configs == situation?.configs else { return then(.success(0)) }
        guard objects.isOwned(by: own) else {
            if takesOver(objects, from: own, in: checked) { return then(.success(intervalMs)) }
            return reject(objects, own, then: then)
        }
        guard loaded != own else { return owned() }
        // Parsing the object checks the store's format version.
        client.loadOwner(own) { [self] result in
            result.continuing(then) { owner in
                let node = context.host.nodeID.rawValue
                guard !owner.brokers.contains(node) || objects.isRestored(node, by: own) else {
                    return stopUnrestoredNode(then: then)
                }
                loaded = own
                verify(own, objects, in: checked, then: then, owned: owned)
            }
        }
    }

    /// Returns whether `martlet remote-storage claim --after-rollback` has created an owner for
    /// this cluster. The active controller then commits it.
    private func takesOver(_ objects: ClusterObjects, from own: OwnerToken, in checked: Situation)
        -> Bool
    {
        guard let config = checked.configs.history,
            let owner = config.pendingTakeover(in: objects, from: own)
        else { return false }
        setVerified(nil)
        var next = config.next(id: .random(using: &context.random))
        next.firstGeneration = owner.generation
        context.commit([OwnerConfig(owner).record, next.record], ifStill: checked.configs)
        return true
    }

    /// Returns the time until the next check, in ms.
    private func apply(_ verdict: StoreHistory.Verdict, in checked: Situation) -> Int64 {
        switch verdict {
        case .usable:
            if verified != checked.configs, let own = checked.config?.token {
                report(.verified(location: location, generation: own.generation))
            }
            undecidedChecks = 0
            undecidedSinceMs = nil
            setVerified(checked.configs)
            return intervalMs.saturatingProduct(Self.intervalsBetweenChecks)
        case .undecided(let ms):
            if checked.isCurrent, !checked.isActiveController {
                undecidedChecks += 1
                undecidedSinceMs = undecidedSinceMs ?? context.scheduler.monotonicMs
                if undecidedChecks.isMultiple(of: 10) { report(.unclaimed(location: location)) }
            }
            setVerified(nil)
            return ms
        case .conflict(let found): return reject(found)
        }
    }

    /// Reports a conflict, and returns the time until the next check, in ms.
    private func reject(_ found: OwnershipConflict) -> Int64 {
        // Any node but the active controller may be about to receive the newer metadata.
        let isCertain =
            found != .ahead
            || situation?.isCurrent == true
                && (conflict == found || situation?.isActiveController == true)
        if isCertain { report(.conflict(reason: found.message(location))) }
        setVerified(nil, conflict: found)
        return intervalMs
    }

    /// The check at startup misses a node that started before the restore, or without its store.
    /// As a leader, it would replace its partitions' logs with empty ones.
    private func stopUnrestoredNode(then: StoreClient.Then<Int64>) {
        let reason = OwnershipConflict.nodeNotRestored.message(location)
        context.effects.controllerJobs.append { $0.failNode(reason) }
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
            let owner = StoreOwner(token: pending, clusterID: context.host.clusterID)
            return client.put(owner) { then($0.map { 0 }) }
        }
        if let pending, !objects.hasHistory { return history.found(pending) { then($0.map { 0 }) } }
        let token = pending ?? OwnerToken(generation: 0, id: .random(using: &context.random))
        let next = OwnerConfig(token, isPending: pending == nil)
        var records = [next.record]
        if let first = situation.configs.history, first.closed == nil {
            records.append(first.next(id: .random(using: &context.random)).record)
        }
        context.commit(records, ifStill: situation.configs)
        then(.success(intervalMs))
    }

    private func reject(
        _ objects: ClusterObjects, _ own: OwnerToken?, then: @escaping StoreClient.Then<Int64>
    ) {
        loaded = nil
        setVerified(nil, conflict: conflict)
        let clusterID = context.host.clusterID
        client.conflict(in: objects, clusterID: clusterID, token: own) { [self] result in
            then(result.map { reject($0) })
        }
    }

    private func setVerified(_ configs: StoreConfigs?, conflict found: OwnershipConflict? = nil) {
        let before = (token, conflict)
        verified = configs
        conflict = found
        updateToken()
        if token != before.0 || conflict != before.1 { onChange() }
    }

    private func report(_ event: StoreOwnerEvent) { context.host.report(.storeOwner(event)) }
}
