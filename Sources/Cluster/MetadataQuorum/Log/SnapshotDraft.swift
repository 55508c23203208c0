import KafkaProtocol
import KafkaWire
import LogStorage

/// A snapshot of committed records that has yet to be written, holding the quorum's control
/// records.
///
/// `write` may run on any thread, because a large image takes seconds to write. The member keeps
/// running meanwhile, and then registers the snapshot with `adopt`.
public struct SnapshotDraft: Sendable {
    let id: SnapshotID
    private let path: String
    private let directory: String
    private let fileSystem: any FileSystem
    private let contents: SnapshotContents
    private let now: ClockReading
    /// The number of log bytes that the snapshot covers since the previous one.
    let byteCount: Int

    fileprivate init(_ quorum: QuorumReplica, upTo end: Offset, now: ClockReading) {
        id = SnapshotID(endOffset: end, epoch: quorum.log.epoch(before: end))
        path = quorum.log.path(of: id)
        directory = quorum.log.directory
        fileSystem = quorum.log.fileSystem
        contents = SnapshotContents(
            lastTimestamp: quorum.commits.lastTimestamp,
            kraftVersion: quorum.controls.kraftVersion(before: end).map {
                KRaftVersionRecord(kRaftVersion: $0)
            },
            voters: quorum.controls.voters(before: end).map(\.record))
        self.now = now
        byteCount = quorum.bytesSinceSnapshot
    }

    /// Writes the file; it is on disk on return.
    public func write(
        _ records: [MetadataRecord], version: (MetadataRecord) -> Int16
    ) throws(QuorumError) {
        var contents = contents
        contents.records = records
        let bytes = try contents.encoded(epoch: id.epoch, now: now.wallMs, version: version)
        do throws(FileError) {
            try fileSystem.replaceFile(path, with: bytes, syncingDirectory: directory)
        } catch {
            throw .io(error)
        }
    }
}

extension QuorumReplica {
    /// Begins a snapshot of the committed records below `end`. Returns `nil` if one already covers
    /// them.
    public func draftSnapshot(upTo end: Offset, now: ClockReading) -> SnapshotDraft? {
        precondition(end <= highWatermark, "a snapshot must not include uncommitted records")
        guard end > latestSnapshot?.endOffset ?? .zero else { return nil }
        return SnapshotDraft(self, upTo: end, now: now)
    }

    /// Begins the snapshot that `repair` needs, which may overwrite a damaged one. Returns `nil` if
    /// there is no committed record below `end`. Do not pass it to `adopt`.
    public func draftRepair(upTo end: Offset, now: ClockReading) -> SnapshotDraft? {
        precondition(end <= highWatermark, "a snapshot must not include uncommitted records")
        return end > .zero ? SnapshotDraft(self, upTo: end, now: now) : nil
    }

    /// Registers a written snapshot, then deletes older snapshots and log segments as retention
    /// allows. A snapshot that a newer one has superseded is deleted immediately.
    public func adopt(_ draft: SnapshotDraft, now: ClockReading) throws(QuorumError) {
        guard draft.id.endOffset > latestSnapshot?.endOffset ?? .zero else {
            return try onDisk { () throws(FileError) in
                try log.fileSystem.remove(log.path(of: draft.id))
            }
        }
        log.note(draft.id)
        commits.snapshotWritten(covering: draft.byteCount)
        try log.clean(now: now.wallMs)
        commits.trim(before: log.startOffset)
    }

    /// Writes a snapshot synchronously.
    public func writeSnapshot(
        of records: [MetadataRecord], upTo end: Offset, now: ClockReading,
        version: (MetadataRecord) -> Int16
    ) throws(QuorumError) {
        guard let draft = draftSnapshot(upTo: end, now: now) else { return }
        try draft.write(records, version: version)
        try adopt(draft, now: now)
    }
}
