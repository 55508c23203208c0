import KafkaWire

/// The place of a log directory's journal, and the entries in the log directory that show that it
/// must be replayed (docs/reference/formats.md).
///
/// Invariants: the marker exists only while the journal has a durable first block. A journal
/// elsewhere exists only while the pointer does, so one without a pointer is another node's.
package struct JournalSite {
    /// A directory, in which an empty file is named after the journal's ID. Apache Kafka does not
    /// start beside a directory that is not a partition, and prints its name.
    package static let markerName = "start-martlet-once-to-replay-its-journal"
    /// The start of the names with which a log directory records its damaged journals.
    package static let damagedPrefix = "\(Journal.fileName).damaged-"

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
    var markerPath: String { SmallFile.path(directory, Self.markerName) }

    // MARK: Creating and removing

    /// Durably names a journal that is about to be created elsewhere.
    func point(to id: Int64, _ fileSystem: any FileSystem) throws(FileError) {
        guard isElsewhere else { return }
        let pointer = JournalPointer(id: id, path: path, directory: directory)
        try SmallFile.replace(ownPath, with: pointer.encoded(), in: fileSystem)
    }

    /// Durably records that the journal with this ID must exist.
    func mark(_ id: Int64, _ fileSystem: any FileSystem) throws(FileError) {
        try fileSystem.createDirectory(markerPath)
        try fileSystem.open(SmallFile.path(markerPath, "\(UInt64(bitPattern: id))"), .create)
            .close()
        try fileSystem.syncDirectory(markerPath)
        if !PlantedBug.unnamedJournal.isPlanted { try fileSystem.syncDirectory(directory) }
    }

    /// Durably removes the journal, with its marker and its pointer.
    func remove(_ fileSystem: any FileSystem) throws(FileError) {
        try Self.removeIfPresent(markerPath, fileSystem)
        try Self.removeIfPresent(path, fileSystem)
        try removePointer(fileSystem)
    }

    /// Durably removes the pointer to a journal elsewhere, which must have no entries of this
    /// log directory.
    func removePointer(_ fileSystem: any FileSystem) throws(FileError) {
        if isElsewhere { try Self.removeIfPresent(ownPath, fileSystem) }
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
        }
        try fileSystem.rename(path, to: kept)
        try fileSystem.syncDirectory(SmallFile.parent(of: path))
        try remove(fileSystem)
        return kept
    }

    // MARK: Finding

    /// A journal that an earlier process may have left.
    struct Found {
        let site: JournalSite
        /// Whether the journal must exist, and must have an intact frame.
        let isRequired: Bool
        /// The journal's ID, if a pointer or the marker has it.
        var id: Int64?
        /// The other log directory to which the file belongs, if any.
        var foreign: String?
        /// Whether the file is elsewhere, and the log directory has no record of it.
        var isUnexpected = false
    }

    private func markedID(_ fileSystem: any FileSystem) throws(FileError) -> Int64? {
        guard try fileSystem.status(markerPath)?.isDirectory == true else { return nil }
        return try fileSystem.list(markerPath).compactMap { UInt64($0) }.first
            .map { Int64(bitPattern: $0) }
    }

    /// Returns where the journal of `directory` is, if it has one. A file at the configured path
    /// takes precedence over the pointer's, because an operator has moved or copied it there.
    ///
    /// - Parameter configured: where a new journal would be, if not in the log directory.
    static func find(
        in directory: String, configured: String?, _ fileSystem: any FileSystem
    ) throws(FileError) -> Found {
        func exists(_ path: String) throws(FileError) -> Bool { try fileSystem.status(path) != nil }
        let own = JournalSite(directory)
        // Martlet 0.2.0 replays a journal, but leaves its marker.
        let wasClean = try exists(SmallFile.path(directory, CleanShutdownFile.fileName))
        let isRequired = try exists(own.markerPath) && !wasClean
        let id = try isRequired ? own.markedID(fileSystem) : nil
        let size = try fileSystem.status(own.path)?.size
        guard size ?? 0 <= JournalFrame.blockBytes else {
            return Found(site: own, isRequired: isRequired, id: id)
        }
        var present: String?
        if let configured, try exists(configured) { present = configured }
        guard size != nil, let pointer = try JournalPointer(in: fileSystem.open(own.path, .read))
        else {
            return Found(
                site: JournalSite(directory, elsewhere: present), isRequired: isRequired, id: id,
                isUnexpected: present != nil && !isRequired)
        }
        let site = JournalSite(directory, elsewhere: present ?? pointer.path)
        var found = Found(site: site, isRequired: isRequired, id: pointer.id)
        if site.path == pointer.path, pointer.directory != directory,
            try exists(SmallFile.path(pointer.directory, MetaProperties.fileName))
        {
            found.foreign = pointer.directory
        }
        return found
    }
}
