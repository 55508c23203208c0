import BrokerMetrics
import KafkaProtocol
import KafkaWire
import LogStorage
import MetadataQuorum

/// Takes failed log directories out of service, and fails the node when it cannot continue.
final class NodeFailures {
    private let context: NodeContext
    private let logs: LocalLogs
    private let directoryReports: DirectoryReports
    private let role: ControllerRole
    private let producerIDs: ProducerIDBlock

    init(
        _ context: NodeContext, logs: LocalLogs, directoryReports: DirectoryReports,
        role: ControllerRole, producerIDs: ProducerIDBlock
    ) {
        self.context = context
        self.logs = logs
        self.directoryReports = directoryReports
        self.role = role
        self.producerIDs = producerIDs
    }

    /// Returns whether a file operation only lacked a file descriptor and left every log usable.
    func isTransient(_ error: FileError, in directory: String) -> Bool {
        error.isOutOfDescriptors
            && logs.table.cells(in: directory).allSatisfy { $0.locked { $0.log.failure == nil } }
    }

    /// Takes a log directory and its replicas offline. The node fails if it was the metadata log's
    /// directory or the last log directory.
    func takeOffline(_ directory: String, reason: String) {
        let id = context.directories.all.first { $0.path == directory }?.id
        guard context.directories.fail(directory, reason: reason) else { return }
        sometimes(.directoryFails)
        context.report(.directory(.failed(directory, reason: reason)))
        context.wake(logs.table.fail(directory: directory, reason: reason))
        context.wake(
            context.directories.moves.directoryFailed(
                directory, durability: context.options.durability))
        logs.publish()
        if directory == context.options.metadataDirectory { return metadataFailed(reason) }
        if context.directories.online.isEmpty {
            return failNode(
                "all log directories have failed; the last one was \(directory): \(reason)")
        }
        guard let id else { return }
        directoryReports.recordLoss(of: id, at: directory, nowMs: context.clock().monotonicMs)
    }

    /// Fails the node, which cannot continue without its metadata log.
    func metadataFailed(_ reason: String) {
        sometimes(.metadataDirectoryFails)
        let directory = context.options.metadataDirectory
        _ = context.directories.fail(directory, reason: reason)
        context.wake(logs.table.fail(directory: directory, reason: reason))
        failNode("the metadata log directory \(directory) failed: \(reason)")
    }

    /// Marks the node as failed and fails all requests that are waiting for the controller.
    func failNode(_ reason: String) {
        guard context.failure == nil else { return }
        context.recordFailure(reason)
        role.abort()
        producerIDs.failWaiters(.coordinatorNotAvailable)
        logs.publish()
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
