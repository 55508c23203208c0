import ClusterController
import KafkaProtocol
import KafkaReplication
import KafkaWire
import LogStorage
import PartitionCells

/// The result of a request to move a replica.
struct MoveResult {
    var error: KafkaError
    var wakes: [WaitTicket] = []
    /// The log directory that failed with an I/O error.
    var failure: (directory: String, error: FileError)?
}

extension ReplicaMoves {
    /// Starts moving a replica to the log directory `target`, replacing any move to another
    /// directory. Naming the replica's current directory cancels its move. A replica that does not
    /// exist yet will be created in `target`.
    ///
    /// Blocks on the file system.
    func alter(
        _ partition: TopicPartition, to target: String, _ view: BrokerView, now: Int64
    ) -> MoveResult {
        whileRequesting {
            if let error = view.moveError(ofMoving: partition, to: target) {
                return MoveResult(error: error)
            }
            guard let cell = view.topic(named: partition.topic)?[partition.partition] else {
                return MoveResult(error: absent(partition, target, view))
            }
            guard cell.locked({ $0.isServing }) else {
                return MoveResult(error: .kafkaStorageError)
            }
            var response = MoveResult(error: .none)
            if let move = move(of: partition) {
                if move.target == target { return response }
                do throws(FileError) {
                    response.wakes = try cancel(move, durability: view.settings.durability)
                } catch {
                    response.failure = (move.target, error)
                }
            }
            if cell.logDirectory == target { return response }
            // Reject the move while any log directory is offline, because that directory may
            // already hold a copy of the replica.
            guard view.directories.statuses().allSatisfy({ $0.error == .none }) else {
                response.error = .kafkaStorageError
                return response
            }
            begin(cell, target, view, now: now, &response)
            return response
        }
    }

    private func absent(
        _ partition: TopicPartition, _ target: String, _ view: BrokerView
    ) -> KafkaError {
        let error = view.lookupError(named: partition.topic, partition.partition)
        guard error != .kafkaStorageError else { return error }
        prefer(target, for: partition)
        return error == .unknownTopicOrPartition ? error : .replicaNotAvailable
    }

    private func begin(
        _ cell: PartitionCell, _ target: String, _ view: BrokerView, now: Int64,
        _ response: inout MoveResult
    ) {
        let name = newName(cell.topicPartition, .future)
        let (config, start) = cell.locked { ($0.log.config, $0.log.logStartOffset) }
        let copy: PartitionLog
        do throws(LogError) {
            // Remove the partition from the target directory's checkpoints: entries left by an
            // earlier replica do not apply to the new copy.
            do throws(FileError) {
                try view.directories.forget([cell.topicPartition], in: target)
            } catch {
                throw .io(error)
            }
            copy = try PartitionLog.open(
                directory: "\(target)/\(name)", topicPartition: cell.topicPartition,
                topicID: cell.topicID, config: config, fileSystem: fileSystem,
                recoveryPoint: start, logStartOffset: start, cleanShutdown: false, now: now)
        } catch {
            response.error = error.kafkaError
            if case .io(let cause) = error { response.failure = (target, cause) }
            return
        }
        let hasStarted = cell.locked { replica in
            guard replica.isServing else { return false }
            add(
                ReplicaMove(
                    cell, from: cell.logDirectory, to: target,
                    log: LogMove(of: replica.log, to: copy)))
            return true
        }
        guard !hasStarted else { return }
        discard("\(target)/\(name)", delayMs: 0)
        response.error = .kafkaStorageError
    }
}

extension PartitionReplica {
    /// Whether the replica is online and its log has not failed, so that it can be moved.
    var isServing: Bool {
        if case .offline = role { false } else { log.failure == nil }
    }
}

extension BrokerView {
    /// Returns the error that prevents any replica with this name from moving to `target`, or `nil`
    /// if there is none.
    fileprivate func moveError(
        ofMoving partition: TopicPartition, to target: String
    ) -> KafkaError? {
        let longest = PartitionDirectoryName(
            partition, role: .future, uniqueID: KafkaUUID(high: 0, low: 0))
        if longest.name.utf8.count > PartitionDirectoryName.byteLimit {
            return .invalidTopicException
        }
        guard let status = directories.statuses().first(where: { $0.path == target }) else {
            return .logDirNotFound
        }
        if status.error != .none { return status.error }
        return status.isCordoned ? .invalidReplicaAssignment : nil
    }
}
