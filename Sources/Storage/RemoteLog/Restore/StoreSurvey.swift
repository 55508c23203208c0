import KafkaWire

/// The contents of a store, as its backups, claims and catalogs describe them.
package struct StoreSurvey {
    /// A partition that has a claim or a catalog.
    package struct Partition {
        /// The greatest writer of any of its objects.
        package var writer: WriterID
        /// The newest catalog; `nil` if there is none, or if it is damaged.
        package var catalog: Catalog?
        /// The reason that the newest catalog cannot be read.
        package var damage: StoreError?
        /// The version of the newest catalog, even if `catalog` ignores it.
        package var newestVersion: CatalogVersion?
        /// The older catalogs that recovery points name.
        var pinned: [Catalog] = []
    }

    /// How a topic's objects relate to the backup.
    package enum State: Equatable {
        /// The backup has the topic.
        case inBackup
        /// The topic was created after the backup. It existed at this offset of this generation.
        case newer(generation: Int32, offset: Int64)
        /// The topic was deleted, and its objects await removal.
        case deleted
        /// Nothing shows that the topic belongs to the cluster, or that it was deleted.
        case unknown
    }

    /// A topic that has objects.
    package struct Topic {
        package let id: KafkaUUID
        /// `nil` if no object names the topic.
        package var name: String?
        package var state = State.unknown
        /// The prefixes of its objects.
        package let prefixes: [String]
        package var partitions: [Int32: Partition] = [:]
    }

    package let objects: ClusterObjects
    /// The newest backup that a running cluster wrote, or else the newest plan of a restore.
    package internal(set) var entry: ClusterObjects.Backup?
    /// The content of `entry`; `nil` if there is none, or if it is damaged.
    package internal(set) var backup: ClusterBackup?
    /// The reason that `entry` cannot be read.
    package fileprivate(set) var backupDamage: StoreError?
    package internal(set) var topics: [KafkaUUID: Topic] = [:]
    /// The generation of the last cluster that has run. Later ones are only plans.
    package fileprivate(set) var startedGeneration: Int32
    /// That cluster's readable recovery points, newest first, and the others.
    package internal(set) var points: [Point] = []
    package internal(set) var damagedPoints: [StoreVerification.Finding] = []

    /// The topics, by name and id.
    package var sortedTopics: [Topic] {
        topics.values.sorted { ($0.name ?? "", $0.id) < ($1.name ?? "", $1.id) }
    }

    fileprivate init(_ objects: ClusterObjects) {
        self.objects = objects
        entry =
            objects.backups.last { !$0.isPlan && objects.owners.contains($0.owner) }
            ?? objects.newestBackup
        let running = objects.owners.filter(objects.isUsed) + objects.points.map(\.owner)
        startedGeneration = running.map(\.generation).max() ?? 0
    }

    /// Makes `catalog` that of its partition.
    package mutating func replace(_ catalog: Catalog) {
        let topic = Topic(id: catalog.topicID, name: catalog.topic, state: .inBackup, prefixes: [])
        let partition = Partition(writer: catalog.version.writer)
        topics[topic.id, default: topic].partitions[catalog.partition, default: partition].catalog =
            catalog
    }

    /// Returns whether both surveys found the same metadata, points and catalogs.
    package func hasSameContent(as other: StoreSurvey) -> Bool {
        let versions = [self, other].map { survey in
            survey.topics.mapValues { $0.partitions.compactMapValues(\.newestVersion) }
                .filter { !$0.value.isEmpty }
        }
        return entry == other.entry && objects.points == other.objects.points
            && objects.deletions == other.objects.deletions && versions[0] == versions[1]
    }

    /// Reads the store, with one request for each partition.
    ///
    /// - Parameters:
    ///   - ignoresPlans: Whether to ignore the catalogs of restores whose cluster has not started.
    ///   - attempts: The maximum number of readings while a running cluster replaces its points.
    package static func load(
        from client: StoreClient, ignoresPlans: Bool = false, attempts: Int = 3,
        then: @escaping StoreClient.Then<Self>
    ) {
        let finish: StoreClient.Then<Self> = { result in
            guard attempts > 1, case .success(let survey) = result,
                !(survey.damagedPoints + survey.shortfalls(in: nil)).isEmpty
            else { return then(result) }
            load(from: client, ignoresPlans: ignoresPlans, attempts: attempts - 1, then: then)
        }
        client.listCluster { result in
            result.continuing(then) {
                SurveyLoad(client, StoreSurvey($0), ignoresPlans: ignoresPlans, finish).start()
            }
        }
    }
}

