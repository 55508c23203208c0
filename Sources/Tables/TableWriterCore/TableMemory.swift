/// The uses of memory that the tables of a process share.
package enum MemoryUse: Sendable {
    /// Key indexes, which cannot shrink on demand.
    case index
    /// Rows and records that wait to be written.
    case buffers
}

/// The counters of memory that all tables of a process share.
package protocol TableMemory {
    /// `martlet.table.memory.max`, in bytes.
    var limit: Int { get }
    /// Adds `bytes`, which may be negative, to a counter, and returns its new value.
    func add(_ bytes: Int, to use: MemoryUse) -> Int
}

/// One owner's part of a counter, which is returned when the owner is released.
final class MemoryReservation {
    private let memory: any TableMemory
    private let use: MemoryUse
    private(set) var bytes = 0

    init(_ use: MemoryUse, in memory: any TableMemory) {
        self.use = use
        self.memory = memory
    }

    deinit { _ = memory.add(-bytes, to: use) }

    /// The bytes that all tables together may use. The rest of the process's limit is for fetches,
    /// compaction and metadata.
    var share: Int { memory.limit / 100 * (use == .index ? 60 : 15) }

    /// Records the owner's use, and returns whether all tables together are within the share.
    func resize(to count: Int) -> Bool {
        defer { bytes = count }
        return memory.add(count - bytes, to: use) <= share
    }

    /// Records the owner's use, and returns whether it must free that memory.
    ///
    /// An owner that holds little would only write tiny files, so it is spared unless hundreds of
    /// such owners together hold twice the share.
    func isExcessive(_ count: Int) -> Bool {
        guard !resize(to: count) else { return false }
        return count >= share / 128 || count >= share / 2048 && memory.add(0, to: use) > 2 * share
    }

    /// Reserves `count` more bytes for `purpose`.
    ///
    /// - Throws: `WriterFailure` if the share would be exceeded; nothing is reserved then.
    func grow(by count: Int, for purpose: @autoclosure () -> String) throws(WriterFailure) {
        if resize(to: bytes + count) { return }
        _ = resize(to: bytes - count)
        throw WriterFailure(
            .memory,
            "\(purpose()) needs more than \(bytes) bytes, and the indexes of this node's tables "
                + "may use \(share) together. Increase martlet.table.memory.max, which is "
                + "\(memory.limit).")
    }
}
