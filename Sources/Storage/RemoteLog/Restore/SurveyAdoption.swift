import KafkaWire

extension StoreSurvey {
    private static let parallelScans = 8

    /// Returns the survey with a catalog for each partition that has only Apache Kafka's segments.
    /// It does not write those catalogs.
    ///
    /// A partition whose segments cannot be adopted, or whose catalog is lost, gets `damage`: if it
    /// were restored as empty, its leader would delete the segments as orphans.
    ///
    /// - Parameter ignored: The topics that are not tiered.
    package func adopting(
        as version: CatalogVersion, ignoring ignored: Set<KafkaUUID>, from client: StoreClient,
        then: @escaping StoreClient.Then<StoreSurvey>
    ) {
        var survey = self
        let candidates = sortedTopics.filter { $0.isLive && !ignored.contains($0.id) }
        inParallel(candidates, limit: Self.parallelScans) { topic, done in
            let name = topic.name ?? ""
            topic.uncatalogedPartitions(from: client) { result in
                result.continuing(done) { indexes in
                    let adopt: (Int32, @escaping StoreClient.Then<Void>) -> Void = { index, done in
                        let layout = BucketLayout(topicID: topic.id, partition: index)
                        Self.scan(name, layout, client) { result in
                            done(survey.record(result, of: layout, as: version))
                        }
                    }
                    inParallel(indexes, limit: Self.parallelScans, adopt, then: done)
                }
            }
        } then: { result in
            then(result.map { survey })
        }
    }

    private static func scan(
        _ topic: String, _ layout: BucketLayout, _ client: StoreClient,
        then: @escaping StoreClient.Then<Catalog?>
    ) {
        client.list(layout.segmentsPrefix(topic: topic)) { result in
            result.continuing(then) { objects in
                let keys = objects.map(\.key).filter {
                    BucketLayout.segmentKey(ofObject: $0) != nil
                }
                // Without a manifest, a segment is what remains of an interrupted upload.
                for key in keys where key.hasSuffix(".rsm-manifest") && !isKafkas(key) {
                    let reason = "\(key) exists, but \(layout.catalogsPrefix) has no catalog"
                    return then(.failure(StoreError(.corrupt, reason)))
                }
                guard keys.contains(where: isKafkas) else { return then(.success(nil)) }
                AdoptionScan(
                    client, topic: topic, topicID: layout.topicID, partition: layout.partition
                ).latestCatalog(then: then)
            }
        }
    }

    private mutating func record(
        _ result: Result<Catalog?, StoreError>, of layout: BucketLayout, as version: CatalogVersion
    ) -> Result<Void, StoreError> {
        var partition =
            topics[layout.topicID]?.partitions[layout.partition]
            ?? Partition(writer: version.writer)
        switch result {
        case .success(let scanned):
            guard let found = scanned else { return .success(()) }
            partition.catalog = Catalog(
                topic: found.topic, topicID: found.topicID, partition: found.partition,
                version: version, writtenMs: found.writtenMs, logStartOffset: found.logStartOffset,
                epochs: found.epochs, segments: found.segments, abandoned: found.abandoned)
        case .failure(let error):
            guard error.isDamage else { return .failure(error) }
            partition.damage = error
        }
        topics[layout.topicID]?.partitions[layout.partition] = partition
        return .success(())
    }

    /// Returns whether Apache Kafka uploaded the segment's object with this key.
    static func isKafkas(_ key: String) -> Bool {
        let id = BucketLayout.segmentKey(ofObject: key).flatMap { KafkaUUID(String($0.suffix(22))) }
        return id.map { !SegmentManifest.isMartlets($0) } ?? false
    }

    /// Returns the partition in the key of a segment's object, or in its prefix.
    static func partition(ofSegment key: String) -> Int32? {
        let index = key.split(separator: "/").dropFirst().first.flatMap { Int32($0) }
        return index.flatMap { $0 >= 0 ? $0 : nil }
    }
}

extension StoreSurvey.Topic {
    /// Lists the partitions that have segments but no catalog.
    fileprivate func uncatalogedPartitions(
        from client: StoreClient, then: @escaping StoreClient.Then<[Int32]>
    ) {
        let prefix = BucketLayout.segmentsPrefix(topic: name ?? "", topicID: id)
        guard prefixes.contains(prefix) else { return then(.success([])) }
        client.listFolders(prefix) { result in
            result.continuing(then) { folders in
                let all = folders.compactMap { StoreSurvey.partition(ofSegment: $0) }
                let open = all.filter {
                    partitions[$0]?.catalog == nil && partitions[$0]?.damage == nil
                }
                then(.success(open))
            }
        }
    }
}
