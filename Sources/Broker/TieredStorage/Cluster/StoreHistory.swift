import BrokerMetrics
import KafkaConfig
import KafkaProtocol
import KafkaWire
import RemoteLog

/// Compares the store's marks with the metadata, and keeps them up to date (ADR 52).
final class StoreHistory {
    /// The result of a comparison.
    enum Verdict {
        case usable
        /// The comparison must be repeated after this time, or when the metadata changes.
        case undecided(ms: Int64)
        case conflict(OwnershipConflict)
    }

    /// The maximum time for which a probe awaits a running copy of the cluster, in ms.
    private static let maxProbeMs: Int64 = 15_000

    /// Whether this node has changed a catalog since it last advanced the metadata.
    var hasChangedCatalog = false
    private let context: TieringContext
    /// The greatest mark of this history that a listing has shown.
    private var seen: HistoryMark?
    /// The mark that this node has written since, perhaps to another store.
    private var written: HistoryMark?
    /// The closed term for which this node has written a probe, and when its wait ends.
    private var probe: (config: HistoryConfig, endMs: Int64)?
    /// The last metadata record before the one that this node has requested.
    private var advancedFrom: Int64?
    private var nextAdvanceMs = Int64.min

    private var client: StoreClient { context.scheduler.client() }
    private var isActive: Bool { context.host.isActiveController }
    private var intervalMs: Int64 { context.number(.remoteLogManagerTaskIntervalMs) }
    private var probeMs: Int64 { min(intervalMs, Self.maxProbeMs) }

    init(_ context: TieringContext) { self.context = context }

    /// The time between the active controller's checks for probes, in ms.
    var pollMs: Int64 { max(10, probeMs / 3) }

    /// Whether a record that this node has requested is committed, and awaits its mark.
    var hasAdvanced: Bool { advancedFrom.map { context.host.history.lastRecord > $0 } == true }

    private var isAdvanceDue: Bool {
        hasChangedCatalog && context.scheduler.monotonicMs >= nextAdvanceMs
    }

    /// Returns whether a listing of the marks and probes leaves the active controller no work.
    func isUpToDate(_ objects: ClusterObjects) -> Bool {
        guard let seen, objects.marks.last == seen, objects.marks.count <= 2, objects.probes.isEmpty
        else { return false }
        return !isAdvanceDue && seen.offset >= context.host.history.lastRecord
    }

    /// Compares the current view with a listing that began at the monotonic time `listedMs`.
    ///
    /// - Parameter marks: whether a node other than the active controller writes its mark.
    func compare(
        _ objects: ClusterObjects, listedMs: Int64, marks: Bool,
        then: @escaping StoreClient.Then<Verdict>
    ) {
        let configs = StoreConfigs(context.host.image)
        let position = context.host.history
        if hasAdvanced { advancedFrom = nil }
        guard position.isCurrent, let owner = configs.owner?.token, let config = configs.history
        else { return then(.success(.undecided(ms: intervalMs))) }
        if config.isBehind(objects, owner: owner) { return then(.success(.conflict(.ahead))) }
        guard isComplete(objects, config) else { return then(.success(.conflict(.incomplete))) }
        seen = objects.marks.last { $0.owner <= owner }
        written = nil
        if isActive, !objects.hasHistory {
            return begin(owner) { then($0.map { .undecided(ms: 0) }) }
        }
        guard config.closed == nil else {
            if isActive, context.host.site?.isCopy(of: objects.sites[owner] ?? []) == true {
                return then(.success(.conflict(.copied)))
            }
            let mayBeRunning = !position.wasStopped && objects.isUsed(by: owner)
            return reopen(config, configs, probes: mayBeRunning, listedMs: listedMs, then: then)
        }
        let mark = config.mark(position.lastRecord, of: owner)
        recordSite(of: owner, among: objects) { [self] result in
            result.continuing(then) { write(mark, isRequired: marks, objects, configs, then: then) }
        }
    }

    /// Replaces this controller's marker if it is out of date. A store from before 0.3.0 gets none
    /// until an operator claims it, because its cluster may rely on moving without a claim.
    private func recordSite(
        of owner: OwnerToken, among objects: ClusterObjects, then: @escaping StoreClient.Then<Void>
    ) {
        let sites = objects.sites[owner] ?? []
        guard let site = context.host.site, !sites.contains(site), !objects.sites.isEmpty
        else { return then(.success(())) }
        let earlier = sites.filter { $0.node == site.node }.map { $0.key(of: owner) }
        client.put(site.key(of: owner), [.bytes(ClusterObjects.marker)]) { [client] result in
            result.continuing(then) { client.deleteIfAny(earlier, then: then) }
        }
    }

