import KafkaWire

/// The closed segments and directory entries that a log's next flush must sync.
///
/// A flush runs without the log's lock, so its completion clears only the changes that preceded it.
struct UnsyncedFiles {
    /// The segments rolled since the last flush, oldest first.
    private(set) var segments: [LogSegment] = []
    /// The number of changes to the partition directory's entries, and how many are durable.
    private(set) var nameCount = 0
    private var syncedNameCount = 0
    /// Whether the creation of the partition directory, and the write of its `partition.metadata`,
    /// are unsynced.
    private(set) var directory = false
    private(set) var metadata = false
    /// Counts truncations, so that work started before a truncation is ignored after it.
    private(set) var generation = 0

    /// Whether the partition directory's entries are unsynced.
    var names: Bool { nameCount > syncedNameCount }

    /// Records that a file was created, renamed or removed.
    mutating func namesChanged() { nameCount += 1 }

    /// Adds the partition directory, with its `partition.metadata` if it has one.
    mutating func addDirectory(hasMetadata: Bool) {
        directory = true
        metadata = hasMetadata
        namesChanged()
    }

    /// Adds a newly written `partition.metadata`.
    mutating func addMetadata() {
        metadata = true
        namesChanged()
    }

    /// Adds a segment that is no longer active.
    mutating func add(_ segment: LogSegment) { segments.append(segment) }

    /// Records that segments were renamed for deletion.
    mutating func remove(_ obsolete: [LogSegment]) {
        let removed = Set(obsolete.map(ObjectIdentifier.init))
        segments.removeAll { removed.contains(ObjectIdentifier($0)) }
        namesChanged()
    }

    /// Invalidates the flushes, journal frames and cleanings in progress.
    mutating func startGeneration() { generation += 1 }

    /// Records a truncation that has left the segments in `kept`.
    mutating func truncated(keeping kept: SegmentList) {
        startGeneration()
        namesChanged()
        let closed = Set(kept.dropLast().map(ObjectIdentifier.init))
        segments.removeAll { !closed.contains(ObjectIdentifier($0)) }
    }

    /// Clears the changes that a successful flush has synced.
    mutating func flushed(_ ticket: FlushTicket) {
        precondition(ticket.generation == generation, "the flush started before a truncation")
        segments.removeAll { ticket.segments.contains($0.baseOffset) }
        syncedNameCount = max(syncedNameCount, ticket.nameCount)
        if !ticket.directories.isEmpty {
            directory = false
            metadata = false
        }
    }
}
