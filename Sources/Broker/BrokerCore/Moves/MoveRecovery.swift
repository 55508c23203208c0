import ClusterController
import KafkaReplication
import KafkaWire
import LogStorage
import PartitionCells

/// Resumes at startup the moves between log directories that the previous process left unfinished.
final class MoveRecovery {
    private let context: NodeContext
    private let table: PartitionTable
    private let removals: ReplicaRemovals
    private let failures: NodeFailures
    /// The future replicas that were found, kept until the original replicas are open.
    private var futures: [PlannedOpen] = []

    init(
        _ context: NodeContext, table: PartitionTable, removals: ReplicaRemovals,
        failures: NodeFailures
    ) {
        self.context = context
        self.table = table
        self.removals = removals
        self.failures = failures
    }

    /// Records a future replica that was found in a log directory.
    func add(_ future: PlannedOpen) { futures.append(future) }

    /// Handles a crash during the last step of a move between log directories: if both the original
    /// and a copy already renamed to the partition's name exist, renames the copy back to a future
    /// replica.
    func unplaceCopies(_ opens: inout [PlannedOpen]) {
        let byName = Dictionary(grouping: opens.indices) { opens[$0].load.name.topicPartition }
        var placed: Set<Int> = []
        let duplicates: [[Int]] = byName.values.filter { $0.count > 1 }
        for indices in duplicates.sorted(by: { $0[0] < $1[0] }) {
            let copies = indices.filter { isPlacedCopy(opens[$0]) }
            if copies.count < indices.count { placed.formUnion(copies) }
        }
        for index in placed.sorted() {
            let name = PartitionDirectoryName(
                opens[index].load.name.topicPartition, role: .future,
                uniqueID: context.randomUUID())
            if let open = renamed(opens[index], to: name) { futures.append(open) }
        }
        opens = opens.indices.filter { !placed.contains($0) }.map { opens[$0] }
    }

    private func isPlacedCopy(_ open: PlannedOpen) -> Bool {
        do throws(FileError) {
            return try PlacedCopyMarker.isIn(open.load.path, context.fileSystem)
        } catch {
            failures.takeOffline(open.directory, reason: error.description)
            return false
        }
    }

    /// At startup, promotes a future replica to the partition's log if no other log of the
    /// partition exists and no offline directory could hold one.
    func adoptAbandonedCopies(_ opens: inout [PlannedOpen]) {
        guard context.directories.online.count == context.directories.all.count else { return }
        var known = Set(opens.map(\.load.name.topicPartition))
        var rest: [PlannedOpen] = []
        for future in futures {
            let partition = future.load.name.topicPartition
            guard known.insert(partition).inserted else {
                rest.append(future)
                continue
            }
            guard let open = renamed(future, to: PartitionDirectoryName(partition)) else {
                continue
            }
            context.report(.recovery(.onlyCopyKept(path: future.load.path, partition)))
            opens.append(open)
        }
        futures = rest
    }

    private func renamed(_ open: PlannedOpen, to name: PartitionDirectoryName) -> PlannedOpen? {
        let load = open.load.renamed(to: name, in: open.directory)
        do throws(FileError) {
            try context.fileSystem.rename(open.load.path, to: load.path)
            try context.fileSystem.syncDirectory(open.directory)
        } catch {
            failures.takeOffline(open.directory, reason: error.description)
            return nil
        }
        return PlannedOpen(
            load: load, directory: open.directory, topic: open.topic, config: open.config)
    }

    /// Resumes the moves between log directories whose future replicas were found at startup. The
    /// partitions are open but are not yet leaders or followers.
    func resumeMoves() {
        defer { futures = [] }
        for future in futures {
            let partition = future.load.name.topicPartition
            guard let cell = table.topics[future.topic.id]?[partition.partition] else {
                // The original is in an offline directory; keep the copy until that directory is
                // back.
                continue
            }
            guard cell.logDirectory != future.directory,
                context.directories.moves.move(of: partition) == nil
            else {
                removals.discardCopy(future.load.path, of: partition, in: future.directory)
                continue
            }
            resume(future, of: cell)
        }
    }

    private func resume(_ future: PlannedOpen, of cell: PartitionCell) {
        do throws(LogError) {
            if try PartitionMetadataFile.isLost(in: future.load.path, context.fileSystem) {
                return removals.discardCopy(
                    future.load.path, of: cell.topicPartition, in: future.directory)
            }
            let copy = try PartitionLog.open(
                directory: future.load.path, topicPartition: cell.topicPartition,
                topicID: cell.topicID, config: future.config,
                fileSystem: context.fileSystem, recoveryPoint: future.load.recoveryPoint,
                logStartOffset: future.load.logStartOffset,
                cleanedOffset: future.load.cleanedOffset, cleanShutdown: false,
                now: context.clock().wallMs)
            context.directories.moves.resume(cell, to: future.directory, with: copy)
        } catch {
            switch error {
            case .io(let cause), .failed(let cause):
                failures.takeOffline(future.directory, reason: cause.description)
            case .corrupt, .offsetOutOfRange, .separatedFromJournal:
                // The copy is incomplete, or belongs to a deleted topic with the same name.
                removals.discardCopy(
                    future.load.path, of: cell.topicPartition, in: future.directory)
            }
        }
    }
}
