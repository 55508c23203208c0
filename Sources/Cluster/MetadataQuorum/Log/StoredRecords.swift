import KafkaProtocol
import KafkaRecords
import KafkaWire
import LogStorage

/// Reads the metadata records on disk without changing any file, before the log is recovered.
public enum StoredRecords {
    /// Calls `body` for the records of the newest snapshot and of the log after it, in order and
    /// whether they are committed or not. A damaged batch ends the log, as it does in recovery.
    ///
    /// - Parameter isAlone: whether the node is configured without other controllers. Unless the
    ///   log names some, it must then have all committed records, or `lostRecords` is thrown.
    /// - Throws: `corrupt` for a damaged snapshot, and for an intact batch with a record of an
    ///   unknown type or version.
    public static func forEach(
        in logDirectory: String, _ fileSystem: any FileSystem, isAlone: Bool = false,
        _ body: (MetadataRecord) -> Void
    ) throws(QuorumError) {
        let directory = "\(logDirectory)/\(QuorumReplica.topicPartition)"
        let names = try onDisk { () throws(FileError) in
            try fileSystem.status(directory) == nil ? [] : fileSystem.list(directory)
        }
        var next = Offset.zero
        var voters: VotersRecord?
        if let id = names.compactMap({ SnapshotID(fileName: $0) }).max(), id.endOffset > .zero {
            let path = "\(directory)/\(id.fileName)"
            let bytes = try onDisk { () throws(FileError) in
                try fileSystem.readFile(path, limit: MetadataLog.snapshotLimit)
            }
            let contents = try SnapshotContents(decoding: bytes ?? [], path: path)
            contents.records.forEach(body)
            voters = contents.voters
            next = id.endOffset
        }
        let segments = names.compactMap { SegmentFileName($0) }
            .filter { $0.kind == .log && $0.state == .live }
            .sorted { $0.baseOffset < $1.baseOffset }
        let first = segments.lastIndex { $0.baseOffset <= next } ?? 0
        for segment in segments[first...] where segment.baseOffset <= next {
            let path = "\(directory)/\(segment.text)"
            let file = try onDisk { () throws(FileError) in try fileSystem.open(path, .read) }
            try read(file, path, from: &next) { batch in
                for case .voters(let record) in batch.controls { voters = record }
                for record in batch.records { body(record) }
            }
        }
        guard isAlone, voters?.voters.count ?? 1 == 1 else { return }
        let committed = try onDisk { () throws(FileError) in
            try CommittedOffsetFile.read(in: directory, fileSystem)
        }
        if next < committed { throw .lostRecords(directory, end: next, committed: committed) }
    }

    /// Reads the intact batches of one segment from offset `next` on, and advances `next`.
    private static func read(
        _ file: any StorageFile, _ path: String, from next: inout Offset,
        _ body: (MetadataBatch) -> Void
    ) throws(QuorumError) {
        var position = 0
        while true {
            let bytes = try onDisk { () throws(FileError) in
                let count = min(try file.size - position, MetadataLog.batchLimit)
                return try file.readBytes(at: position, count: count)
            }
            let intact = intactBatches(in: bytes, from: next)
            if intact.upperBound == 0 { return }
            for batch in try MetadataBatch.all(in: Array(bytes[intact]), path: path) {
                body(batch)
                next = batch.lastOffset + 1
            }
            position += intact.upperBound
        }
    }

    /// Returns the byte range of the batches from offset `start` up to the first damaged one.
    private static func intactBatches(in bytes: [UInt8], from start: Offset) -> Range<Int> {
        // Safe because `UInt8` has no padding.
        let span = unsafe bytes.span.bytes
        var batches = BatchIterator(span)
        var intact = 0..<0
        do throws(BatchError) {
            while let batch = try batches.next() {
                let end = batch.range.upperBound
                if intact.isEmpty, batch.header.lastOffset < start {
                    intact = end..<end
                    continue
                }
                try RecordBatchHeader.verifyCRC(span.extracting(batch.range), header: batch.header)
                intact = intact.lowerBound..<end
            }
        } catch {
            // Stop at the damaged batch without an error. Recovery truncates the log there and
            // reports it.
        }
        return intact
    }

    private static func onDisk<T>(_ body: () throws(FileError) -> T) throws(QuorumError) -> T {
        do throws(FileError) { return try body() } catch { throw .io(error) }
    }
}