extension WriterID {
    /// Returns the writer with whose claim a restore fences the leaders of earlier generations.
    /// Every leader of `generation` is greater.
    package static func restore(generation: Int32) -> WriterID {
        WriterID(generation: generation, epoch: LeaderEpoch(0))
    }
}

extension StoreError {
    /// Whether the object is at fault, so that other objects may still be readable.
    var isDamage: Bool { kind == .corrupt || kind == .notFound }
}

/// One run of `StoreSurvey.load`.
private final class SurveyLoad {
    private static let parallelRequests = 32

    private let client: StoreClient
    private var survey: StoreSurvey
    private let ignoresPlans: Bool
    private let then: StoreClient.Then<StoreSurvey>
    private var newest: [BucketLayout: CatalogVersion] = [:]
    /// For each topic, a leader's claim of the greatest generation.
    private var claims: [KafkaUUID: (generation: Int32, key: String)] = [:]

    init(
        _ client: StoreClient, _ survey: StoreSurvey, ignoresPlans: Bool,
        _ then: @escaping StoreClient.Then<StoreSurvey>
    ) {
        self.client = client
        self.survey = survey
        self.then = then
        self.ignoresPlans = ignoresPlans
    }

    func start() {
        guard let entry = survey.entry else { return listTopics() }
        client.load(entry) { [self] result in
            switch result {
            case .success(let backup): survey.backup = backup
            case .failure(let error):
                guard error.isDamage else { return then(.failure(error)) }
                survey.backupDamage = error
            }
            listTopics()
        }
    }

    private func listTopics() {
        client.listTopics { [self] result in
            result.continuing(then) { stored in
                for (id, prefixes) in stored.prefixes {
                    survey.topics[id] = StoreSurvey.Topic(
                        id: id, name: stored.names[id], prefixes: prefixes)
                }
                client.list(BucketLayout.partitionsPrefix) { [self] result in
                    result.continuing(then) { listing in
                        add(listing.map(\.key))
                        readCatalogs()
                    }
                }
            }
        }
    }

    private func add(_ keys: [String]) {
        for case let writer? in keys.map({ BucketLayout.parse($0)?.entry.writer })
        where writer != .restore(generation: writer.generation) {
            survey.startedGeneration = max(survey.startedGeneration, writer.generation)
        }
        for key in keys { add(key) }
    }

    private func add(_ key: String) {
        guard let (layout, entry) = BucketLayout.parse(key), survey.topics[layout.topicID] != nil
        else { return }
        let id = layout.topicID
        let writer = entry.writer
        let known = survey.topics[id]?.partitions[layout.partition]
        survey.topics[id]?.partitions[layout.partition] = .init(
            writer: max(known?.writer ?? writer, writer), newestVersion: known?.newestVersion)
        switch entry {
        case .catalog(let version):
            survey.topics[id]?.partitions[layout.partition]?.newestVersion = max(
                known?.newestVersion ?? version, version)
            if ignoresPlans, version.generation > survey.startedGeneration { return }
            newest[layout] = max(newest[layout] ?? version, version)
        case .claim where writer != .restore(generation: writer.generation):
            if writer.generation > claims[id]?.generation ?? -1 {
                claims[id] = (writer.generation, key)
            }
        case .claim, .page: break
        }
    }

