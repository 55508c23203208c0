import KafkaRecords
import KafkaWire
import LogStorage

/// A damaged file of the metadata log.
struct MetadataDamage {
    let path: String
    let reason: String
}

/// The intact part of a metadata log's files: the newest intact snapshot, and the batches that
/// continue it. A survey changes no file.
struct LogSurvey {
    /// The intact batches of one segment that follow the snapshot.
    struct Part {
        let segment: SegmentFileName
        let baseOffset: Offset
        var bytes: Range<Int>
    }

    let directory: String
    let fileSystem: any FileSystem
    let names: [String]
    /// The contents of `committed-offset`.
    let committed: Offset
    let flushed: LogEnd
    private(set) var snapshot: SnapshotID?
    private(set) var parts: [Part] = []
    /// The end of the intact records.
    private(set) var end = LogEnd.zero
    /// The first damage that needs `repair`. Opening the log handles an invalid end by itself.
    private(set) var damage: MetadataDamage?
    /// Whether a metadata record is known to be committed.
    private(set) var isBootstrapped = false
    /// Whether `quorum-state` is missing or can be parsed.
    private(set) var hasValidState = true
    /// Whether `partition.metadata` is missing or names the metadata topic.
    private(set) var hasValidTopicID = true
    /// The highest epoch that a synced record can have.
    private var maxEpoch = LeaderEpoch(.max)

    private var start: Offset { snapshot?.endOffset ?? .zero }
    /// The offset below which the names of the files prove all records to be committed.
    var provenEnd: Offset {
        let first = MetadataLogFiles.segments(among: names).first?.baseOffset
        return max(
            first ?? .zero, MetadataLogFiles.snapshots(among: names).last?.endOffset ?? .zero)
    }

    /// Surveys a metadata log's directory, which need not exist.
    init(of directory: String, _ fileSystem: any FileSystem) throws(FileError) {
        self.directory = directory
        self.fileSystem = fileSystem
        names = try fileSystem.status(directory) == nil ? [] : fileSystem.list(directory)
        (committed, flushed) = try CommittedOffsetFile.read(in: directory, fileSystem)
        do throws(QuorumError) {
            let epoch = try QuorumState(in: directory, fileSystem).leaderEpoch
            if epoch > 0 { maxEpoch = max(LeaderEpoch(epoch), flushed.epoch) }
        } catch {
            if case .io(let cause) = error { throw cause }
            hasValidState = false
        }
        for id in MetadataLogFiles.snapshots(among: names).reversed() where snapshot == nil {
            if let reason = try MetadataLogFiles.damage(inSnapshot: path(id.fileName), fileSystem) {
                damage = damage ?? MetadataDamage(path: path(id.fileName), reason: reason)
            } else {
                snapshot = id
                isBootstrapped = true
                end = LogEnd(epoch: id.epoch, offset: id.endOffset)
            }
        }
        try scanSegments()
        try checkTopicID()
    }

    private mutating func checkTopicID() throws(FileError) {
        do throws(LogError) {
            let id = try PartitionMetadataFile.read(directory, fileSystem)
            if id == nil || id == .metadataTopic { return }
        } catch {
            if case .io(let cause) = error { throw cause }
        }
        hasValidTopicID = false
        let path = path(PartitionMetadataFile.fileName)
        damage = damage ?? MetadataDamage(path: path, reason: "it lacks the metadata topic's id")
    }

    func path(_ name: String) -> String { "\(directory)/\(name)" }

    private mutating func scanSegments() throws(FileError) {
        let segments = MetadataLogFiles.segments(among: names)
        guard var next = segments.first?.baseOffset else { return }
        guard let first = segments.lastIndex(where: { $0.baseOffset <= start }) else {
            let reason =
                "the log starts at offset \(next), and no snapshot covers the records before it"
            damage = damage ?? MetadataDamage(path: directory, reason: reason)
            return
        }
        // Damage to records that the snapshot covers.
        var covered: MetadataDamage?
        for (index, segment) in segments.enumerated() {
            let path = path(segment.text)
            if segment.baseOffset != next {
                guard index <= first else { break }
                covered = covered ?? MetadataDamage(path: path, reason: "expected offset \(next)")
                next = segment.baseOffset
            }
            let file = try fileSystem.open(path, .read)
            guard let flaw = try scan(file, segment, from: 0, &next, collects: index >= first)
            else { continue }
            guard index < first || next < start else { break }
            covered = covered ?? MetadataDamage(path: path, reason: flaw)
            guard index == first else { continue }
            next = start
            guard let position = try MetadataLogFiles.position(of: start, in: file),
                try scan(file, segment, from: position, &next, collects: true) == nil
            else { break }
        }
        // Without later records, this may be the unsynced end of a broker's log.
        if !parts.isEmpty { damage = damage ?? covered }
    }

