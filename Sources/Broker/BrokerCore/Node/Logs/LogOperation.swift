import ClusterController
import KafkaWire
import LogStorage
import MetadataQuorum
import PartitionCells

/// One operation on a partition's files.
enum LogOperation: Sendable {
    /// Opens an existing log.
    case open(PlannedOpen)
    case create(PlannedCreation)
    case discard(PlannedDiscard)

    var name: TopicPartition {
        switch self {
        case .open(let plan): plan.load.name.topicPartition
        case .create(let plan): plan.name
        case .discard(let plan): plan.name
        }
    }

    /// The log directory.
    var directory: String {
        switch self {
        case .open(let plan): plan.directory
        case .create(let plan): plan.directory
        case .discard(let plan): plan.directory
        }
    }

    var createdReplica: ReplicaKey? {
        guard case .create(let plan) = self else { return nil }
        return ReplicaKey(topicID: plan.topicID, partition: plan.name.partition)
    }
}

/// A log to open, with its topic and configuration from the image.
struct PlannedOpen: Sendable {
    let load: LogDirectoryPlan.Load
    let directory: String
    let topic: TopicImage
    let config: LogConfig
}

/// An empty log to create.
struct PlannedCreation: Sendable {
    let name: TopicPartition
    let topicID: KafkaUUID
    let directory: String
    let config: LogConfig
    /// Whether the remote store may have records of the partition (`ResumeMarker`).
    var mayResume = false
}

/// A replica directory to rename, so that it no longer belongs to a replica.
struct PlannedDiscard: Sendable {
    /// The open replica whose directory is renamed; `nil` if the log was created but never put in
    /// service.
    let cell: PartitionCell?
    let name: TopicPartition
    let directory: String
    let target: String
    let cause: RemovalCause
    /// The delay before its files are deleted (`file.delete.delay.ms`).
    let delayMs: Int64
}

/// The result of a `LogOperation`.
enum LogOperationResult {
    /// An existing log was opened. The partition is `nil` if the log may belong to a deleted
    /// topic with the same name.
    case opened(PlannedOpen, OpenedPartition?)
    case created(PlannedCreation, PartitionLog)
    case discarded(PlannedDiscard)
    case failed(LogOperation, LogError)
}

/// Disk work that the controller thread does not wait for. An I/O thread runs it and passes the
/// result to `NodeController.finished`.
public struct DiskJob: Sendable {
    enum Work: Sendable {
        case steps([LogOperation])
        /// Deletes all the given files and directories.
        case removals(PendingDeletions)
        /// Writes the snapshot of an image.
        case snapshot(SnapshotDraft, MetadataImage)
        /// Syncs a file of the metadata log, to find out whether its disk responds.
        case probe(any StorageFile)
    }
    let work: Work
    let directories: NodeDirectories
    let fileSystem: any FileSystem
    /// Milliseconds since 1970.
    let now: Int64

    /// Whether the job only syncs the disk of the metadata log.
    package var isMetadataProbe: Bool { if case .probe = work { true } else { false } }

    public func run() -> DiskJobResult {
        switch work {
        case .steps(let steps):
            var results = run(steps)
            syncDirectories(&results)
            return DiskJobResult(outcome: .steps(steps, results))
        case .removals(var due):
            var strays: [String] = []
            let error = due.removeDue(.max, in: fileSystem) { strays.append($0) }
            return DiskJobResult(outcome: .removals(error, strays: strays))
        case .snapshot(let draft, let image):
            return DiskJobResult(outcome: .snapshot(draft, write(draft, of: image)))
        case .probe(let file):
            do { try file.sync() } catch { return DiskJobResult(outcome: .probe(error)) }
            return DiskJobResult(outcome: .probe(nil))
        }
    }

    private func write(_ draft: SnapshotDraft, of image: MetadataImage) -> QuorumError? {
        let version = image.metadataVersion
        do throws(QuorumError) {
            try draft.write(image.snapshotRecords()) { version.version(of: $0) }
            return nil
        } catch {
            return error
        }
    }

    private func run(_ steps: [LogOperation]) -> [LogOperationResult] {
        var created: [String: Set<TopicPartition>] = [:]
        for case .create(let plan) in steps {
            created[plan.directory, default: []].insert(plan.name)
        }
        var failed: [String: FileError] = [:]
        for (directory, names) in created.sorted(by: { $0.key < $1.key }) {
            do throws(FileError) {
                try directories.forget(names, in: directory)
            } catch {
                failed[directory] = error
            }
        }
        return steps.map { step in
            guard case .create = step, let error = failed[step.directory] else { return run(step) }
            return .failed(step, .io(error))
        }
    }

