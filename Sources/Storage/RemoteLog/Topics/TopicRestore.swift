import KafkaWire
import LogStorage

/// Writes the catalogs of a topic that does not exist yet, with the records of a stored topic
/// (ADR 62). The caller then creates the topic with that id, and its leaders resume from them.
///
/// The segments of a deleted topic are shared. Those of any other are copied, because its leaders
/// or an operator may delete them.
package final class TopicRestore {
    /// Returns an empty file that has no name.
    package typealias MakeFile = () throws(FileError) -> any StorageFile

    /// The time after which the objects of a restore that created no topic are removed: 7 days.
    package static let pendingMs: Int64 = 604_800_000
    /// The maximum number of partitions, which is that of a CreateTopics request.
    package static let maxPartitions = 10_000
    private static let parallelRequests = 4
    private static let downloadBytes = 32 << 20

    package let source: StoreSurvey.Topic
    package let name: String
    package let id: KafkaUUID
    /// The source's configs and replicas; `nil` if no backup has them. `plan` sets it.
    package private(set) var definition: ClusterBackup.Topic?
    /// The log ends and positions that the source's deletion stored. `plan` sets them.
    package private(set) var report = DeletionReport()
    /// Whether the cluster was restored or rolled back after `report` was stored. `plan` sets it.
    package private(set) var isReportInherited = false
    /// The records to restore, by partition. `plan` sets them.
    package private(set) var partitions: [PartitionSelection] = []
    private let client: StoreClient
    private let objects: ClusterObjects
    private let generation: Int32

    /// - Parameter source: One of `survey.restorableTopics(named:)`.
    package init(
        _ source: StoreSurvey.Topic, in survey: StoreSurvey, as name: String, id: KafkaUUID,
        _ client: StoreClient
    ) {
        self.source = source
        self.name = name
        self.id = id
        self.client = client
        objects = survey.objects
        generation = survey.objects.owners.last?.generation ?? 0
    }

    /// Whether the new topic uses the source's segments instead of copies.
    package var sharesSegments: Bool { source.state == .deleted }

    /// The first leader epoch of the new topic.
    package var leaderEpoch: Int64 {
        let stored = partitions.compactMap { $0.source?.version.epoch.rawValue }
        let used = partitions.compactMap { $0.epochs.last?.epoch.rawValue }
        let known = definition?.partitions.map(\.leaderEpoch) ?? []
        let step = Int64(PartitionLog.restoredEpochStep)
        return (Int64((stored + used + known).max() ?? 0) / step + 1) * step
    }

    // MARK: Planning

    /// Selects the records, and checks that their objects exist. It changes nothing.
    ///
    /// - Parameters:
    ///   - untilMs: The latest timestamp to restore, in ms since 1970.
    ///   - isAbandoned: Whether to select the records that each partition abandoned last.
    package func plan(
        untilMs: Int64 = .max, isAbandoned: Bool = false, then: @escaping StoreClient.Then<Void>
    ) {
        let retained = objects.retained[source.id]?.definition?.key(of: source.id)
        let keys = [retained].compactMap { $0 } + objects.backups.reversed().map(\.key)
        let steps: [(@escaping StoreClient.Then<Void>) -> Void] = [
            { [self] in inParallel(keys, limit: 1, loadDefinition, then: $0) },
            { [self] in isAbandoned ? $0(.success(())) : loadReport(then: $0) },
        ]
        inSequence(steps) { [self] result in
            result.continuing(then) {
                let stored = Int((Array(source.partitions.keys) + report.logs.keys).max() ?? 0) + 1
                let count = max(definition?.partitions.count ?? 0, stored)
                guard count <= Self.maxPartitions else {
                    let reason = "the topic has more than \(Self.maxPartitions) partitions"
                    return then(.failure(StoreError(.rejected, reason)))
                }
                partitions = (0..<Int32(count)).map {
                    PartitionSelection(
                        partition: $0, of: source.partitions[$0]?.catalog, isAbandoned: isAbandoned,
                        deleted: report.logs[$0]?.offsets)
                }
                eachPartition({ [self] in select($0, untilMs: untilMs, then: $1) }, then: then)
            }
        }
    }

    private func loadReport(then: @escaping StoreClient.Then<Void>) {
        guard sharesSegments else { return then(.success(())) }
        client.loadDeletionReport(of: source.id, since: generation) { [self] result in
            result.continuing(then) { current in
                report = current
                guard current == DeletionReport() else { return then(.success(())) }
                client.loadDeletionReport(of: source) { [self] result in
                    then(
                        result.map { earlier in
                            report = earlier
                            isReportInherited = earlier != DeletionReport()
                        })
                }
            }
        }
    }

    private func loadDefinition(_ key: String, then: @escaping StoreClient.Then<Void>) {
        guard definition == nil else { return then(.success(())) }
        client.get(key) { [self] result in
            then(
                result.tryMap { bytes throws(StoreError) in
                    let backup = try ClusterBackup(decoding: bytes, key: key)
                    definition = backup.topics.first { $0.id == source.id }
                })
        }
    }

    private func select(
        _ whole: PartitionSelection, untilMs: Int64, then: @escaping StoreClient.Then<Void>
    ) {
        let index = Int(whole.partition)
        if let damage = source.partitions[whole.partition]?.damage { return then(.failure(damage)) }
        guard whole.source != nil else { return checkIsEmpty(whole.partition, then: then) }
        guard whole.epochs.last?.epoch != LeaderEpoch(.max) else {
            let reason = "partition \(index) abandoned its records in a rollback, without epochs"
            return then(.failure(StoreError(.rejected, reason)))
        }
        whole.cut(after: untilMs, client) { [self] result in
            result.continuing(then) { cut in
                checkObjects(of: cut) { [self] result in
                    result.continuing(then) {
                        cut.inspectingEnd(client) { [self] result in
                            then(result.map { partitions[index] = $0 })
                        }
                    }
                }
            }
        }
    }

    private func checkIsEmpty(_ partition: Int32, then: @escaping StoreClient.Then<Void>) {
        let layout = BucketLayout(topicID: source.id, partition: partition)
        client.list(layout.segmentsPrefix(topic: source.name ?? "")) { result in
            result.continuing(then) { listing in
                let lost = StoreError.vanished("a catalog below \(layout.catalogsPrefix)")
                then(listing.isEmpty ? .success(()) : .failure(lost))
            }
        }
    }

    private func checkObjects(
        of selection: PartitionSelection, then: @escaping StoreClient.Then<Void>
    ) {
        client.missing(among: selection.segments, orArchived: true) { result in
            result.continuing(then) { missing in
                guard let first = missing.first else { return then(.success(())) }
                let isFirst = first.key == selection.segments.first?.key
                let reason =
                    "offsets \(first.used.lowerBound) to \(first.used.upperBound - 1) of partition "
                    + "\(selection.partition) are in \(first.key), whose objects are missing, "
                    + "short or archived; recover them"
                    + (isFirst ? "" : ", or restore up to an earlier time")
                then(.failure(StoreError(.notFound, reason)))
            }
        }
    }

    private func eachPartition(
        _ work: @escaping (PartitionSelection, @escaping StoreClient.Then<Void>) -> Void,
        then: @escaping StoreClient.Then<Void>
    ) {
        inParallel(partitions, limit: Self.parallelRequests, work, then: then)
    }

    // MARK: Writing

    /// Writes the planned objects. If it is interrupted, the active controller removes them later.
    package func write(makeFile: @escaping MakeFile, then: @escaping StoreClient.Then<Void>) {
        inSequence(
            [
                { [self] in client.put(.pending(ms: Self.pendingMs), of: id, then: $0) },
                { [self] done in
                    guard !sharesSegments else { return share(then: done) }
                    eachPartition({ [self] in copy($0, makeFile, then: $1) }, then: done)
                },
                { [self] in eachPartition(writeCatalog, then: $0) }, checkCountdowns,
            ], then: then)
    }

    /// A source that was restored itself may have the segments of further topics.
    private func share(then: @escaping StoreClient.Then<Void>) {
        let owners = objects.retained.filter { $0.value.dependents.contains(source.id) }.keys
        inParallel([source.id] + owners.sorted(), limit: 1) { [self] owner, done in
            client.put(.sharedWith(id), of: owner, then: done)
        } then: { [self] result in
            result.continuing(then) { eachPartition(fence, then: then) }
        }
    }

    /// Fences a leader that has not learned of the deletion, and could still expire segments. The
    /// new claim proves no deletion, so a controller of an earlier release keeps the objects too.
    private func fence(_ selection: PartitionSelection, then: @escaping StoreClient.Then<Void>) {
        let loader = CatalogLoader(client, topicID: source.id, partition: selection.partition)
        let writer = WriterID(generation: generation, epoch: LeaderEpoch(.max))
        let claim = Claim(
            topic: source.name ?? "", topicID: source.id, metadataOffset: Offset(.max))
        client.put(loader.layout.claimKey(writer), [.bytes(claim.bytes)]) { [client] result in
            result.continuing(then) {
                loader.list { result in
                    result.continuing(then) { listing in
                        guard listing.newest == selection.source?.version else {
                            let reason = "the topic's catalogs have changed; repeat the restore"
                            return then(.failure(StoreError(.unavailable, reason)))
                        }
                        let earlier = listing.entries.filter {
                            $0.entry == .claim($0.entry.writer) && $0.entry.writer < writer
                        }
                        client.deleteIfAny(earlier.map(\.key), then: then)
                    }
                }
            }
        }
    }

    private func copy(
        _ selection: PartitionSelection, _ makeFile: @escaping MakeFile,
        then: @escaping StoreClient.Then<Void>
    ) {
        let layout = BucketLayout(topicID: id, partition: selection.partition)
        let prefix = layout.segmentsPrefix(topic: name)
        func moved(_ key: String) -> String { prefix + (key.split(separator: "/").last ?? "") }
        var copied = selection
        inParallel(Array(selection.segments.enumerated()), limit: 1) { [self] item, done in
            copied.segments[item.offset].key = moved(item.element.key)
            client.list(item.element.key) { [self] result in
                result.continuing(done) { listing in
                    inParallel(
                        listing, limit: listing.count,
                        { [self] in copy($0, to: moved($0.key), makeFile, then: $1) }, then: done)
                }
            }
        } then: { [self] result in
            partitions[Int(selection.partition)] = copied
            // The source's retention may have deleted a segment before it was listed.
            result.continuing(then) { checkObjects(of: copied, then: then) }
        }
    }

    private func copy(
        _ object: ListedObject, to key: String, _ makeFile: MakeFile,
        then: @escaping StoreClient.Then<Void>
    ) {
        let file: any StorageFile
        do throws(FileError) { file = try makeFile() } catch {
            return then(.failure(.local(error)))
        }
        let starts = Array(stride(from: 0, to: object.size, by: Self.downloadBytes))
        inParallel(starts, limit: Self.parallelRequests) { [client] start, done in
            let range = start..<min(object.size, start + Self.downloadBytes)
            client.download(object.key, range: range, into: file, at: start, then: done)
        } then: { [client] result in
            let content = FileSlice(file: file, position: 0, count: object.size)
            result.continuing(then) { client.put(key, [.file(content)], then: then) }
        }
    }

    /// The catalog has no claim, which would count as evidence that the topic has existed.
    private func writeCatalog(
        _ selection: PartitionSelection, then: @escaping StoreClient.Then<Void>
    ) {
        let offsets = selection.startOffset..<selection.endOffset
        let encoding = CatalogEncoding(
            Catalog(
                topic: name, topicID: id, partition: selection.partition,
                version: CatalogVersion(writer: .restore(generation: generation), sequence: 0),
                writtenMs: client.scheduler.wallMs, logStartOffset: offsets.lowerBound,
                epochs: Lineage.epochs(selection.epochs, within: offsets),
                segments: selection.segments, isBackup: selection.source?.isBackup == true))
        inParallel(
            encoding.newPages + [(encoding.key, encoding.bytes)], limit: 1,
            { [client] in client.put($0.key, [.bytes($0.bytes)], then: $1) }, then: then)
    }

    /// Fails if the active controller may have started to remove the objects, or soon will.
    private func checkCountdowns(then: @escaping StoreClient.Then<Void>) {
        client.listCluster(RetainedTopic.prefix) { [self] result in
            then(
                result.tryMap { objects throws(StoreError) in
                    if sharesSegments, objects.retained[source.id]?.graceMs ?? 0 == 0 {
                        throw StoreError(.notFound, "the deleted topic's grace period has ended")
                    }
                    guard objects.retained[id]?.pendings.min() ?? 0 > Self.pendingMs / 7 else {
                        throw StoreError(.rejected, "the restore has taken more than 6 days")
                    }
                })
        }
    }
}