    private func readCatalogs() {
        let all = newest.sorted {
            ($0.key.topicID, $0.key.partition) < ($1.key.topicID, $1.key.partition)
        }
        inParallel(all, limit: Self.parallelRequests) { [self] item, done in
            let layout = item.key
            let loader = CatalogLoader(client, topicID: layout.topicID, partition: layout.partition)
            loader.read(item.value) { [self] result in
                guard case .failure(let error) = result, error.kind == .notFound else {
                    return done(record(result.map { $0 }, of: layout))
                }
                // A running leader has replaced the catalog since the listing.
                loader.newest { [self] in done(record($0, of: layout)) }
            }
        } then: { [self] result in
            result.continuing(then) { readPoints() }
        }
    }

    private func readPoints() {
        survey.loadingPoints(from: client) { [self] result in
            result.continuing(then) { loaded in
                survey = loaded
                classifyTopics()
            }
        }
    }

    private func record(
        _ result: Result<Catalog?, StoreError>, of layout: BucketLayout
    ) -> Result<Void, StoreError> {
        switch result {
        case .success(let catalog):
            survey.topics[layout.topicID]?.partitions[layout.partition]?.catalog = catalog
            if let catalog { survey.topics[layout.topicID]?.name = catalog.topic }
        case .failure(let error):
            guard error.isDamage else { return .failure(error) }
            survey.topics[layout.topicID]?.partitions[layout.partition]?.damage = error
        }
        return .success(())
    }

    private func classifyTopics() {
        for topic in survey.backup?.topics ?? [] {
            survey.topics[topic.id]?.state = .inBackup
            survey.topics[topic.id]?.name = topic.name
        }
        let generation = survey.entry?.owner.generation ?? 0
        for deletion in survey.objects.deletions {
            // A replaced cluster cannot delete a topic of the cluster that was restored from it.
            let isKept = survey.topics[deletion.topicID]?.state == .inBackup
            if isKept, deletion.generation < generation { continue }
            survey.topics[deletion.topicID]?.state = .deleted
        }
        for (id, retained) in survey.objects.retained where retained.graceMs != nil {
            if survey.topics[id]?.state == .unknown { survey.topics[id]?.state = .deleted }
        }
        let open = survey.sortedTopics.filter { $0.state == .unknown }.map(\.id)
        inParallel(open, limit: Self.parallelRequests) { [self] id, done in
            guard let found = claims[id], found.generation >= generation else {
                return done(.success(()))
            }
            client.loadClaim(found.key) { [self] result in
                if case .failure(let error) = result, !error.isDamage {
                    return done(.failure(error))
                }
                classify(id, by: (try? result.get()) ?? nil, generation: found.generation)
                done(.success(()))
            }
        } then: { [self] result in
            result.continuing(then) { nameEmptyTopics() }
        }
    }

    /// Only its definition names a deleted topic that had no records.
    private func nameEmptyTopics() {
        let unnamed = survey.sortedTopics.filter { $0.name == nil }.map(\.id)
        inParallel(unnamed, limit: Self.parallelRequests) { [self] id, done in
            guard let key = survey.objects.retained[id]?.definition?.key(of: id) else {
                return done(.success(()))
            }
            client.get(key) { [self] result in
                let parsed = result.tryMap { bytes throws(StoreError) in
                    try ClusterBackup(decoding: bytes, key: key)
                }
                // The controller may have removed the topic since the listing.
                if case .failure(let error) = parsed, error.isDamage { return done(.success(())) }
                done(parsed.map { survey.topics[id]?.name = $0.topics.first?.name })
            }
        } then: { [self] result in
            then(result.map { survey })
        }
    }

    /// A claim that cannot be read proves no deletion, so its topic is kept.
    private func classify(_ id: KafkaUUID, by claim: Claim?, generation: Int32) {
        if let claim { survey.topics[id]?.name = claim.topic }
        let offset = claim?.metadataOffset.rawValue ?? .max
        let isDeleted =
            generation == survey.entry?.owner.generation
            && offset <= survey.backup?.metadataOffset ?? -1
        survey.topics[id]?.state =
            isDeleted ? .deleted : .newer(generation: generation, offset: offset)
    }
}
