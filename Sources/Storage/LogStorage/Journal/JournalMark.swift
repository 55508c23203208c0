import KafkaWire

/// A file in a partition directory whose segment may lack batches that the journal has (ADR 99).
/// It travels with a copy of the directory, which then does not open without that journal.
///
/// Invariant: a mark exists only while the journal does. Replay removes it, and so do a clean
/// shutdown and the last checkpoint of an idle journal.
package enum JournalMark {
    /// Apache Kafka and earlier releases delete a file with this name when they open the log.
    static let name = SegmentFileName(
        baseOffset: Offset(.max), kind: .transactionIndex, state: .cleaned)
    private static let maxBytes = 64

    /// The state of a log's mark.
    enum State {
        case absent
        case present
        /// The log does not need it, and its next checkpoint removes it.
        case expired
    }

    /// Returns the path of a partition directory's mark.
    package static func path(in log: String) -> String { SmallFile.path(log, name.text) }

    /// Returns the contents of a log directory's marks: its ID, or nothing if it has none. Any
    /// replay removes an empty mark.
    static func owner(
        _ directory: String, _ fileSystem: any FileSystem
    ) throws(FileError) -> [UInt8] {
        do throws(LogDirectoryError) {
            let id = try MetaProperties.read(from: directory, in: fileSystem)?.directoryID
            return Array((id?.description ?? "").utf8)
        } catch {
            if case .io(let cause) = error { throw cause }
            throw FileError(
                operation: "read", path: directory, code: ErrorNumber.none,
                message: error.description)
        }
    }

    /// Durably removes the marks of a log directory whose journal has been replayed, and those
    /// that a power failure has left incomplete. Replay completes only a log's first copy.
    static func removeAll(
        of directory: String, among directories: [String], _ fileSystem: any FileSystem
    ) throws(FileError) {
        let owner = try owner(directory, fileSystem)
        var changed: [String] = []
        var seen: Set<String> = []
        for parent in directories where try fileSystem.status(parent) != nil {
            for name in try fileSystem.list(parent) {
                let log = SmallFile.path(parent, name)
                guard PartitionDirectoryName(parsing: name) != nil, seen.insert(name).inserted,
                    try fileSystem.status(log)?.isDirectory == true,
                    try fileSystem.status(path(in: log)) != nil
                else { continue }
                let found = try fileSystem.open(path(in: log), .read)
                    .readZeroingBadBlocks(at: 0, count: maxBytes)
                let isWhole = KafkaUUID(String(decoding: found, as: UTF8.self)) != nil
                guard found == owner || !isWhole || owner.isEmpty else { continue }
                try fileSystem.remove(path(in: log))
                changed.append(log)
            }
        }
        for log in changed { try fileSystem.syncDirectory(log) }
    }
}

extension PartitionLog {
    /// Whether the log has a mark that has not expired.
    package var hasJournalMark: Bool { journaled.mark == .present }

    /// Creates the mark unless it exists, without a sync: after a power failure, a segment may
    /// lack batches in any case. Returns `false` if the disk or the descriptors do not allow it.
    func markAsJournaled(by owner: [UInt8]) throws(FileError) -> Bool {
        if journaled.mark == .absent {
            let path = JournalMark.path(in: directory)
            do throws(FileError) {
                // Bytes have no padding.
                try unsafe fileSystem.open(path, .create).write(owner.span.bytes, at: 0)
            } catch {
                guard error.isOutOfDescriptors || error.isDiskFull else { throw error }
                // An empty file may remain, which must be removed like a whole one.
                if try fileSystem.status(path) == nil { return false }
            }
        }
        journaled.mark = .present
        return true
    }

    /// Records that a checkpoint has covered all entries of the log.
    package func expireJournalMark() { if hasJournalMark { journaled.mark = .expired } }

    /// Removes an expired mark. Returns the directory that the caller must sync, if any.
    package func removeExpiredJournalMark() throws(FileError) -> String? {
        guard journaled.mark == .expired, !isRetired else { return nil }
        try fileSystem.removeTree(JournalMark.path(in: directory))
        journaled.mark = .absent
        return directory
    }

    /// Durably removes the mark of a log whose segments are synced.
    func removeJournalMark() throws(FileError) {
        guard journaled.mark != .absent else { return }
        try fileSystem.removeTree(JournalMark.path(in: directory))
        try fileSystem.syncDirectory(directory)
        journaled.mark = .absent
    }
}
