import KafkaWire
import LogStorage

/// A snapshot that is being fetched. It stays in a temporary file until it is complete and
/// verified.
final class PartialSnapshot {
    static let suffix = ".checkpoint.part"

    let id: SnapshotID
    /// The number of snapshot bytes fetched and written so far.
    private(set) var size = 0
    let path: String
    private let file: any StorageFile

    init(_ id: SnapshotID, in log: MetadataLog) throws(FileError) {
        self.id = id
        path = log.path(of: id) + ".part"
        file = try log.fileSystem.open(path, .create)
        try file.truncate(to: 0)
    }

    func append(_ bytes: [UInt8]) throws(FileError) {
        // Safe because `UInt8` has no padding.
        try unsafe file.write(bytes.span.bytes, at: size)
        size += bytes.count
    }

    /// Verifies the file, durably renames it to the snapshot's name, and returns its contents.
    ///
    /// - Throws: `corrupt` if the fetched bytes are not a complete snapshot, or the error of
    ///   `check`.
    func finish(
        in log: MetadataLog, check: (SnapshotContents) throws(QuorumError) -> Void
    ) throws(QuorumError) -> SnapshotContents {
        let bytes = try onDisk { () throws(FileError) in
            try file.sync()
            return try file.readBytes(at: 0, count: size)
        }
        let contents = try SnapshotContents(decoding: bytes, path: path)
        try check(contents)
        file.close()
        try onDisk { () throws(FileError) in
            try log.fileSystem.rename(path, to: log.path(of: id))
            try log.fileSystem.syncDirectory(log.directory)
        }
        log.note(id)
        return contents
    }

    /// Closes and deletes the temporary file.
    func discard(in log: MetadataLog) throws(FileError) {
        file.close()
        try log.fileSystem.remove(path)
    }
}
