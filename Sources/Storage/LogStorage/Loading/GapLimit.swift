import KafkaWire

/// The offset below which a compacted log may have gaps between segments. It is stored in its own
/// file in the log's directory; an empty file means 0.
///
/// Recovery treats a gap above the limit as unsynced data lost in a power failure. The cleaner
/// durably raises the limit before it swaps in its first segment. The cleaners of Apache Kafka and
/// Martlet 0.1 leave gaps without writing this file, so if it is missing, every gap is attributed
/// to them. Both delete `.deleted` files, including this one, when they open a log.
enum GapLimit {
    /// The file's name: that of a deleted segment with the maximum offset, which no real segment
    /// has.
    static let name = SegmentFileName(baseOffset: Offset(.max), kind: .log, state: .deleted)
    private static let maxFileBytes = 64

    static func path(in directory: String) -> String { SmallFile.path(directory, name.text) }

    /// Returns the limit, or `nil` if the file is missing or corrupt.
    static func read(
        in directory: String, _ fileSystem: any FileSystem
    ) throws(FileError) -> Offset? {
        if PlantedBug.unexplainedGap.isPlanted { return nil }
        guard let status = try fileSystem.status(path(in: directory)), status.size <= maxFileBytes,
            let bytes = try fileSystem.readFile(path(in: directory), limit: maxFileBytes)
        else { return nil }
        if bytes.isEmpty { return .zero }
        let text = String(decoding: bytes, as: UTF8.self)
        guard text.last == "\n", let offset = Int64(text.dropLast()), offset >= 0 else {
            return nil
        }
        return Offset(offset)
    }

    /// Replaces the file; durable once the directory is synced.
    static func write(
        _ offset: Offset, in directory: String, _ fileSystem: any FileSystem
    ) throws(FileError) {
        try fileSystem.replaceFile(path(in: directory), with: Array("\(offset)\n".utf8))
    }
}

extension PartitionLog {
    /// The log may have gaps between segments below this offset; `nil` if unknown.
    var gapLimit: Offset? { compaction.gapLimit }

    /// For a compacted log that has no gap limit yet, records that recovery may accept gaps between
    /// segments only below the flushed offset. Call this after opening and flushing the log.
    public func recordGapLimit() throws(LogError) {
        guard config.compact, gapLimit == nil, flushedOffset >= active.baseOffset else { return }
        try failingLog { () throws(FileError) in try setGapLimit(flushedOffset) }
    }

    func setGapLimit(_ offset: Offset) throws(FileError) {
        try compaction.writeGapLimit(offset, in: directory, fileSystem)
        unsynced.namesChanged()
    }
}
