import ClusterController
import KafkaWire
import LogStorage
import Replication

/// The controller thread's part in moves between log directories, including resuming at startup the
/// moves that the previous process left unfinished.
extension NodeController {
    /// Handles a crash during the last step of a move between log directories: if both the original
    /// and a copy already renamed to the partition's name exist, renames the copy back to a future
    /// replica.
    func unplaceCopies(_ opens: inout [PlannedOpen], _ futures: inout [PlannedOpen]) {
        let byName = Dictionary(grouping: opens.indices) { opens[$0].load.name.topicPartition }
        var placed: Set<Int> = []
        for indices in byName.values where indices.count > 1 {
            let copies = indices.filter { isPlacedCopy(opens[$0]) }
            if copies.count < indices.count { placed.formUnion(copies) }
        }
        for index in placed.sorted() {
            let name = PartitionDirectoryName(
                opens[index].load.name.topicPartition, role: .future,
                uniqueID: KafkaUUID.random(using: &random))
            if let open = renamed(opens[index], to: name) { futures.append(open) }
        }
        opens = opens.indices.filter { !placed.contains($0) }.map { opens[$0] }
    }

    private func isPlacedCopy(_ open: PlannedOpen) -> Bool {
        do throws(FileError) {
            return try PlacedCopyMarker.isIn(open.load.path, environment.fileSystem)
        } catch {
            takeOffline(open.directory, reason: error.description)
            return false
        }
    }

    /// At startup, promotes a future replica to the partition's log if no other log of the
    /// partition exists and no offline directory could hold one.
    func adoptAbandonedCopies(_ opens: inout [PlannedOpen], _ futures: inout [PlannedOpen]) {
        guard directories.online.count == directories.all.count else { return }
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
            environment.report(.recovery(.onlyCopyKept(path: future.load.path, partition)))
            opens.append(open)
        }
        futures = rest
    }

    private func renamed(_ open: PlannedOpen, to name: PartitionDirectoryName) -> PlannedOpen? {
        let load = open.load.renamed(to: name, in: open.directory)
        do throws(FileError) {
            try environment.fileSystem.rename(open.load.path, to: load.path)
            try environment.fileSystem.syncDirectory(open.directory)
        } catch {
            takeOffline(open.directory, reason: error.description)
            return nil
        }
        return PlannedOpen(
            load: load, directory: open.directory, topic: open.topic, config: open.config)
    }

    /// Resumes the moves between log directories whose future replicas were found at startup. The
    /// partitions are open but are not yet leaders or followers.
    func resumeMoves(_ futures: [PlannedOpen]) {
        for future in futures {
            let partition = future.load.name.topicPartition
            guard let cell = table.topics[future.topic.id]?[partition.partition] else {
                // The original is in an offline directory; keep the copy until that directory is
                // back.
                continue
            }
            guard cell.logDirectory != future.directory,
                directories.moves.move(of: partition) == nil
            else {
                discardCopy(future.load.path, of: partition, in: future.directory)
                continue
            }
            resume(future, of: cell)
        }
    }

    private func resume(_ future: PlannedOpen, of cell: PartitionCell) {
        do throws(LogError) {
            if try PartitionMetadataFile.isLost(in: future.load.path, environment.fileSystem) {
                return discardCopy(future.load.path, of: cell.topicPartition, in: future.directory)
            }
            let copy = try PartitionLog.open(
                directory: future.load.path, topicPartition: cell.topicPartition,
                topicID: cell.topicID, config: future.config,
                fileSystem: environment.fileSystem, recoveryPoint: future.load.recoveryPoint,
                logStartOffset: future.load.logStartOffset,
                cleanedOffset: future.load.cleanedOffset, cleanShutdown: false, now: clock().wallMs)
            directories.moves.resume(cell, to: future.directory, with: copy)
        } catch {
            switch error {
            case .io(let cause), .failed(let cause):
                takeOffline(future.directory, reason: cause.description)
            case .corrupt, .offsetOutOfRange:
                // The copy belongs to a deleted topic with the same name.
                discardCopy(future.load.path, of: cell.topicPartition, in: future.directory)
            }
        }
    }

    /// Renames an obsolete future replica's directory and schedules its deletion.
    func discardCopy(_ path: String, of partition: TopicPartition, in directory: String) {
        let name = PartitionDirectoryName(
            partition, role: .delete, uniqueID: KafkaUUID.random(using: &random))
        do throws(FileError) {
            let target = "\(directory)/\(name.name)"
            try environment.fileSystem.rename(path, to: target)
            pendingDeletions.add(target, due: clock().wallMs, isDirectory: true)
        } catch {
            takeOffline(directory, reason: error.description)
        }
    }

    // MARK: While the node runs

    /// Schedules a metadata update for a replica that has moved to another directory.
    public func replicaMoved(_ cell: PartitionCell) {
        let partition = cell.topicPartition.partition
        guard let topic = controller.image.topics[cell.topicID], let image = topic[partition] else {
            return
        }
        collectControllerUpdates(partition, of: topic, image)
        settle()
    }

    /// Cancels any move between log directories of a replica that is no longer assigned to this
    /// node.
    func endMove(of cell: PartitionCell) {
        let target = directories.moves.move(of: cell.topicPartition)?.target
        do throws(FileError) {
            effects.wakes += try directories.moves.abandon(cell, durability: options.durability)
        } catch {
            takeOffline(target ?? cell.logDirectory, reason: error.description)
        }
    }
}
