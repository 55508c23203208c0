import KafkaProtocol
import KafkaWire
import LogStorage

/// Reads the metadata records on disk without changing any file, before the log is recovered.
public enum StoredRecords {
    /// Calls `body` for the records of the newest intact snapshot and of the log after it, in order
    /// and whether they are committed or not. A damaged batch ends the log, as it does in recovery.
    ///
    /// - Parameter isAlone: whether the node is configured without other controllers. Unless the
    ///   log names some, it must then have all committed records, or `lostRecords` is thrown.
    /// - Returns: Whether the log can be opened without a repair.
    /// - Throws: `corrupt` for an intact batch with a record of an unknown type or version and,
    ///   with `isAlone`, for a damaged snapshot that the other files cannot replace.
    @discardableResult
    public static func forEach(
        in logDirectory: String, _ fileSystem: any FileSystem, isAlone: Bool = false,
        _ body: (MetadataRecord) -> Void
    ) throws(QuorumError) -> Bool {
        let survey = try onDisk { () throws(FileError) in
            try LogSurvey(of: "\(logDirectory)/\(QuorumReplica.topicPartition)", fileSystem)
        }
        if isAlone { try survey.requireSnapshotRecords() }
        let contents = try survey.snapshotContents()
        contents.records.forEach(body)
        var voters = contents.voters
        try survey.forEachBatch { batch in
            for case .voters(let record) in batch.controls { voters = record }
            batch.records.forEach(body)
        }
        let end = survey.end.offset
        if isAlone, voters?.voters.count ?? 1 == 1, end < survey.committed {
            throw .lostRecords(survey.directory, end: end, committed: survey.committed)
        }
        return survey.damage == nil
    }
}
