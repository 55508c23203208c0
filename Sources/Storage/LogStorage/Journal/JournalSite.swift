import KafkaRecords
import KafkaWire

/// The place of a log directory's journal, and the entries in the log directory that show that it
/// must be replayed (docs/reference/formats.md).
///
/// Invariant: the marker and the pointer exist only while the journal does. They are created after
/// its first block is durable, and removed before it is.
package struct JournalSite {
    /// An empty directory. Apache Kafka does not start beside one that is not a partition, and
    /// prints its name.
    package static let markerName = "start-martlet-once-to-replay-its-journal"
    /// The version of a frame that names a journal elsewhere. Martlet 0.2.0 rejects it.
    private static let pointerVersion: Int32 = 2

    /// The log directory.
    let directory: String
    /// The journal's file.
    let path: String

    /// - Parameter elsewhere: the journal's path, if it is outside the log directory.
    init(_ directory: String, elsewhere: String? = nil) {
        self.directory = directory
        path = elsewhere ?? SmallFile.path(directory, Journal.fileName)
    }

    /// Returns the path of a log directory's journal in one of `martlet.journal.dirs`.
    package static func path(in journalDirectory: String, for directoryID: KafkaUUID) -> String {
        SmallFile.path(journalDirectory, "\(Journal.fileName)-\(directoryID)")
    }

    /// The journal in the log directory, or the pointer to it.
    var ownPath: String { SmallFile.path(directory, Journal.fileName) }
    var isElsewhere: Bool { path != ownPath }
    private var markerPath: String { SmallFile.path(directory, Self.markerName) }

    // MARK: Creating and removing

    /// Durably records that the journal with this ID exists.
    ///
    /// - Parameter holdsOnlyCopies: whether segments may lack batches that the journal has.
    func announce(id: Int64, holdsOnlyCopies: Bool, _ fileSystem: any FileSystem) throws(FileError)
    {
        if isElsewhere { try SmallFile.replace(ownPath, with: pointer(id: id), in: fileSystem) }
        guard isElsewhere || holdsOnlyCopies else { return }
        try fileSystem.createDirectory(markerPath)
        if !PlantedBug.unnamedJournal.isPlanted { try fileSystem.syncDirectory(directory) }
    }

    /// Durably removes the marker and the pointer.
    func withdraw(_ fileSystem: any FileSystem) throws(FileError) {
        try Self.removeIfPresent(markerPath, fileSystem)
        if isElsewhere { try Self.removeIfPresent(ownPath, fileSystem) }
    }

    /// Durably removes the journal, with its marker and its pointer.
    func remove(_ fileSystem: any FileSystem) throws(FileError) {
        try withdraw(fileSystem)
        try Self.removeIfPresent(path, fileSystem)
    }

    private static func removeIfPresent(
        _ path: String, _ fileSystem: any FileSystem
    ) throws(FileError) {
        guard try fileSystem.status(path) != nil else { return }
        try fileSystem.removeTree(path)
        try fileSystem.syncDirectory(SmallFile.parent(of: path))
    }

    /// Keeps a damaged journal under another name, which it returns. The log directory gets a file
    /// with that name in any case, as evidence that its replicas may lack records (ADR 57).
    func keepAsDamaged(_ fileSystem: any FileSystem) throws(FileError) -> String {
        var number = 1
        while try [ownPath, path].map({ name throws(FileError) in
            try fileSystem.status("\(name).damaged-\(number)")
        }) != [nil, nil] {
            number += 1
        }
        let kept = "\(path).damaged-\(number)"
        if isElsewhere {
            try SmallFile.replace(
                "\(ownPath).damaged-\(number)", with: Array("\(kept)\n".utf8), in: fileSystem)
            try withdraw(fileSystem)
        }
        try fileSystem.rename(path, to: kept)
        try fileSystem.syncDirectory(SmallFile.parent(of: path))
        try withdraw(fileSystem)
        return kept
    }

    // MARK: Finding

    /// A journal that an earlier process may have left.
    struct Found {
        let site: JournalSite
        /// The journal's ID, if a pointer has it.
        var id: Int64?
        /// Whether the journal must exist, and must have an intact frame.
        var isRequired: Bool
    }

    /// Returns where the journal of `directory` is, if it has one. The pointer takes precedence,
    /// because the configuration may have changed.
    ///
    /// - Parameter configured: where a new journal would be, if not in the log directory.
    static func find(
        in directory: String, configured: String?, _ fileSystem: any FileSystem
    ) throws(FileError) -> Found {
        let own = JournalSite(directory)
        let size = try fileSystem.status(own.path)?.size
        if let size, size <= JournalFrame.blockBytes,
            let (id, path) = try pointer(in: fileSystem.open(own.path, .read))
        {
            return Found(site: JournalSite(directory, elsewhere: path), id: id, isRequired: true)
        }
        // Martlet 0.2.0 replays a journal, but leaves its marker.
        let cleanStop = try fileSystem.status(SmallFile.path(directory, CleanShutdownFile.fileName))
        let isRequired = try fileSystem.status(own.markerPath) != nil && cleanStop == nil
        guard size ?? 0 <= JournalFrame.blockBytes, let configured,
            try fileSystem.status(configured) != nil
        else { return Found(site: own, isRequired: isRequired) }
        return Found(site: JournalSite(directory, elsewhere: configured), isRequired: isRequired)
    }

    private func pointer(id: Int64) -> [UInt8] {
        var body = WireWriter()
        body.write(Int32(JournalFrame.headerBytes + path.utf8.count))
        body.write(id)
        body.write(Self.pointerVersion)
        // The two sequence numbers of a frame.
        body.write(Int64(0))
        body.write(Int64(0))
        body.writeRaw(path.utf8)
        var frame = WireWriter()
        frame.write(JournalFrame.magic)
        frame.write(CRC32C.checksum(body.bytes))
        frame.writeRaw(body.bytes)
        return frame.toArray()
    }

    /// Returns `nil` if the file is not an intact pointer.
    private static func pointer(in file: any StorageFile) throws(FileError) -> (Int64, String)? {
        guard let (id, bytes) = try JournalFrame.intactBytes(at: 0, of: file, fileID: nil)
        else { return nil }
        // Bytes have no padding.
        let span = unsafe bytes.span.bytes
        var reader = WireReader(span.extracting(droppingFirst: JournalFrame.versionPosition))
        guard (try? reader.readInt32()) == pointerVersion else { return nil }
        return (id, String(decoding: bytes.dropFirst(JournalFrame.headerBytes), as: UTF8.self))
    }
}
