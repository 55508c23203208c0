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
    func mismatch(with manifest: SegmentManifest, folder: String) -> KafkaSegments.Unusable? {
        guard manifest.id == id, manifest.segment.offsets.lowerBound == baseOffset,
            folder == "\(manifest.topic)-\(manifest.topicID)/\(manifest.partition)/"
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

/// Downloads the manifests of listed segments, a bounded number at a time.
final class ManifestLoad {
    private static let maxInFlight = 16

    private let folder: String
    private let listed: [ListedSegment]
    private let client: StoreClient
    private let then: StoreClient.Then<KafkaSegments>
    private var manifests: [String: SegmentManifest] = [:]
    private var defects: [String: KafkaSegments.Unusable] = [:]
    private var next = 0
    private var inFlight = 0
    private var failure: StoreError?

    /// Creates a load that reuses the manifests in `known`. The caller calls `proceed` next.
    init(
        _ folder: String, _ listed: [ListedSegment], _ known: [SegmentManifest],
        _ client: StoreClient, _ then: @escaping StoreClient.Then<KafkaSegments>
    ) {
        (self.folder, self.listed, self.client, self.then) = (folder, listed, client, then)
        for manifest in known { manifests[manifest.segment.key] = manifest }
    }

    /// Starts further downloads, or delivers the result if none remain.
    func proceed() {
        while failure == nil, inFlight < Self.maxInFlight, next < listed.count {
            let segment = listed[next]
            next += 1
            defects[segment.key] = segment.defect
            guard defects[segment.key] == nil, manifests[segment.key] == nil else { continue }
            inFlight += 1
            SegmentManifest.load(segmentKey: segment.key, from: client) { [self] result in
                inFlight -= 1
                record(result, of: segment)
                proceed()
            }
        }
        guard inFlight == 0 else { return }
        if let failure { return then(.failure(failure)) }
        then(.success(result))
    }

    private func record(_ result: Result<SegmentManifest, StoreError>, of segment: ListedSegment) {
        switch result {
        case .success(let manifest): manifests[segment.key] = manifest
        case .failure(let error) where error.kind == .notFound || error.kind == .corrupt:
            defects[segment.key] = segment.unusable(
                error.description, isIncomplete: error.kind == .notFound)
        case .failure(let error): failure = failure ?? error
        }
    }

    private var result: KafkaSegments {
        var found = KafkaSegments(folder: folder)
        for segment in listed {
            let manifest = manifests[segment.key]
            let mismatch = manifest.flatMap { segment.mismatch(with: $0, folder: folder) }
            if let defect = defects[segment.key] ?? mismatch {
                found.unusable.append(defect)
            } else if let manifest {
                found.manifests.append(manifest)
            }
        }
        return found
    }
}
