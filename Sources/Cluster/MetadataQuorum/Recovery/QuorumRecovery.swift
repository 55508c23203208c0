import KafkaProtocol
import KafkaWire
import LogStorage

/// Makes one surviving log the authoritative one after the loss of a majority of the voters
/// (ADR 59).
///
/// The result is a snapshot far beyond every offset and epoch that the lost voters can have
/// reached. No other log can win an election against it, and every other node fetches it.
package struct QuorumRecovery {
    /// The distance to the source's quorum epoch, leader epochs and partition epochs.
    package static let epochGap: Int32 = 1_000_000
    /// The distance to the source's end offset, and thus its broker epochs, and producer ids.
    package static let offsetGap: Int64 = 1_000_000_000

    /// The snapshot to write.
    package let id: SnapshotID
    private let source: SurvivingLog
    /// The number of gaps between the source and the snapshot.
    private let gaps: Int64

    /// Returns the log that Raft would elect. Among equal ones, it is the first recovered one, or
    /// else the first.
    package static func mostComplete(of logs: [SurvivingLog]) -> SurvivingLog? {
        logs.max { ($0.rank, $0.isRecovered ? 1 : 0) < ($1.rank, $1.isRecovered ? 1 : 0) }
    }

    /// Plans the recovery from `source`. Equal sources give equal snapshots, and a source that is
    /// already recovered is copied.
    ///
    /// - Parameter logs: All known logs, which may have been through more recoveries than `source`.
    package init(from source: SurvivingLog, among logs: [SurvivingLog]) throws(QuorumError) {
        let epoch = Int64(source.end.epoch.rawValue)
        let gap = Int64(Self.epochGap)
        let latest = logs.map { Int64($0.rank.epoch.rawValue) }.max() ?? 0
        gaps = max(source.isRecovered ? 0 : 1, (latest - epoch + gap + gap / 2) / gap)
        guard epoch + (gaps + 1) * gap < Int32.max else { throw .lastEpoch }
        self.source = source
        id = SnapshotID(
            endOffset: Offset(source.end.offset.rawValue.saturatingSum(gaps * Self.offsetGap)),
            epoch: LeaderEpoch(Int32(epoch + gaps * gap)))
    }

    /// Returns the name of the empty file that identifies a recovery's snapshot.
    static func marker(_ end: Offset) -> String { "recovered-\(end)" }

    /// Returns whether a recovery lies between the end of a log and a later snapshot.
    static func separates(_ end: LogEnd, from id: SnapshotID) -> Bool {
        end.offset > .zero && id.endOffset.rawValue - end.offset.rawValue >= offsetGap / 2
            && Int64(id.epoch.rawValue) - Int64(end.epoch.rawValue) >= epochGap / 2
    }

    /// Returns the snapshot's contents.
    ///
    /// - Parameters:
    ///   - records: The snapshot records of the image that the source's records produce.
    ///   - voter: The only voter of a dynamic quorum; `nil` for a static one.
    package func contents(
        of records: [MetadataRecord], voter: Voter?
    ) throws(QuorumError) -> SnapshotContents {
        func raised(_ epoch: Int32) throws(QuorumError) -> Int32 {
            let value = Int64(epoch) + gaps * Int64(Self.epochGap)
            guard let raised = Int32(exactly: value) else { throw .lastEpoch }
            return raised
        }
        var contents = source.contents
        contents.voters = voter.map { VoterSet([$0]).record }
        contents.records = []
        var nextProducerID: Int64 = 0
        for record in records {
            switch record {
            case .partitionRecord(var partition):
                partition.leaderEpoch = try raised(partition.leaderEpoch)
                partition.partitionEpoch = try raised(partition.partitionEpoch)
                contents.records.append(.partitionRecord(partition))
            case .producerIDsRecord(let block): nextProducerID = block.nextProducerID
            default: contents.records.append(record)
            }
        }
        let block = ProducerIDsRecord(
            brokerID: -1, brokerEpoch: -1,
            nextProducerID: nextProducerID.saturatingSum(gaps * Self.offsetGap))
        contents.records.append(.producerIDsRecord(block))
        return contents
    }

    /// Replaces `target` with the encoded snapshot. Returns the directory that keeps its former
    /// files, or `nil` if it had no records or already had this snapshot.
    ///
    /// The snapshot's rename is the commit point: a node that starts before it has its old log, and
    /// afterwards the new one. A repeated call completes an interrupted one.
    package func install(
        _ snapshot: [UInt8], in target: SurvivingLog
    ) throws(FileError) -> String? {
        let old = target.survey
        let files = target.survey.fileSystem
        let segments = MetadataLogFiles.segments(among: old.names).map(\.text)
        let snapshots = MetadataLogFiles.snapshots(among: old.names).filter { $0 != id }
        let replaced = segments + snapshots.map(\.fileName)
        var kept: KeptFiles?
        if try files.readFile(old.path(id.fileName), limit: .max) != snapshot {
            if !replaced.isEmpty || old.snapshot != nil {
                kept = try KeptFiles(in: old.directory, at: old.end.offset, files)
                try kept?.copyLog()
            }
            for (name, bytes) in [(Self.marker(id.endOffset), []), (id.fileName, snapshot)] {
                try files.replaceFile(old.path(name), with: bytes, syncingDirectory: old.directory)
            }
        }
        try old.removeDerivedFiles()
        var obsolete = replaced + [CommittedOffsetFile.name, QuorumFormat.replacementFileName]
        // A valid state stays, because it may hold a vote in the recovered quorum.
        if !old.hasValidState { obsolete.append(QuorumState.fileName) }
        for name in obsolete { try files.removeTree(old.path(name)) }
        try files.syncDirectory(old.directory)
        return kept?.path
    }
}
