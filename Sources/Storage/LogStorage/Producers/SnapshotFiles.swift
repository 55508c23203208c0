import KafkaWire

/// The producer snapshots in a log's directory. The list changes together with the files.
///
/// A large snapshot is deferred: it is listed at once, but the next flush writes its file, without
/// the log's lock. Until then readers use `deferred`, and a crash leaves a missing or corrupt file,
/// as a power failure does with any unsynced snapshot. Deferred snapshots are always unsynced.
struct SnapshotFiles {
    /// The offsets of the snapshots, ascending.
    private(set) var offsets: [Offset]
    /// The snapshots that the next flush must sync.
    private(set) var unsynced: Set<Offset> = []
    /// The contents of the snapshots that the next flush must write.
    private(set) var deferred: [Offset: ProducerStates] = [:]

    init(_ offsets: [Offset]) { self.offsets = offsets }

    /// Returns the path of the snapshot at `offset`.
    static func path(_ offset: Offset, in directory: String) -> String {
        directory + "/" + SegmentFileName(baseOffset: offset, kind: .producerSnapshot).text
    }

    /// Removes the file of the snapshot at `offset`, if it exists.
    static func remove(
        _ offset: Offset, in directory: String, _ fileSystem: any FileSystem
    ) throws(FileError) {
        let path = path(offset, in: directory)
        if try fileSystem.status(path) != nil { try fileSystem.remove(path) }
    }

    /// Returns whether there is a snapshot at `offset`.
    func contains(_ offset: Offset) -> Bool {
        let index = offsets.partitionPoint { $0 < offset }
        return index < offsets.count && offsets[index] == offset
    }

    /// Returns whether a snapshot at `offset` would survive a power failure.
    func isDurable(_ offset: Offset) -> Bool { contains(offset) && !unsynced.contains(offset) }

    /// Writes a new snapshot, without syncing it.
    mutating func write(
        _ bytes: [UInt8], at offset: Offset, in directory: String, _ fileSystem: any FileSystem
    ) throws(FileError) {
        precondition(!contains(offset), "a snapshot must not be overwritten")
        let file = try fileSystem.open(Self.path(offset, in: directory), .create)
        try file.truncate(to: 0)
        // Bytes have no padding.
        try unsafe file.write(bytes.span.bytes, at: 0)
        insert(offset)
        unsynced.insert(offset)
    }

    /// Lists a new snapshot, and leaves writing it to the next flush.
    mutating func deferWrite(of states: ProducerStates, at offset: Offset) {
        precondition(!contains(offset), "a snapshot must not be overwritten")
        insert(offset)
        unsynced.insert(offset)
        deferred[offset] = states
    }

    /// Lists a durable snapshot that a repair has written.
    mutating func adopt(_ offset: Offset) {
        if !contains(offset) { insert(offset) }
        deferred[offset] = nil
    }

    private mutating func insert(_ offset: Offset) {
        offsets.insert(offset, at: offsets.partitionPoint { $0 < offset })
    }

    /// Keeps the next flush from recreating the files of deleted snapshots.
    private mutating func forgetDeleted() { flushed(unsynced.filter { !contains($0) }) }

    /// Deletes the obsolete snapshots, oldest first.
    mutating func removeAll(
        in directory: String, _ fileSystem: any FileSystem, where isObsolete: (Offset) -> Bool
    ) throws(FileError) {
        for offset in offsets where isObsolete(offset) {
            try Self.remove(offset, in: directory, fileSystem)
        }
        offsets.removeAll(where: isObsolete)
        forgetDeleted()
    }

    /// Returns the producer table as of `end`. Deletes snapshots that are corrupt or outside the
    /// log.
    mutating func restoreProducers(
        upTo end: Offset, of segments: SegmentList, with replay: ProducerReplay
    ) throws(FileError) -> ProducerTable {
        defer { forgetDeleted() }
        return try replay.table(upTo: end, Array(segments), from: segments[0].baseOffset, &offsets)
    }

    /// Excludes the snapshots above a new log end offset from the next flush.
    mutating func truncated(to end: Offset) { flushed(unsynced.filter { $0 > end }) }

    /// Records that these snapshots need no flush any more.
    mutating func flushed(_ synced: Set<Offset>) {
        unsynced.subtract(synced)
        if !deferred.isEmpty { deferred = deferred.filter { !synced.contains($0.key) } }
    }
}

/// A deferred snapshot and its file. The file is opened under the log's lock, so that the write
/// cannot recreate a snapshot that is deleted meanwhile, or reach a newer one of the same name.
struct SnapshotWrite: Sendable {
    let states: ProducerStates
    let file: any StorageFile

    /// Writes and syncs the file. Blocks.
    func run() throws(FileError) {
        try ProducerSnapshot.write(states, to: file)
        try file.sync()
    }
}
