import KafkaWire

/// The limits of the part of a log that may have been compacted.
struct CompactionState {
    /// The contents of the `GapLimit` file; `nil` if unknown. It changes only after the file has.
    private(set) var gapLimit: Offset?
    private var lowestTruncation: Offset?

    init(gapLimit: Offset?) { self.gapLimit = gapLimit }

    /// Replaces the gap limit, which is durable once the directory is synced.
    mutating func writeGapLimit(
        _ offset: Offset, in directory: String, _ fileSystem: any FileSystem
    ) throws(FileError) {
        try GapLimit.write(offset, in: directory, fileSystem)
        gapLimit = offset
    }

    /// Creates the empty file that gives a log without batches the gap limit 0.
    mutating func createGapLimit(in directory: String, _ fileSystem: any FileSystem)
        throws(FileError)
    {
        _ = try fileSystem.open(GapLimit.path(in: directory), .create)
        gapLimit = .zero
    }

    /// Adopts the gap limit that the cleaner has stored before its swap.
    mutating func adoptGapLimit(of work: CleanerWork) { gapLimit = work.gapLimit }

    /// Records that the records from `end` are replaced by ones that are not compacted.
    mutating func truncated(to end: Offset) { lowestTruncation = min(lowestTruncation ?? end, end) }

    /// Returns the lowest offset that the log was truncated to since the previous call, if any.
    mutating func takeLowestTruncation() -> Offset? { lowestTruncation.take() }
}