    private func write(
        _ mark: HistoryMark, isRequired: Bool, _ objects: ClusterObjects, _ configs: StoreConfigs,
        then: @escaping StoreClient.Then<Verdict>
    ) {
        guard isRequired || isActive, seen.map({ $0 < mark }) ?? true else {
            return maintain(objects, configs, then: then)
        }
        written = mark
        client.put(mark.key, [.bytes(ClusterObjects.marker)]) { [self] result in
            result.continuing(then) { maintain(objects, configs, then: then) }
        }
    }

    /// Writes the first objects of a new store: the proof that it has no recovery point, this
    /// controller's site, and the first mark.
    func found(_ owner: OwnerToken, then: @escaping StoreClient.Then<Void>) {
        let origin = ClusterObjects.Point(
            owner: owner, offset: 0, sequence: 0, takenMs: context.scheduler.wallMs)
        let keys = [origin.key, context.host.site?.key(of: owner)].compactMap { $0 }
        inParallel(keys, limit: keys.count) { [client] key, done in
            client.put(key, [.bytes(ClusterObjects.marker)], then: done)
        } then: { [self] result in
            result.continuing(then) { begin(owner, then: then) }
        }
    }

    /// Writes the mark that precedes an owner's first term.
    private func begin(_ owner: OwnerToken, then: @escaping StoreClient.Then<Void>) {
        let key = HistoryConfig(owner).mark(0, of: owner).key
        client.put(key, [.bytes(ClusterObjects.marker)], then: then)
    }

    private func isComplete(_ objects: ClusterObjects, _ config: HistoryConfig) -> Bool {
        if PlantedBug.tierTrustedAbsence.isPlanted { return true }
        if isActive, objects.isClaimRequested { return true }
        // Version 0.2.0-dev and a restore leave a store with backups, but without marks.
        guard seen != nil else {
            return objects.hasHistory || config.term == 0 && !objects.backups.isEmpty
        }
        return reachesSeenMark(objects)
    }

    /// Returns whether a listing is at least as recent as the last one that was compared.
    func reachesSeenMark(_ objects: ClusterObjects) -> Bool {
        guard let seen else { return true }
        return objects.marks.contains { $0 >= seen && $0 != written }
    }

    /// Opens the next term, after a running copy of the cluster has had time to write a mark.
    private func reopen(
        _ config: HistoryConfig, _ configs: StoreConfigs, probes: Bool, listedMs: Int64,
        then: @escaping StoreClient.Then<Verdict>
    ) {
        guard isActive else { return then(.success(.undecided(ms: intervalMs))) }
        let id = KafkaUUID.random(using: &context.random)
        if probes, probe?.config != config {
            return client.put(ClusterObjects.probeKey(id), [.bytes(ClusterObjects.marker)]) {
                [self] result in
                result.continuing(then) {
                    probe = (config, context.scheduler.monotonicMs + probeMs)
                    then(.success(.undecided(ms: pollMs)))
                }
            }
        }
        if probes, let probe, listedMs < probe.endMs {
            return then(.success(.undecided(ms: min(pollMs, probe.endMs - listedMs))))
        }
        context.commit([config.next(id: id).record], ifStill: configs)
        then(.success(.undecided(ms: intervalMs)))
    }

    /// On the active controller, responds to probes and uploads with a record that no earlier copy
    /// of the metadata has, and deletes the probes and the superseded marks.
    private func maintain(
        _ objects: ClusterObjects, _ configs: StoreConfigs,
        then: @escaping StoreClient.Then<Verdict>
    ) {
        guard isActive else { return then(.success(.usable)) }
        if !objects.probes.isEmpty || isAdvanceDue {
            advancedFrom = context.host.history.lastRecord
            hasChangedCatalog = false
            nextAdvanceMs = context.scheduler.monotonicMs.saturatingSum(intervalMs)
            context.commit([.noOpRecord(NoOpRecord())], ifStill: configs)
        }
        let keys = objects.probes + objects.marks.dropLast(2).map(\.key)
        if !keys.isEmpty {
            sometimes(.tierMarksDeleted)
            client.delete(keys) { [context] result in
                // The next poll repeats the deletion.
                guard case .failure(let error) = result, error.kind != .unavailable else { return }
                context.host.report(
                    .upload(.deletionFailed(count: keys.count, reason: error.description)))
            }
        }
        then(.success(.usable))
    }
}
