import KafkaWire

/// A top-level text file in a log directory that stores one offset per partition.
///
/// The format is a version line (`0`), a count, then one `topic partition offset` line per entry.
/// All checkpoints are caches: without them, recovery only has to read more.
public struct OffsetCheckpoint: Sendable {
    /// Which offset a file holds.
    public enum Kind: String, Sendable, CaseIterable {
        /// All lower offsets are durable. Crash recovery starts here.
        case recoveryPoint = "recovery-point-offset-checkpoint"
        /// The high watermark when it was last written.
        case highWatermark = "replication-offset-checkpoint"
        /// Log start offsets that lie above the first segment's base offset (`DeleteRecords`), and
        /// those of tiered logs.
        case logStartOffset = "log-start-offset-checkpoint"
        /// The first offset that the cleaner has not compacted yet.
        case cleaner = "cleaner-offset-checkpoint"
    }

    public let path: String
    private let fileSystem: any FileSystem

    /// Creates a handle for the checkpoint of `kind` in `directory`. The file need not exist.
    public init(_ kind: Kind, in directory: String, fileSystem: any FileSystem) {
        path = SmallFile.path(directory, kind.rawValue)
        self.fileSystem = fileSystem
    }

    /// Returns all offsets, or none if the file is missing or empty.
    ///
    /// Throws `corrupt` for a malformed line, a wrong count or an unknown version. The caller then
    /// reports the error and treats the file as empty.
    public func read() throws(LogDirectoryError) -> [TopicPartition: Offset] {
        guard let bytes = try SmallFile.read(path, in: fileSystem) else { return [:] }
        let entries = try CheckpointText.entries(
            bytes, path: path, form: "topic partition offset", Self.entry)
        return Dictionary(entries, uniquingKeysWith: { $1 })
    }

    /// Replaces the file atomically and durably with these offsets, sorted by partition.
    public func write(_ offsets: [TopicPartition: Offset]) throws(FileError) {
        let lines = offsets.sorted { $0.key < $1.key }.map { partition, offset in
            "\(partition.topic) \(partition.partition) \(offset)"
        }
        try SmallFile.replace(path, with: Array(CheckpointText.text(lines).utf8), in: fileSystem)
    }

    /// Durably removes these partitions from the file. A corrupt file is treated as empty.
    public func remove(_ partitions: Set<TopicPartition>) throws(FileError) {
        let offsets: [TopicPartition: Offset]
        do throws(LogDirectoryError) {
            offsets = try read()
        } catch {
            if case .io(let cause) = error { throw cause }
            return
        }
        let left = offsets.filter { !partitions.contains($0.key) }
        if left.count < offsets.count { try write(left) }
    }

    private static func entry(_ fields: [Substring]) -> (TopicPartition, Offset)? {
        guard fields.count == 3, let partition = Int32(fields[1]), partition >= 0,
            let offset = Int64(fields[2]), offset >= 0
        else { return nil }
        return (TopicPartition(topic: String(fields[0]), partition: partition), Offset(offset))
    }
}