    /// Scans a segment from `position`, where offset `next` must be. Returns its first flaw.
    private mutating func scan(
        _ file: any StorageFile, _ segment: SegmentFileName, from position: Int,
        _ next: inout Offset, collects: Bool
    ) throws(FileError) -> String? {
        var isUnreadable = false
        let flaw = try MetadataLogFiles.scan(
            file, from: position, unreadable: { isUnreadable = true }
        ) { header, position, bytes in
            // A batch's checksum covers neither its offset nor its epoch.
            guard header.baseOffset == next else { return "expected offset \(next)" }
            let epoch = header.partitionLeaderEpoch
            let isPart = collects && header.lastOffset >= start
            let isKnown = next < max(committed, flushed.offset)
            if isKnown, epoch > maxEpoch || (isPart && !parts.isEmpty && epoch < end.epoch) {
                let reason = "the batch at offset \(next) cannot be of epoch \(epoch)"
                damage = damage ?? MetadataDamage(path: path(segment.text), reason: reason)
                return reason
            }
            if isPart {
                // A crash can leave a diverging log beside a fetched snapshot.
                guard epoch >= end.epoch else { return "expected epoch \(end.epoch) or later" }
                add(header, of: segment, position..<position + bytes.count)
            }
            next = header.nextOffset
            return nil
        }
        // Opening the log could not remove such an end.
        if isUnreadable, let flaw {
            damage = damage ?? MetadataDamage(path: path(segment.text), reason: flaw)
        }
        return flaw
    }

    private mutating func add(
        _ header: RecordBatchHeader, of segment: SegmentFileName, _ bytes: Range<Int>
    ) {
        if let last = parts.last, last.segment == segment {
            parts[parts.count - 1].bytes = last.bytes.lowerBound..<bytes.upperBound
        } else {
            parts.append(Part(segment: segment, baseOffset: header.baseOffset, bytes: bytes))
        }
        end = LogEnd(epoch: header.partitionLeaderEpoch, offset: header.nextOffset)
        if !header.isControl, end.offset <= committed { isBootstrapped = true }
    }

    // MARK: Contents

    /// Throws `corrupt` if the intact records do not make up for a damaged or missing snapshot.
    func requireSnapshotRecords() throws(QuorumError) {
        guard let damage, end.offset < provenEnd else { return }
        throw .corrupt(damage.path, "\(damage.reason); no other voter is configured to supply it")
    }

    /// Returns the decoded snapshot, which is empty if there is none.
    func snapshotContents() throws(QuorumError) -> SnapshotContents {
        guard let snapshot else { return SnapshotContents() }
        let bytes = try onDisk { () throws(FileError) in
            try fileSystem.readFile(path(snapshot.fileName), limit: MetadataLog.snapshotLimit)
        }
        return try SnapshotContents(decoding: bytes ?? [], path: path(snapshot.fileName))
    }

    /// Decodes the intact batches after the snapshot. Throws `corrupt` for a record of an unknown
    /// type or version.
    func forEachBatch(_ body: (MetadataBatch) -> Void) throws(QuorumError) {
        for part in parts {
            let path = path(part.segment.text)
            var rest = part.bytes
            while !rest.isEmpty {
                let bytes = try onDisk { () throws(FileError) in
                    try fileSystem.open(path, .read).readBytes(
                        at: rest.lowerBound, count: min(rest.count, MetadataLog.batchLimit))
                }
                let (batches, size) = try MetadataBatch.whole(in: bytes, path: path)
                guard size > 0 else {
                    throw .corrupt(path, "cannot read the batch at byte \(rest.lowerBound)")
                }
                batches.forEach(body)
                rest = rest.dropFirst(size)
            }
        }
    }
}
