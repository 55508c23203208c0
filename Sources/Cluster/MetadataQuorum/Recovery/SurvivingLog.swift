import KafkaProtocol
import KafkaWire
import LogStorage

/// The intact part of a stopped node's metadata log, as a candidate for a `QuorumRecovery`.
package struct SurvivingLog {
    let survey: LogSurvey
    /// The snapshot and all later records, committed or not, with the latest voters.
    package let contents: SnapshotContents
    /// The epoch and timestamp of each batch after the snapshot, by base offset.
    private let batches: [Offset: (epoch: LeaderEpoch, timestamp: Int64)]
    private let committedIdentifiers: ClusterIdentifiers

    /// Reads the directory that has the segments and snapshots. Throws `corrupt` for a record of an
    /// unknown type or version.
    package init(directory: String, _ fileSystem: any FileSystem) throws(QuorumError) {
        let survey = try onDisk { () throws(FileError) in
            try LogSurvey(of: directory, fileSystem)
        }
        var contents = try survey.snapshotContents()
        var batches: [Offset: (epoch: LeaderEpoch, timestamp: Int64)] = [:]
        var identifiers = ClusterIdentifiers()
        identifiers.apply(contents.records)
        try survey.forEachBatch { batch in
            for case .voters(let record) in batch.controls { contents.voters = record }
            for case .kraftVersion(let record) in batch.controls { contents.kraftVersion = record }
            contents.records += batch.records
            contents.lastTimestamp = max(contents.lastTimestamp, batch.timestamp)
            batches[batch.baseOffset] = (batch.epoch, batch.timestamp)
            if batch.lastOffset < survey.committed { identifiers.apply(batch.records) }
        }
        self.survey = survey
        self.contents = contents
        self.batches = batches
        committedIdentifiers = identifiers
    }

    /// The directory of the segments and snapshots.
    package var directory: String { survey.directory }
    /// The end of the intact records.
    package var end: LogEnd { survey.end }
    /// The offset below which the node knew the log to be committed. Damage can leave it above
    /// `end`.
    package var committed: Offset { max(survey.committed, survey.provenEnd) }
    /// Whether a file is damaged, or synced records are missing.
    package var isDamaged: Bool { survey.damage != nil || end < survey.flushed }
    /// Whether the directory exists and is not empty.
    package var hasFiles: Bool { !survey.names.isEmpty }
    /// Whether the log is the result of a recovery, and no leader has continued it.
    package var isRecovered: Bool { survey.names.contains(QuorumRecovery.marker(end.offset)) }

    /// The end by which logs are ranked. A recovered log is only as complete as its source.
    var rank: LogEnd {
        guard isRecovered else { return end }
        return LogEnd(
            epoch: LeaderEpoch(end.epoch.rawValue - QuorumRecovery.epochGap),
            offset: end.offset - QuorumRecovery.offsetGap)
    }

    /// Returns why `chosen` does not continue this log's committed records, or `nil` if it can.
    package func conflict(with chosen: SurvivingLog) -> String? {
        let required = isRecovered ? rank.offset : committed
        if required > chosen.rank.offset {
            return "lacks the committed records from offset \(chosen.rank.offset) to \(required)"
        }
        let known = min(required, end.offset)
        let different = batches.lazy.filter { offset, batch in
            offset < known && chosen.batches[offset].map { $0 != batch } == true
        }
        if let offset = different.map(\.key).min() {
            return "has a different record at offset \(offset)"
        }
        guard !isRecovered else { return nil }
        var later = ClusterIdentifiers()
        later.apply(chosen.contents.records)
        return committedIdentifiers.contradiction(in: later, after: known)
    }
}
