import KafkaWire

/// Brings a store up to date with the committed metadata: writes the backup, and removes the
/// objects of deleted topics.
///
/// A topic counts as deleted only on evidence: a backup, a claim or a deletion report of this
/// generation has it at a metadata offset, and the metadata at that offset or a later one lacks it.
/// The deletion is recorded before a backup without the topic replaces that evidence.
package final class BackupWriter {
    /// The objects of a deleted topic that one round removed.
    package struct Removal: Equatable, Sendable {
        package let topicID: KafkaUUID
        package let objects: Int
    }

    /// The number of backups that are kept, in addition to the plan of a restore.
    package static let keptBackups = 3
    /// The time for which late writes of a deleted topic are removed: 7 days.
    package static let deletionRetentionMs: Int64 = 604_800_000
    private static let parallelTopics = 4

    package let owner: OwnerToken
    /// Delays the removal of deleted topics.
    package let retention: TopicRetention
    /// The last metadata offset whose content this writer has found in the store, or written.
    package private(set) var coveredOffset: Int64?
    private let client: StoreClient
    /// The newest backup of this owner that the store is known to have.
    private var stored: (entry: ClusterObjects.Backup, backup: ClusterBackup)?

    package init(_ client: StoreClient, owner: OwnerToken) {
        self.client = client
        self.owner = owner
        retention = TopicRetention(client, generation: owner.generation)
    }

    /// Runs one round: three listings if nothing has changed. Rounds must not overlap.
    package func update(to current: ClusterBackup, then: @escaping StoreClient.Then<[Removal]>) {
        client.listCluster { [self] result in
            result.continuing(then) { objects in
                guard objects.isOwned(by: owner) else {
                    let reason = "the remote store no longer belongs to this cluster"
                    return then(.failure(StoreError(.rejected, reason)))
                }
                loadStored(objects) { [self] result in
                    result.continuing(then) { update(to: current, objects, then: then) }
                }
            }
        }
    }

    private func update(
        to current: ClusterBackup, _ objects: ClusterObjects,
        then: @escaping StoreClient.Then<[Removal]>
    ) {
        // A later controller has written a backup.
        guard current.metadataOffset >= stored?.entry.offset ?? 0 else { return then(.success([])) }
        client.listTopics { [self] result in
            result.continuing(then) { topics in
                recordDeletions(among: topics, current, objects) { [self] result in
                    result.continuing(then) { deleted in
                        write(current) { [self] result in
                            result.continuing(then) {
                                coveredOffset = current.metadataOffset
                                expire(deleted, current, topics, objects, then: then)
                            }
                        }
                    }
                }
            }
        }
    }

    private func loadStored(_ objects: ClusterObjects, then: @escaping StoreClient.Then<Void>) {
        guard let newest = objects.backups.last(where: { $0.owner == owner }) else {
            stored = nil
            return then(.success(()))
        }
        guard newest != stored?.entry else { return then(.success(())) }
        stored = nil
        client.load(newest) { [self] result in
            // A new backup supersedes a damaged one.
            if case .failure(let error) = result, error.kind == .corrupt {
                return then(.success(()))
            }
            then(result.map { stored = (newest, $0) })
        }
    }

    private func write(_ current: ClusterBackup, then: @escaping StoreClient.Then<Void>) {
        if let stored, !stored.entry.isPlan, stored.backup.hasSameContent(as: current) {
            return then(.success(()))
        }
        let entry = ClusterObjects.Backup(
            owner: owner, offset: current.metadataOffset, writtenMs: client.scheduler.wallMs)
        client.put(current, as: entry) { [self] result in
            then(result.map { stored = (entry, current) })
        }
    }

    // MARK: Deleted topics

    /// Passes the deleted topics among `topics` to `then`, once their deletion is recorded.
    private func recordDeletions(
        among topics: StoredTopics, _ current: ClusterBackup, _ objects: ClusterObjects,
        then: @escaping StoreClient.Then<[KafkaUUID]>
    ) {
        let live = Set(current.topics.map(\.id))
        let earlier = Set(stored?.backup.topics.map(\.id) ?? [])
        var deleted = Set(objects.deletions.map(\.topicID))
        let absent = topics.ids.filter { !live.contains($0) }
        deleted.formUnion(
            absent.filter { objects.retained[$0]?.graceMs != nil && !earlier.contains($0) })
        inParallel(absent.filter { !deleted.contains($0) }, limit: Self.parallelTopics) {
            [self] id, done in
            let record: StoreClient.Then<Bool> = { [self] result in
                result.continuing(done) { existed in
                    guard existed else { return done(.success(())) }
                    deleted.insert(id)
                    retention.recordDeletion(of: id, in: stored?.backup, objects, then: done)
                }
            }
            guard !earlier.contains(id) else { return record(.success(true)) }
            hasExisted(id, atOrBefore: Offset(current.metadataOffset), then: record)
        } then: { result in
            then(result.map { absent.filter(deleted.contains) })
        }
    }

    /// Passes to `then` whether a claim or a deletion report proves that the topic existed.
    private func hasExisted(
        _ id: KafkaUUID, atOrBefore offset: Offset, then: @escaping StoreClient.Then<Bool>
    ) {
        client.list(BucketLayout.catalogsPrefix(topicID: id)) { [self] result in
            result.continuing(then) { listing in
                let first = listing.first { object in
                    guard case .claim(let writer)? = BucketLayout.parse(object.key)?.entry else {
                        return false
                    }
                    return writer.generation == owner.generation
                }
                guard let first else {
                    return isReported(id, atOrBefore: offset, in: listing, then: then)
                }
                client.loadClaim(first.key) { result in
                    // A damaged claim proves nothing, and must not prevent backups.
                    if case .failure(let error) = result, error.kind == .corrupt {
                        return then(.success(false))
                    }
                    then(result.map { claim in claim.map { $0.metadataOffset <= offset } ?? false })
                }
            }
        }
    }

    /// A topic that was deleted before any of its leaders wrote a claim has only reports.
    private func isReported(
        _ id: KafkaUUID, atOrBefore offset: Offset, in listing: [ListedObject],
        then: @escaping StoreClient.Then<Bool>
    ) {
        let prefix = DeletionReport.prefix(of: id, generation: owner.generation)
        guard let key = listing.map(\.key).filter({ $0.hasPrefix(prefix) }).max() else {
            return then(.success(false))
        }
        client.loadDeletionReport(key) { result in
            // Its broker has replaced it since the listing. The next round finds the new one.
            if case .failure(let error) = result, error.kind == .notFound {
                return then(.success(false))
            }
            then(result.map { report in report.metadataOffset.map { $0 <= offset } ?? false })
        }
    }

    private func expire(
        _ deleted: [KafkaUUID], _ current: ClusterBackup, _ topics: StoredTopics,
        _ objects: ClusterObjects, then: @escaping StoreClient.Then<[Removal]>
    ) {
        let live = Set(current.topics.map(\.id))
        retention.removable(among: deleted, live: live, topics, objects) { [self] result in
            result.continuing(then) { remove($0, topics, objects, then: then) }
        }
    }

    /// Removes the objects of deleted topics, old backups and old records of deletions.
    private func remove(
        _ deleted: [KafkaUUID], _ topics: StoredTopics, _ objects: ClusterObjects,
        then: @escaping StoreClient.Then<[Removal]>
    ) {
        var counts: [KafkaUUID: Int] = [:]
        let prefixes = deleted.flatMap { id in (topics.prefixes[id] ?? []).map { (id, $0) } }
        inParallel(prefixes, limit: Self.parallelTopics) { [client] item, done in
            client.list(item.1) { result in
                result.continuing(done) { listing in
                    counts[item.0, default: 0] += listing.count
                    guard !listing.isEmpty else { return done(.success(())) }
                    sometimes(.tierTopicRemoved)
                    client.delete(listing.map(\.key), then: done)
                }
            }
        } then: { [self] result in
            result.continuing(then) {
                let removals = deleted.map { Removal(topicID: $0, objects: counts[$0] ?? 0) }
                    .filter { $0.objects > 0 }
                let keys = expiredKeys(objects, topics)
                guard !keys.isEmpty else { return then(.success(removals)) }
                sometimes(.tierMetadataExpired)
                client.delete(keys) { then($0.map { removals }) }
            }
        }
    }

    private func expiredKeys(_ objects: ClusterObjects, _ topics: StoredTopics) -> [String] {
        // A backup of a later generation is the plan of a restore that is about to take over.
        var backups = objects.backups.filter {
            $0.owner == owner ? !$0.isPlan : $0.owner.generation < owner.generation
        }
        if let entry = stored?.entry, !backups.contains(entry) { backups.append(entry) }
        let oldest = client.scheduler.wallMs - Self.deletionRetentionMs
        let deletions = objects.deletions.filter {
            $0.writtenMs < oldest && topics.prefixes[$0.topicID] == nil
        }
        return backups.dropLast(Self.keptBackups).map(\.key) + deletions.map(\.key)
    }
}

extension StoreClient {
    /// Records that a topic was deleted, after which the active controller removes its objects.
    package func recordDeletion(of id: KafkaUUID, generation: Int32, then: @escaping Then<Void>) {
        let deletion = ClusterObjects.Deletion(
            topicID: id, generation: generation, writtenMs: scheduler.wallMs)
        put(deletion.key, [.bytes(ClusterObjects.marker)], then: then)
    }
}
