import KafkaWire

/// Keeps the objects of deleted topics for their grace period, and after that the segments that
/// restored topics still use (ADR 62). The active controller runs it in each backup round.
///
/// A period is a countdown in the store that only monotonic time advances, so no wall clock can
/// shorten it.
package final class TopicRetention {
    /// The smallest advance of a countdown that is written, unless it ends the countdown.
    private static let minAdvanceMs: Int64 = 60_000
    private static let parallelRequests = 8

    /// `martlet.remote.deleted.topic.retention.ms`.
    package var graceMs: Int64 = 0
    /// The grace periods of deleted topics that the last backup may lack, in ms.
    package var unsavedGraceMs: [KafkaUUID: Int64] = [:]
    /// The minimum time between two searches for a topic's unused shared segments, in ms.
    package var sweepIntervalMs: Int64 = 0
    private let client: StoreClient
    private let generation: Int32
    /// Each countdown's stored value, and a monotonic time at which the store already had it.
    private var observed: [KafkaUUID: (entry: RetainedTopic.Entry, atMs: Int64)] = [:]
    private var nextSweepMs: [KafkaUUID: Int64] = [:]

    init(_ client: StoreClient, generation: Int32) {
        self.client = client
        self.generation = generation
    }

    /// The longest period that remains for any deleted topic, in ms.
    private var limitMs: Int64 { graceMs > 0 ? graceMs : .max }

    /// Records a topic's deletion, and starts the grace period with which it was requested. The
    /// configured period applies to a topic that was deleted without a mark.
    ///
    /// - Parameter backup: The last backup before the deletion.
    func recordDeletion(
        of id: KafkaUUID, in backup: ClusterBackup?, _ objects: ClusterObjects,
        then: @escaping StoreClient.Then<Void>
    ) {
        let topic = backup?.topics.first { $0.id == id }
        let periodMs = min(unsavedGraceMs[id] ?? topic?.graceMs ?? graceMs, limitMs)
        guard periodMs > 0 else {
            return client.recordDeletion(of: id, generation: generation, then: then)
        }
        // A rollback of the disks can revive a topic whose period had started.
        let earlier = (objects.retained[id]?.graces ?? []).map(RetainedTopic.Entry.grace)
        let start = { [client] in
            client.put(.grace(ms: periodMs), of: id, replacing: earlier, then: then)
        }
        guard let backup, let topic else { return start() }
        var single = ClusterBackup(
            clusterID: backup.clusterID, metadataOffset: backup.metadataOffset)
        single.topics = [topic]
        let key = RetainedTopic.Entry.definition(offset: backup.metadataOffset).key(of: id)
        Result { () throws(StoreError) in try single.encoded() }.continuing(then) { bytes in
            client.put(key, [.bytes(bytes)]) { $0.continuing(then) { start() } }
        }
    }

    /// Advances the countdowns, deletes unused shared segments, and returns the topics of which
    /// all objects may be removed.
    ///
    /// - Parameters:
    ///   - deleted: The topics that have objects and whose deletion is recorded.
    ///   - objects: The listing with which the round started.
    func removable(
        among deleted: [KafkaUUID], live: Set<KafkaUUID>, _ topics: StoredTopics,
        _ objects: ClusterObjects, then: @escaping StoreClient.Then<[KafkaUUID]>
    ) {
        guard !objects.retained.isEmpty || !deleted.isEmpty else { return then(.success([])) }
        client.listCluster { [self] result in
            result.continuing(then) { objects in
                advance(objects, live: live) { [self] result in
                    result.continuing(then) { ended in
                        guard !objects.retained.isEmpty else {
                            return then(.success(deleted.filter(ended.contains)))
                        }
                        release(ended, live: live, topics, then: then)
                    }
                }
            }
        }
    }

    // MARK: Countdowns

    /// Returns the topics that can neither be restored nor created any more.
    private func advance(
        _ objects: ClusterObjects, live: Set<KafkaUUID>,
        then: @escaping StoreClient.Then<Set<KafkaUUID>>
    ) {
        var ended = Set(objects.deletions.map(\.topicID)).subtracting(live)
        observed = observed.filter { objects.retained[$0.key] != nil }
        nextSweepMs = nextSweepMs.filter { objects.retained[$0.key] != nil }
        let records = objects.retained.sorted { $0.key < $1.key }
        inParallel(records, limit: Self.parallelRequests) { [self] item, done in
            let (id, record) = item
            if live.contains(id) {
                let entries = record.pendings.map(RetainedTopic.Entry.pending)
                return client.deleteIfAny(entries.map { $0.key(of: id) }, then: done)
            }
            let counted: StoreClient.Then<Bool> = { result in
                done(result.map { if $0 { ended.formUnion([id]) } })
            }
            guard record.graceMs != nil else {
                return countDown(record.pendings, { .pending(ms: $0) }, of: id, then: counted)
            }
            ended.remove(id)
            countDown(record.graces, { .grace(ms: $0) }, of: id, limit: limitMs, then: counted)
        } then: { result in
            then(result.map { ended })
        }
    }

    /// Returns whether the store records that the countdown has ended.
    private func countDown(
        _ values: [Int64], _ entry: @escaping (Int64) -> RetainedTopic.Entry, of id: KafkaUUID,
        limit: Int64 = .max, then: @escaping StoreClient.Then<Bool>
    ) {
        guard let stored = values.min(), stored > 0 else { return then(.success(!values.isEmpty)) }
        let now = client.scheduler.monotonicMs
        if observed[id]?.entry != entry(stored) { observed[id] = (entry(stored), now) }
        let left = max(0, min(stored, limit) - (now - (observed[id]?.atMs ?? now)))
        guard left == 0 || stored - left >= Self.minAdvanceMs else { return then(.success(false)) }
        client.put(entry(left), of: id, replacing: values.map(entry)) { [self] result in
            if case .success = result { observed[id] = (entry(left), now) }
            then(result.map { left == 0 })
        }
    }

    // MARK: Shared segments

    /// A restore writes its `sharedWith` entries and then checks the countdown. This listing
    /// follows the countdowns' ends, so it shows every restore that has passed that check.
    private func release(
        _ ended: Set<KafkaUUID>, live: Set<KafkaUUID>, _ topics: StoredTopics,
        then: @escaping StoreClient.Then<[KafkaUUID]>
    ) {
        guard !ended.isEmpty else { return then(.success([])) }
        client.listCluster { [self] result in
            result.continuing(then) { objects in
                func users(_ id: KafkaUUID) -> [KafkaUUID] {
                    (objects.retained[id]?.dependents ?? []).filter { !ended.contains($0) }
                }
                let stored = topics.ids.filter(ended.contains)
                let recorded = Set(objects.deletions.map(\.topicID))
                inParallel(stored, limit: 1) { [self] id, done in
                    guard users(id).isEmpty else {
                        guard users(id).allSatisfy(live.contains) else { return done(.success(())) }
                        return sweep(id, usedBy: users(id), topics, then: done)
                    }
                    if recorded.contains(id) { return done(.success(())) }
                    sometimes(.tierGraceEnded)
                    client.recordDeletion(of: id, generation: generation, then: done)
                } then: { [client] result in
                    result.continuing(then) {
                        client.deleteIfAny(Self.obsoleteKeys(objects, ended, topics)) { result in
                            then(result.map { stored.filter { users($0).isEmpty } })
                        }
                    }
                }
            }
        }
    }

    /// Returns the keys of the entries that refer to ended topics or, once there are none, all
    /// entries of the ended topics that have no objects left.
    private static func obsoleteKeys(
        _ objects: ClusterObjects, _ ended: Set<KafkaUUID>, _ topics: StoredTopics
    ) -> [String] {
        var references = [String]()
        var records = [String]()
        for (id, record) in objects.retained.sorted(by: { $0.key < $1.key }) {
            let released = record.dependents.filter(ended.contains)
            references += released.map { RetainedTopic.Entry.sharedWith($0).key(of: id) }
            if ended.contains(id), topics.prefixes[id] == nil, record.dependents.isEmpty {
                records += record.entries.map { $0.key(of: id) }
            }
        }
        return references.isEmpty ? records : references
    }

    /// Deletes a topic's catalogs, and its segments that no catalog of `users` names.
    private func sweep(
        _ id: KafkaUUID, usedBy users: [KafkaUUID], _ topics: StoredTopics,
        then: @escaping StoreClient.Then<Void>
    ) {
        let now = client.scheduler.monotonicMs
        guard now >= nextSweepMs[id] ?? .min else { return then(.success(())) }
        nextSweepMs[id] = now.saturatingSum(sweepIntervalMs)
        inParallel(
            topics.prefixes[id] ?? [], limit: 1,
            { [self] prefix, done in
                client.list(prefix) { [self] result in
                    result.continuing(done) { delete($0.map(\.key), unusedBy: users, then: done) }
                }
            }, then: then)
    }

    private func delete(
        _ keys: [String], unusedBy users: [KafkaUUID], then: @escaping StoreClient.Then<Void>
    ) {
        var unused = Dictionary(grouping: keys, by: StoreSurvey.partition(ofSegment:))
        let loaders = unused.keys.compactMap { $0 }.sorted().flatMap { partition in
            users.map { CatalogLoader(client, topicID: $0, partition: partition) }
        }
        inParallel(loaders, limit: Self.parallelRequests) { loader, done in
            loader.usedKeys { result in
                let partition = loader.layout.partition
                switch result {
                case .success(let used?): unused[partition]?.removeAll(where: used.contains)
                case .failure(let error) where !error.isDamage: return done(.failure(error))
                case .success(nil), .failure: unused[partition] = nil
                }
                done(.success(()))
            }
        } then: { [client] result in
            result.continuing(then) {
                sometimes(.tierSharedSegmentsSwept)
                client.deleteIfAny(unused.values.joined().sorted(), then: then)
            }
        }
    }
}

extension CatalogLoader {
    /// Returns the keys that any stored catalog names, because a recovery point may need an earlier
    /// one. Returns `nil` without a confirmed catalog, from which all later ones would derive.
    fileprivate func usedKeys(then: @escaping StoreClient.Then<Set<String>?>) {
        inspect { result in
            result.continuing(then) { found in
                guard found.isConfirmed, let newest = found.catalog else {
                    return then(.success(nil))
                }
                var keys = newest.referencedKeys
                inParallel(found.listing.entries, limit: 1) { listed, done in
                    guard case .catalog(let version) = listed.entry, version < newest.version else {
                        return done(.success(()))
                    }
                    read(version, known: newest) { result in
                        done(result.map { keys.formUnion($0.referencedKeys) })
                    }
                } then: { result in
                    then(result.map { keys })
                }
            }
        }
    }
}
