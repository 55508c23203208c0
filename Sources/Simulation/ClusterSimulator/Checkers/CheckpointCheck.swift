import KafkaWire
import LogStorage

extension ClusterChecker {
    /// Checks, when a process ends, that the checkpoints in its log directories are consistent with
    /// its logs, because recovery and the next process rely on them.
    func ends(_ process: NodeProcess, on node: SimulatedNode) {
        // Skip a node with an injected disk failure. If it could not write a checkpoint, it did
        // nothing that depends on that checkpoint.
        guard !node.hasBadDisk, !world.mayHaveWrongFiles(node.id) else { return }
        var starts = CheckpointFiles(.logStartOffset, node.disk)
        var points = CheckpointFiles(.recoveryPoint, node.disk)
        for cell in process.view.topicsByName.flatMap({ $0.partitions.compactMap { $0 } }) {
            let (start, flushed, isCancelled) = cell.locked {
                ($0.log.logStartOffset, $0.log.flushedOffset, $0.log.isRetired)
            }
            if isCancelled { continue }
            let name = cell.topicPartition
            let directory = cell.logDirectory
            // The recovery point may be as high as the log start offset, because data below that is
            // never read. A log may start inside a batch, which recovery checks unless the whole
            // batch is below the recovery point.
            let held = max(flushed, start)
            if let recorded = points.offset(of: name, in: directory), recorded > held {
                world.violation(
                    "\(node.name) would recover \(name) in \(directory) from offset \(recorded), "
                        + "but only records below \(held) are on disk")
            }
            if let recorded = starts.offset(of: name, in: directory), recorded > start {
                world.violation(
                    "\(node.name) checkpointed log start offset \(recorded) for \(name) in "
                        + "\(directory), but the log starts at \(start)")
            }
        }
    }
}

/// The checkpoint files of one kind, each read on first access.
private struct CheckpointFiles {
    private let kind: OffsetCheckpoint.Kind
    private let disk: MemoryFileSystem
    private var offsets: [String: [TopicPartition: Offset]] = [:]

    init(_ kind: OffsetCheckpoint.Kind, _ disk: MemoryFileSystem) {
        self.kind = kind
        self.disk = disk
    }

    mutating func offset(of partition: TopicPartition, in directory: String) -> Offset? {
        if let known = offsets[directory] { return known[partition] }
        let file = OffsetCheckpoint(kind, in: directory, fileSystem: disk)
        // Treat an unreadable checkpoint as empty, as the next process would.
        let read = (try? file.read()) ?? [:]
        offsets[directory] = read
        return read[partition]
    }
}
