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
    package let entry: ClusterObjects.Backup?
    /// The content of `entry`; `nil` if there is none, or if it is damaged.
    package fileprivate(set) var backup: ClusterBackup?
    /// The reason that `entry` cannot be read.
    package fileprivate(set) var backupDamage: StoreError?
    package internal(set) var topics: [KafkaUUID: Topic] = [:]

    /// The topics, by name and id.
    package var sortedTopics: [Topic] {
        topics.values.sorted { ($0.name ?? "", $0.id) < ($1.name ?? "", $1.id) }
    }

    fileprivate init(_ objects: ClusterObjects) {
        self.objects = objects
        entry =
            objects.backups.last { !$0.isPlan && objects.owners.contains($0.owner) }
            ?? objects.newestBackup
    }

    /// Reads the store, with one request for each partition.
    package static func load(from client: StoreClient, then: @escaping StoreClient.Then<Self>) {
        client.listCluster { result in
            result.continuing(then) { SurveyLoad(client, StoreSurvey($0), then).start() }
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
    private let then: StoreClient.Then<StoreSurvey>
    private var newest: [BucketLayout: CatalogVersion] = [:]
    /// For each topic, a leader's claim of the greatest generation.
    private var claims: [KafkaUUID: (generation: Int32, key: String)] = [:]

    init(
        _ client: StoreClient, _ survey: StoreSurvey,
        _ then: @escaping StoreClient.Then<StoreSurvey>
    ) {
        (self.client, self.survey, self.then) = (client, survey, then)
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
                        for object in listing { add(object.key) }
                        readCatalogs()
                    }
                }
            }
        }
    }

    private func add(_ key: String) {
        guard let (layout, entry) = BucketLayout.parse(key), survey.topics[layout.topicID] != nil
        else { return }
        let (id, writer) = (layout.topicID, entry.writer)
        let known = survey.topics[id]?.partitions[layout.partition]?.writer ?? writer
        survey.topics[id]?.partitions[layout.partition] = .init(writer: max(known, writer))
        switch entry {
        case .catalog(let version): newest[layout] = max(newest[layout] ?? version, version)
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
            result.continuing(then) { classifyTopics() }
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
