import KafkaProtocol
import KafkaWire
import LogStorage
import Replication

/// Truncates a follower's log on an I/O thread, unless its role has changed in the meantime.
///
/// The checkpointed recovery point is lowered first, because recovery trusts the data below that
/// point without validating it. The cleaner checkpoint is lowered afterwards, before the follower
/// appends records that have not been compacted.
struct FollowerTruncation: Sendable {
    /// Where a follower truncates its log: at the end of an epoch, at an offset, or entirely, to
    /// restart at an offset.
    struct Target: Sendable {
        enum Kind: Sendable {
            /// The leader reports that this epoch, the last that both logs may share, ends at
            /// `offset`.
            case epoch(LeaderEpoch)
            /// Truncate the log so that it ends at `offset`.
            case end
            /// Empty the log and restart it at `offset`.
            case start
        }
        let kind: Kind
        let offset: Offset
    }

    let cell: PartitionCell
    let leader: BrokerID
    let epoch: LeaderEpoch
    let target: Target
    let directories: any DirectoryAccess

    func run() -> BackgroundResult {
        var result = BackgroundResult(message: FetchResponse())
        do {
            var isCut = false
            while !isCut {
                let directory = cell.logDirectory
                guard let (end, needsCheckpoint) = try prepare() else { return result }
                sometimes(.recoveryPointLowered, when: needsCheckpoint)
                if needsCheckpoint { try directories.checkpoint(.recoveryPoint, of: directory) }
                isCut = try cut(at: end, in: directory)
            }
            if let directory = lowerCleanedOffset() {
                try directories.checkpoint(.cleaner, of: directory)
            }
        } catch let error as FileError {
            result.failures.append((cell.logDirectory, error))
        } catch LogError.io(let error) {
            result.failures.append((cell.logDirectory, error))
        } catch {
            // Ignore other errors: the log had already failed, and that failure has been reported
            // for its directory.
        }
        return result
    }

    private func prepare() throws(LogError) -> (end: Offset, needsCheckpoint: Bool)? {
        let replica = cell.enter()
        defer { cell.leave() }
        guard replica.follows(leader, in: epoch) else {
            sometimes(.truncationObsolete)
            return nil
        }
        let end =
            switch target.kind {
            case .epoch(let epoch):
                replica.truncationOffset(divergingEpoch: epoch, endOffset: target.offset)
            case .end: target.offset
            case .start: Offset.zero
            }
        return (end, try replica.prepareTruncation(to: end))
    }

    /// Truncates the log. Returns `false` if the replica has moved to another directory, whose
    /// recovery point has not been lowered yet.
    private func cut(at end: Offset, in directory: String) throws(LogError) -> Bool {
        let replica = cell.enter()
        defer { cell.leave() }
        guard replica.follows(leader, in: epoch) else { return true }
        guard cell.logDirectory == directory else { return false }
        if case .start = target.kind {
            try replica.truncateFullyAndStart(at: target.offset)
        } else {
            try replica.truncate(to: end)
        }
        return true
    }

    /// Lowers the cleaned offset to the log end offset if it is higher. Returns the log directory
    /// whose cleaner checkpoint must then be written.
    private func lowerCleanedOffset() -> String? {
        cell.locked { replica in
            let (partition, directory) = (cell.topicPartition, cell.logDirectory)
            guard !replica.log.isRetired,
                let cleaned = directories.cleanedOffset(of: partition, in: directory),
                cleaned > replica.log.logEndOffset
            else { return nil }
            directories.recordCleaned(partition, to: replica.log.logEndOffset, in: directory)
            return directory
        }
    }
}