    private func run(_ step: LogOperation) -> LogOperationResult {
        do throws(LogError) {
            switch step {
            case .open(let plan): return .opened(plan, try open(plan))
            case .create(let plan): return .created(plan, try create(plan))
            case .discard(let plan):
                if let cell = plan.cell {
                    try cell.betweenFlushes { () throws(LogError) in try rename(plan) }
                } else {
                    try rename(plan)
                }
                return .discarded(plan)
            }
        } catch {
            return .failed(step, error)
        }
    }

    /// Opens a log and makes it durable. Returns `nil` if it may belong to an earlier topic with
    /// the same name.
    private func open(_ plan: PlannedOpen) throws(LogError) -> OpenedPartition? {
        let load = plan.load
        let id = try PartitionMetadataFile.read(load.path, fileSystem)
        guard id == nil || id == plan.topic.id else { return nil }
        // A flush makes the ID durable, so after one only an operator can have removed it.
        let mayBeUnflushed = id == nil && !load.cleanShutdown && load.recoveryPoint == .zero
        if mayBeUnflushed, try PartitionMetadataFile.isLost(in: load.path, fileSystem) {
            return nil
        }
        do throws(FileError) {
            try PlacedCopyMarker.remove(from: load.path, fileSystem)
        } catch {
            throw .io(error)
        }
        if id == nil, plan.config.isUploaded { try ResumeMarker.recover(in: load.path, fileSystem) }
        let log = try PartitionLog.open(
            directory: load.path, topicPartition: load.name.topicPartition,
            topicID: plan.topic.id, config: plan.config, fileSystem: fileSystem,
            recoveryPoint: load.recoveryPoint, logStartOffset: load.logStartOffset,
            cleanedOffset: load.cleanedOffset, cleanShutdown: load.cleanShutdown, now: now)
        try log.verifyEpochs()
        // Data that recovery read from the page cache may not be on disk yet, and must be before it
        // is served.
        if log.flushedOffset < log.logEndOffset || log.needsFlushForTiering { try log.flush() }
        try log.recordGapLimit()
        // A shortage of descriptors cannot close the files of a log that is not published yet.
        log.closeIdleFiles()
        var marker = try ResumeMarker.read(of: log)
        // A partial log must not be served, even if there is no store to resume from any more.
        if !plan.config.isUploaded, marker?.withholdsReplica != true { marker = nil }
        return OpenedPartition(
            log: log, highWatermark: load.highWatermark, directory: plan.directory,
            resumeMarker: marker)
    }

    /// Creates an empty log without syncing. An empty log lost to a power failure is simply
    /// recreated, and the first flush of records makes the directory durable before they count as
    /// flushed.
    private func create(_ plan: PlannedCreation) throws(LogError) -> PartitionLog {
        let path = "\(plan.directory)/\(plan.name)"
        if plan.mayResume { try ResumeMarker.create(in: path, fileSystem) }
        let log = try PartitionLog.open(
            directory: path, topicPartition: plan.name,
            topicID: plan.topicID, config: plan.config, fileSystem: fileSystem,
            recoveryPoint: .zero, logStartOffset: .zero, cleanShutdown: false, now: now)
        // Close the new log's files, so that an empty partition holds no file descriptor.
        log.closeIdleFiles()
        return log
    }

    private func rename(_ plan: PlannedDiscard) throws(LogError) {
        do throws(FileError) {
            try plan.cell?.releaseJournalEntriesIfRetired(syncing: plan.cause == .unexplained)
            try fileSystem.rename("\(plan.directory)/\(plan.name)", to: plan.target)
            if plan.cause == .topicDeleted {
                try RemovedReplica.releaseSetAside(in: plan.target, fileSystem)
            }
        } catch {
            throw .io(error)
        }
    }

    /// Makes the renames durable, syncing each log directory once.
    private func syncDirectories(_ results: inout [LogOperationResult]) {
        var touched: [String: [Int]] = [:]
        for (index, result) in results.enumerated() {
            guard case .discarded(let plan) = result else { continue }
            touched[plan.directory, default: []].append(index)
        }
        for (directory, indices) in touched.sorted(by: { $0.key < $1.key }) {
            do throws(FileError) {
                try fileSystem.syncDirectory(directory)
            } catch {
                for index in indices {
                    guard case .discarded(let plan) = results[index] else { continue }
                    results[index] = .failed(.discard(plan), .io(error))
                }
            }
        }
    }
}

/// The result of a `DiskJob`.
public struct DiskJobResult: @unchecked Sendable {
    // Sendable: the I/O thread stops using the logs when it hands them over.
    enum Outcome {
        case steps([LogOperation], [LogOperationResult])
        case removals(FileError?, strays: [String])
        case snapshot(SnapshotDraft, QuorumError?)
        case probe(FileError?)
    }
    let outcome: Outcome
}
