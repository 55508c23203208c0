import KafkaWire

/// A replica whose earliest records Apache Kafka has moved to a remote store, and which Martlet has
/// not opened as a tiered log yet.
package struct UnadoptedReplica: Sendable {
    package var partition: TopicPartition
    package var topicID: KafkaUUID
    /// The replica's directory.
    package var path: String
    /// The offsets from the stored log start to the first local segment.
    package var remoteOffsets: Range<Offset>
    package var epochs: [EpochStart]
    /// Whether the log start may have advanced without this replica having stored it.
    package var mayHaveStaleStart: Bool

    package init(
        partition: TopicPartition, topicID: KafkaUUID, path: String, remoteOffsets: Range<Offset>,
        epochs: [EpochStart], mayHaveStaleStart: Bool
    ) {
        self.partition = partition
        self.topicID = topicID
        self.path = path
        self.remoteOffsets = remoteOffsets
        self.epochs = epochs
        self.mayHaveStaleStart = mayHaveStaleStart
    }

    /// Returns those in one log directory, which need not exist. No file is changed.
    ///
    /// A directory or replica that cannot be read is skipped: opening it reports the same error,
    /// and must not keep the others from serving.
    ///
    /// - Parameter isTiered: returns whether Kafka may have tiered a topic.
    package static func all(
        in directory: String, _ fileSystem: any FileSystem, isTiered: (String) -> Bool
    ) -> [UnadoptedReplica] {
        let names = ((try? fileSystem.list(directory)) ?? [])
            .compactMap { PartitionDirectoryName(parsing: $0) }
            .filter { $0.role == .current && isTiered($0.topicPartition.topic) }
        guard !names.isEmpty else { return [] }
        let checkpoint = OffsetCheckpoint(.logStartOffset, in: directory, fileSystem: fileSystem)
        let starts = (try? checkpoint.read()) ?? [:]
        let shutdown = try? CleanShutdownFile(in: directory, fileSystem: fileSystem).read()
        return names.compactMap { name in
            try? read(
                name.topicPartition, at: SmallFile.path(directory, name.name),
                start: starts[name.topicPartition] ?? .zero, wasClean: shutdown != nil, fileSystem)
        }
    }

    private static func read(
        _ partition: TopicPartition, at path: String, start: Offset, wasClean: Bool,
        _ fileSystem: any FileSystem
    ) throws -> UnadoptedReplica? {
        let names = try fileSystem.list(path)
        guard !names.contains(where: { $0 == RemoteStartFile.name || RestartCommit($0) != nil })
        else { return nil }
        let bases = names.compactMap { SegmentFileName($0) }
            .filter { $0.kind == .log && $0.state == .live }.map(\.baseOffset)
        let epochs = try LeaderEpochCache.read(path, fileSystem).entries
        guard let firstSegment = bases.min(), let firstEpoch = epochs.first,
            case let logStart = max(start, firstEpoch.startOffset), logStart < firstSegment,
            let topicID = try PartitionMetadataFile.read(path, fileSystem)
        else { return nil }
        return UnadoptedReplica(
            partition: partition, topicID: topicID, path: path,
            remoteOffsets: logStart..<firstSegment, epochs: epochs, mayHaveStaleStart: !wasClean)
    }
}
