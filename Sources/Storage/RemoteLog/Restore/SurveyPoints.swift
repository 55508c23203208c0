import KafkaWire

extension StoreSurvey {
    /// A recovery point of the last cluster that used the store.
    package struct Point {
        package let key: String
        /// When it was taken, in ms since 1970; `nil` for a plan that had no recovery point.
        package let takenMs: Int64?
        package let content: RecoveryPoint
        /// Whether it is the plan from which that cluster was restored. An earlier release
        /// may have deleted its catalogs.
        package var isPlan: Bool { content.metadata.metadataOffset == 0 }
    }

    private static let parallelCatalogs = 32

    /// Returns the survey with its points, the catalogs that they pin, and their metadata if it is
    /// newer than the backup.
    func loadingPoints(from client: StoreClient, then: @escaping StoreClient.Then<Self>) {
        var survey = self
        let entries = objects.points.filter { $0.owner.generation == startedGeneration }
        inParallel(Array(entries.reversed()), limit: 1) { entry, done in
            client.load(entry) { result in
                guard case .failure(let error) = result, error.isDamage else {
                    return done(result.map { survey.add($0, as: entry) })
                }
                survey.damagedPoints.append(.init(error, key: entry.key))
                done(.success(()))
            }
        } then: { result in
            result.continuing(then) {
                let plan = objects.backups.last {
                    $0.isPlan && $0.owner.generation == startedGeneration
                }
                guard entries.isEmpty, let plan else { return survey.loadingPins(client, then) }
                client.load(plan) { result in
                    switch result {
                    case .success(let content):
                        survey.loadingBase(of: content, key: plan.key, client, then)
                    case .failure(let error):
                        guard error.isDamage else { return then(.failure(error)) }
                        survey.damagedPoints.append(.init(error, key: plan.key))
                        survey.loadingPins(client, then)
                    }
                }
            }
        }
    }

    /// Adds a plan, with the pins of the recovery point that it restored.
    private func loadingBase(
        of plan: ClusterBackup, key: String, _ client: StoreClient,
        _ then: @escaping StoreClient.Then<Self>
    ) {
        let finish: (RecoveryPoint?) -> Void = { base in
            var survey = self
            survey.add(plan: plan, key: key, base: base)
            survey.loadingPins(client, then)
        }
        let used = objects.points.last { $0.takenMs == plan.recoveryPointMs }
        guard let used else { return finish(nil) }
        client.load(used) { result in
            switch result {
            case .success(let base): finish(base)
            case .failure(let error):
                guard error.isDamage else { return then(.failure(error)) }
                finish(nil)
            }
        }
    }

    private mutating func add(_ point: RecoveryPoint, as key: ClusterObjects.Point) {
        points.append(Point(key: key.key, takenMs: key.takenMs, content: point))
        let known = (entry?.owner.generation ?? -1, entry?.offset ?? 0)
        guard backupDamage == nil, known < (key.owner.generation, key.offset) else { return }
        entry = ClusterObjects.Backup(owner: key.owner, offset: key.offset, writtenMs: key.takenMs)
        backup = point.metadata
    }

    /// Until a restored cluster has a point of its own, its plan serves as one.
    private mutating func add(plan: ClusterBackup, key: String, base: RecoveryPoint?) {
        guard !plan.choices.isEmpty else { return }
        var point = RecoveryPoint(metadata: plan, topics: [:])
        for topic in plan.topics {
            point.topics[topic.id] = topic.partitions.enumerated().map { index, partition in
                guard let source = partition.source else {
                    return .init(offsets: .zero..<Offset.zero, lastEpoch: .none)
                }
                let end = source.positionLimit ?? source.offsets.upperBound
                let newest = topics[topic.id]?.partitions[Int32(index)]?.catalog
                // A new leader writes the catalog again, and deletes the plan's. It keeps the one
                // that the restored point pins.
                let part = base?[BucketLayout(topicID: topic.id, partition: Int32(index))]
                let kept = part?.offsets.upperBound == end ? part?.pinned : nil
                let isSame = newest.map { $0.logStartOffset..<$0.endOffset } == source.offsets
                let version = isSame ? newest?.version : (kept ?? source.version)
                return .init(
                    offsets: min(source.offsets.lowerBound, end)..<end,
                    lastEpoch: newest?.epochs.last { $0.startOffset < end }?.epoch ?? .none,
                    pinned: newest?.mayHoldProgress == true ? version : nil)
            }
        }
        points.append(Point(key: key, takenMs: plan.recoveryPointMs, content: point))
    }

