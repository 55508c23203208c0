import KafkaRecords
import KafkaWire

/// Writes the segment that replaces a group of segments. Its files start in the `cleaned` state,
/// which recovery deletes. Once complete and durable they move to the `swap` state, which recovery
/// installs.
final class CleanedSegmentWriter {
    private let segment: LogSegment
    private let fileSystem: any FileSystem
    /// Complete batches that have not been written to the file yet.
    private var pending: [UInt8] = []
    private static let pendingLimit = 1 << 20

    /// Creates the segment, truncating any files left by an earlier attempt.
    init(
        _ baseOffset: Offset, in directory: String, config: LogConfig,
        fileSystem: any FileSystem, now: Int64
    ) throws(FileError) {
        self.fileSystem = fileSystem
        segment = try LogSegment.create(
            directory: directory, baseOffset: baseOffset, state: .cleaned,
            indexIntervalBytes: config.indexIntervalBytes, fileSystem: fileSystem, now: now)
    }

    var baseOffset: Offset { segment.baseOffset }
    /// The size of the log data so far, in bytes.
    var count: Int { segment.size + pending.count }

    /// Appends one batch.
    func append(_ batch: RawSpan) throws(FileError) {
        // Safe: the bytes are copied before the closure returns.
        unsafe batch.withUnsafeBytes { unsafe pending.append(contentsOf: $0) }
        if pending.count >= Self.pendingLimit { try writePending() }
    }

    /// Adds an aborted transaction that still has data to the transaction index.
    func list(_ aborted: AbortedTransaction) throws(FileError) { try segment.note(aborted) }

    private func writePending() throws(FileError) {
        guard !pending.isEmpty else { return }
        let batches = pending
        // A failed truncation does not matter here: all files are deleted after an error.
        var isIntact = true
        // Bytes have no padding; the array outlives the call.
        try segment.append(unsafe batches.span.bytes, isIntact: &isIntact)
        pending.removeAll()
    }

    /// Writes the pending batches and makes all files durable in the `swap` state. From then on,
    /// recovery completes the replacement.
    ///
    /// While any file is still in the `cleaned` state, recovery deletes the files of both states.
    /// - Parameter end: the base offset of the next segment.
    func seal(end: Offset) throws(FileError) {
        try writePending()
        try segment.noteEnd(at: end)
        for index in try segment.finishIndexes() { try index.sync() }
        let file = try segment.file()
        file.yieldToSyncs()
        try file.sync()
        // All directory entries must be durable before the first rename. Otherwise a power failure
        // could leave an incomplete set of `swap` files that recovery cannot detect.
        try fileSystem.syncDirectory(segment.directory)
        try segment.rename(to: .swap)
        try fileSystem.syncDirectory(segment.directory)
        segment.closeFiles()
    }

    /// Returns the sealed segment, in the `swap` state, for the log to adopt. `modified` is the
    /// modification time of the newest segment that it replaces.
    func replacement(modified: Int64, now: Int64) -> LogSegment {
        precondition(segment.state == .swap, "only a sealed segment can replace others")
        return LogSegment(
            directory: segment.directory, baseOffset: segment.baseOffset, state: .swap,
            size: segment.size, modified: modified,
            indexIntervalBytes: segment.indexIntervalBytes, fileSystem: fileSystem, now: now)
    }

    /// Deletes the files written so far. The source segments remain authoritative.
    func discard() throws(FileError) {
        segment.closeFiles()
        // Durably rename the log file first, so that recovery after a crash cannot install an index
        // without its log.
        let log = path(.log, .swap)
        if try fileSystem.status(log) != nil {
            try fileSystem.rename(log, to: path(.log, .cleaned))
            try fileSystem.syncDirectory(segment.directory)
        }
        try removeAll(.swap)
        try fileSystem.syncDirectory(segment.directory)
        try removeAll(.cleaned)
    }

    private func path(_ kind: SegmentFileKind, _ state: SegmentFileName.State) -> String {
        let name = SegmentFileName(baseOffset: baseOffset, kind: kind, state: state)
        return SmallFile.path(segment.directory, name.text)
    }

    private func removeAll(_ state: SegmentFileName.State) throws(FileError) {
        for kind in SegmentFileKind.allCases {
            let path = path(kind, state)
            if try fileSystem.status(path) != nil { try fileSystem.remove(path) }
        }
    }
}
