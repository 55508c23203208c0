import KafkaConfig
import KafkaText
import PartitionCells
import SharePartitions

/// The share sessions and the loaded share-partitions of a node, shared by its event loops.
///
/// Its lock is taken after a `ShareCell`'s, and no other lock is taken while it is held.
package final class ShareRegistry: @unchecked Sendable {
    // Sendable: all mutable state is accessed only with `lock` held.
    /// `martlet.share.memory.max`, in bytes.
    let maxMemoryBytes: Int
    /// Creates the lock of a share-partition.
    let makeLock: () -> any PartitionLock
    private let lock: any PartitionLock
    private var sessions: ShareSessions
    private var cells: [UTF8Key: [TopicIDPartition: ShareCell]] = [:]
    private var memoryBytes = 0

    package init(_ configs: some ConfigValues, makeLock: @escaping () -> any PartitionLock) {
        maxMemoryBytes = Int(configs.number(.martletShareMemoryMax))
        self.makeLock = makeLock
        lock = makeLock()
        sessions = ShareSessions(capacity: Int(configs.number(.groupShareMaxShareSessions)))
    }

    /// Runs `body` with the sessions. It must be brief and take no lock.
    package func withSessions<R, Failure>(
        _ body: (inout ShareSessions) throws(Failure) -> R
    ) throws(Failure) -> R {
        lock.enter()
        defer { lock.leave() }
        return try body(&sessions)
    }

    /// Returns a group's share-partition, if it is loaded or loading.
    package func cell(_ group: String, _ id: TopicIDPartition) -> ShareCell? {
        lock.locked { cells[UTF8Key(group)]?[id] }
    }

    /// Adds `cell` unless another loop has just added the same share-partition. Returns the one
    /// that is registered.
    package func insert(_ cell: ShareCell) -> ShareCell {
        lock.locked {
            let group = UTF8Key(cell.key.groupID)
            if let existing = cells[group]?[cell.id] { return existing }
            cells[group, default: [:]][cell.id] = cell
            return cell
        }
    }

    /// Removes a share-partition that has been unloaded.
    func remove(_ cell: ShareCell) {
        lock.locked {
            let group = UTF8Key(cell.key.groupID)
            guard cells[group]?[cell.id] === cell else { return }
            cells[group]?[cell.id] = nil
            if cells[group]?.isEmpty == true { cells[group] = nil }
        }
    }

    /// Returns the share-partitions of a group, or of all groups, in a deterministic order.
    package func cells(of group: String?) -> [ShareCell] {
        let found: [ShareCell] = lock.locked {
            guard let group else { return cells.values.flatMap(\.values) }
            return cells[UTF8Key(group)].map { Array($0.values) } ?? []
        }
        return found.sorted { $0.key < $1.key }
    }

    /// Whether `martlet.share.memory.max` is reached.
    package var isMemoryShort: Bool { lock.locked { memoryBytes >= maxMemoryBytes } }

    /// Adds `bytes`, which may be negative, to the memory in use. Returns the new total.
    @discardableResult func charge(_ bytes: Int) -> Int {
        lock.locked {
            memoryBytes += bytes
            return memoryBytes
        }
    }
}
