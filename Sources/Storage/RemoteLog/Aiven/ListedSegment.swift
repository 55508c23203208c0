import KafkaWire

/// The objects of one segment in a listing.
struct ListedSegment: Sendable {
    /// The key without a suffix.
    let key: String
    let baseOffset: Offset
    let id: KafkaUUID
    /// The size of each object, by suffix.
    var sizes: [String: Int] = [:]

    /// Groups the objects under `folder` by segment, and ignores those with other names.
    static func all(in objects: [ListedObject], folder: String) -> [ListedSegment] {
        var segments: [ListedSegment] = []
        for object in objects {
            // A name is 20 digits, a hyphen, an id of 22 characters, a period and the suffix.
            let name = Array(object.key.utf8.dropFirst(folder.utf8.count))
            func text(_ range: Range<Int>) -> String {
                String(decoding: name[range], as: UTF8.self)
            }
            guard name.count > 44, name[20] == UInt8(ascii: "-"), name[43] == UInt8(ascii: "."),
                let base = Int64(text(0..<20)), base >= 0, let id = KafkaUUID(text(21..<43))
            else { continue }
            let key = folder + text(0..<43)
            if segments.last?.key != key {
                segments.append(ListedSegment(key: key, baseOffset: Offset(base), id: id))
            }
            segments[segments.count - 1].sizes[text(44..<name.count)] = object.size
        }
        return segments
    }

    /// Why the segment cannot be adopted, as far as the listing shows; `nil` if it may be usable.
    var defect: KafkaSegments.Unusable? {
        if SegmentManifest.isMartlets(id) {
            return unusable("Martlet uploaded \(key).log, but no catalog lists it")
        }
        if sizes["indexes"] == nil, sizes["index"] != nil {
            return unusable(
                "\(key).index is in the layout that the plug-in used before October 2023, which "
                    + "Martlet does not support")
        }
        let missing = ["log", "indexes", "rsm-manifest"].first { sizes[$0] == nil }
        return missing.map { unusable("the object \(key).\($0) is missing", isIncomplete: true) }
    }

    /// Returns why the objects do not match their manifest; `nil` if they do.
    func mismatch(with manifest: SegmentManifest) -> KafkaSegments.Unusable? {
        let layout = BucketLayout(topicID: manifest.topicID, partition: manifest.partition)
        let base = manifest.segment.offsets.lowerBound
        guard key == layout.segmentKey(topic: manifest.topic, baseOffset: base, id: manifest.id)
        else { return unusable("the manifest \(key).rsm-manifest describes another segment") }
        for (suffix, expected) in [("log", manifest.logBytes), ("indexes", manifest.indexesBytes)] {
            guard let size = sizes[suffix], size != expected else { continue }
            return unusable("the object \(key).\(suffix) has \(size) bytes instead of \(expected)")
        }
        return nil
    }

    /// Returns the record that this segment cannot be read.
    func unusable(_ reason: String, isIncomplete: Bool = false) -> KafkaSegments.Unusable {
        KafkaSegments.Unusable(baseOffset: baseOffset, reason: reason, isIncomplete: isIncomplete)
    }
}

extension KafkaSegments {
    private static let parallelManifests = 16

    /// Lists a partition's objects and reads the manifests that `previous` does not have.
    ///
    /// - Parameter cataloged: the keys of segments to ignore.
    static func load(
        _ folder: String, skipping cataloged: Set<String>, reusing previous: KafkaSegments,
        from client: StoreClient, then: @escaping StoreClient.Then<KafkaSegments>
    ) {
        client.list(folder) { result in
            result.continuing(then) { objects in
                let work: @Sendable () -> [ListedSegment] = {
                    ListedSegment.all(in: objects, folder: folder).filter {
                        !cataloged.contains($0.key)
                    }
                }
                client.scheduler.inBackground(work) { listed in
                    read(listed, in: folder, reusing: previous, from: client, then: then)
                }
            }
        }
    }

    private static func read(
        _ listed: [ListedSegment], in folder: String, reusing previous: KafkaSegments,
        from client: StoreClient, then: @escaping StoreClient.Then<KafkaSegments>
    ) {
        var manifests = Dictionary(previous.manifests.map { ($0.segment.key, $0) }) { $1 }
        var defects: [String: Unusable] = [:]
        let unknown = listed.filter { $0.defect == nil && manifests[$0.key] == nil }
        inParallel(unknown, limit: parallelManifests) { segment, done in
            SegmentManifest.load(segmentKey: segment.key, from: client) { result in
                switch result {
                case .success(let manifest): manifests[segment.key] = manifest
                case .failure(let error) where error.kind == .notFound || error.kind == .corrupt:
                    defects[segment.key] = segment.unusable(
                        error.description, isIncomplete: error.kind == .notFound)
                case .failure(let error): return done(.failure(error))
                }
                done(.success(()))
            }
        } then: { result in
            then(result.map { KafkaSegments(folder, listed, manifests, defects) })
        }
    }

    private init(
        _ folder: String, _ listed: [ListedSegment], _ manifests: [String: SegmentManifest],
        _ defects: [String: Unusable]
    ) {
        self.init(folder: folder)
        for segment in listed {
            let manifest = manifests[segment.key]
            let mismatch = manifest.flatMap { segment.mismatch(with: $0) }
            if let defect = segment.defect ?? defects[segment.key] ?? mismatch {
                unusable.append(defect)
            } else if let manifest {
                self.manifests.append(manifest)
            }
        }
    }
}
