import KafkaWire

/// The producer snapshots in a log's directory. The list changes together with the files.
struct SnapshotFiles {
    /// The offsets of the snapshots, ascending.
    private(set) var offsets: [Offset]
    /// The snapshots that the next flush must sync.
    private(set) var unsynced: [Offset] = []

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

    /// Returns whether a snapshot at `offset` would survive a power failure.
    func isDurable(_ offset: Offset) -> Bool {
        offsets.contains(offset) && !unsynced.contains(offset)
    }

    /// Writes a new snapshot, without syncing it.
    mutating func write(
        _ bytes: [UInt8], at offset: Offset, in directory: String, _ fileSystem: any FileSystem
    ) throws(FileError) {
        let index = offsets.lastIndex { $0 < offset }.map { $0 + 1 } ?? 0
        precondition(offsets[index...].first != offset, "a snapshot must not be overwritten")
        let file = try fileSystem.open(Self.path(offset, in: directory), .create)
        try file.truncate(to: 0)
        // Bytes have no padding.
        try unsafe file.write(bytes.span.bytes, at: 0)
        offsets.insert(offset, at: index)
        unsynced.append(offset)
    }

    /// Lists a durable snapshot that a repair has written.
    mutating func adopt(_ offset: Offset) {
        if !offsets.contains(offset) { offsets = (offsets + [offset]).sorted() }
    }

    /// Deletes the obsolete snapshots, oldest first.
    mutating func removeAll(
        in directory: String, _ fileSystem: any FileSystem, where isObsolete: (Offset) -> Bool
    ) throws(FileError) {
        for offset in offsets where isObsolete(offset) {
            try Self.remove(offset, in: directory, fileSystem)
        }
        offsets.removeAll(where: isObsolete)
    }

    /// Returns the producer table as of `end`. Deletes snapshots that are corrupt or outside the
    /// log.
    mutating func restoreProducers(
        upTo end: Offset, of segments: SegmentList, with replay: ProducerReplay
    ) throws(FileError) -> ProducerTable {
        try replay.table(upTo: end, Array(segments), from: segments[0].baseOffset, &offsets)
    }

    /// Excludes the snapshots above a new log end offset from the next flush.
    mutating func truncated(to end: Offset) { unsynced.removeAll { $0 > end } }

    /// Records that a flush has synced these snapshots.
    mutating func flushed(_ synced: [Offset]) { unsynced.removeAll { synced.contains($0) } }
}