    private func loadingPins(_ client: StoreClient, _ then: @escaping StoreClient.Then<Self>) {
        var survey = self
        var pins: [(id: KafkaUUID, index: Int32, version: CatalogVersion)] = []
        for topic in sortedTopics {
            for (index, partition) in topic.partitions.sorted(by: { $0.key < $1.key }) {
                let layout = BucketLayout(topicID: topic.id, partition: index)
                let versions = Set(points.compactMap { $0.content[layout]?.pinned }).sorted()
                pins += versions.filter { $0 != partition.catalog?.version }
                    .map { (topic.id, index, $0) }
            }
        }
        inParallel(pins, limit: Self.parallelCatalogs) { pin, done in
            CatalogLoader(client, topicID: pin.id, partition: pin.index).read(pin.version) {
                // `shortfall` reports a catalog that cannot be read.
                if case .failure(let error) = $0, error.isDamage { return done(.success(())) }
                done($0.map { survey.topics[pin.id]?.partitions[pin.index]?.pinned.append($0) })
            }
        } then: { result in
            then(result.map { survey })
        }
    }

    /// Returns the catalog from which a partition's part of a point is restored.
    package func catalog(for part: RecoveryPoint.Partition, _ layout: BucketLayout) -> Catalog? {
        let stored = topics[layout.topicID]?.partitions[layout.partition]
        guard let pinned = part.pinned, pinned != stored?.catalog?.version else {
            return stored?.catalog
        }
        return stored?.pinned.first { $0.version == pinned }
    }

    /// Returns a finding if no catalog has a partition's part of a point.
    package func shortfall(
        of part: RecoveryPoint.Partition, _ layout: BucketLayout, topic: String
    ) -> StoreVerification.Finding? {
        let catalog = catalog(for: part, layout)
        let end = part.offsets.upperBound
        guard !part.offsets.isEmpty, catalog.map(part.isCovered) != true else { return nil }
        let reached = catalog?.endOffset ?? part.offsets.lowerBound
        let detail =
            reached < end
            ? "offsets \(reached) to \(end - 1) of \(topic)-\(layout.partition) are in the "
                + "recovery point, but not in a readable catalog"
            : "an unclean election, a lost disk or a restore replaced offsets of "
                + "\(topic)-\(layout.partition) below \(end), where the recovery point ends"
        let key = part.pinned.map(layout.catalogKey) ?? layout.catalogsPrefix
        return StoreVerification.Finding(kind: .missing, key: key, detail: detail)
    }

    /// Returns the shortfalls of the newest point, in the topics that are still uploaded.
    func shortfalls(in selected: Set<KafkaUUID>?) -> [StoreVerification.Finding] {
        guard let point = points.first, !point.isPlan else { return [] }
        let deleted = Set(objects.deletions.map(\.topicID))
        let key = "remote.storage.enable"
        let earlier = Dictionary(point.content.metadata.topics.map { ($0.id, $0.configs) }) { $1 }
        let kept = (backup?.topics ?? []).filter {
            selected?.contains($0.id) != false && !deleted.contains($0.id)
                && $0.configs[key] == earlier[$0.id]?[key]
        }
        return kept.flatMap { topic in
            (point.content.topics[topic.id] ?? []).enumerated().compactMap { index, part in
                let layout = BucketLayout(topicID: topic.id, partition: Int32(index))
                return shortfall(of: part, layout, topic: topic.name)
            }
        }
    }
}
