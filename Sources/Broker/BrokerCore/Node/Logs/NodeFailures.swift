import ClusterController
import KafkaConfig
import KafkaProtocol
import KafkaWire
import LogStorage
import MetadataQuorum

/// The node's handling of disk failures.
extension NodeController {
    /// Takes a directory offline after an I/O error. The node fails if it was the metadata log's
    /// directory or the last log directory.
    public func fail(directory: String, reason: String) {
        takeOffline(directory, reason: reason)
        settle()
    }

    /// Takes a directory offline after a failed file operation, unless the operation only lacked a
    /// file descriptor and left every log usable: the client or the next round then retries it.
    public func fail(directory: String, error: FileError) {
        if error.isOutOfDescriptors,
            table.cells(in: directory).allSatisfy({ $0.locked { $0.log.failure == nil } })
        {
            return environment.report(.directory(.outOfDescriptors(reason: error.description)))
        }
        fail(directory: directory, reason: error.description)
    }

    /// Takes a log directory and its replicas offline from within another operation, which
    /// afterwards processes the resulting work (`settle`).
    func takeOffline(_ directory: String, reason: String) {
        let id = directories.all.first { $0.path == directory }?.id
        guard directories.fail(directory, reason: reason) else { return }
        sometimes(.directoryFails)
        environment.report(.directory(.failed(directory, reason: reason)))
        effects.wakes += table.fail(directory: directory, reason: reason)
        effects.wakes += directories.moves.directoryFailed(
            directory, durability: options.durability)
        publish()
        if directory == options.metadataDirectory { return metadataFailed(reason) }
        if directories.online.isEmpty {
            return end("all log directories have failed; the last one was \(directory): \(reason)")
        }
        if let id { controllerUpdates.recordDirectoryLoss(of: id) }
    }

    /// Fails the node, which cannot continue without its metadata log.
    func metadataFailed(_ reason: String) {
        sometimes(.metadataDirectoryFails)
        _ = directories.fail(options.metadataDirectory, reason: reason)
        effects.wakes += table.fail(directory: options.metadataDirectory, reason: reason)
        end("the metadata log directory \(options.metadataDirectory) failed: \(reason)")
    }

    /// Marks the node as failed and fails all requests that are waiting for the controller.
    func end(_ reason: String) {
        guard failure == nil else { return }
        failure = reason
        effects.failure = reason
        for (sink, message) in active?.resign(.kafkaStorageError) ?? [] {
            deliver(message, to: sink)
        }
        active = nil
        while !localResponses.isEmpty { localResponses.removeFirst()() }
        failProducerIDRequests(.coordinatorNotAvailable)
        publish()
    }

    /// Keeps new partitions out of the directories that `cordoned.log.dirs` names (KIP-1066).
    func cordonDirectories() {
        let paths = controller.brokerConfigs.list("cordoned.log.dirs")
        let wanted = Set(paths.contains("*") ? directories.all.map(\.path) : paths)
        guard Set(directories.all.filter(\.isCordoned).map(\.path)) != wanted else { return }
        directories.cordon(wanted)
        controllerUpdates.recordCordons()
    }
}

extension QuorumError {
    /// Whether the error was caused by the disk rather than by the record being written.
    var isDiskError: Bool {
        switch self {
        case .io, .log, .append, .corrupt, .lostRecords: true
        case .encode, .batch, .notLeader, .lastEpoch, .differentHistory: false
        }
    }
}
