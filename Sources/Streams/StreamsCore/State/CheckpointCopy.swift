/// Fills a task's empty on-disk storage with a copy from another instance, page by page in key
/// order.
///
/// The source task keeps running, so later pages are newer. This is safe: the first page holds the
/// changelog positions at the start, and everything after them is replayed. The positions are
/// written last, so an interrupted copy is restored from the beginning of the changelogs.
package final class CheckpointCopy {
    private let storage: any StateStorage
    private var positions = StateChanges()
    /// The start key of the next page; `nil` once the copy is complete.
    package private(set) var next: [UInt8]? = []
    package private(set) var bytes = 0

    /// Returns `nil` if the storage is not empty.
    package init?(into storage: any StateStorage) throws {
        var isEmpty = true
        try storage.scan(from: []) { _, _ in
            isEmpty = false
            return false
        }
        guard isEmpty else { return nil }
        self.storage = storage
    }

    /// Writes a page of keys and values fetched from the other instance, and advances `next`.
    ///
    /// - Throws: `FormatError` for a malformed page; `StateStorageError`.
    package func take(_ page: ArraySlice<UInt8>) throws {
        var rest = page
        var entries = StateChanges()
        var last: [UInt8]?
        while !rest.isEmpty {
            let key = try rest.removeLengthPrefixedField()
            let value = try rest.removeLengthPrefixedField()
            if TaskStorage.isPosition(key) {
                positions.set(key, value)
            } else {
                entries.set(key, value)
            }
            last = key
        }
        bytes += page.count
        // Appending a zero byte yields the next possible key.
        next = last.map { $0 + [0] }
        try storage.write(next == nil ? positions : entries)
    }
}

extension StreamTask {
    /// Returns the committed entries starting at a key, each key and value prefixed by its int32
    /// length. The page is empty after the last entry, and `nil` if the task has no storage.
    ///
    /// - Parameter size: the size in bytes after which the page ends.
    package func checkpointPage(from first: [UInt8], size: Int = 1 << 20) throws -> [UInt8]? {
        guard let storage else { return nil }
        var page: [UInt8] = []
        storage.scan(from: first) { key, value in
            page.append(bigEndian: Int32(clamping: key.count))
            page += key.copy(from: 0)
            page.append(bigEndian: Int32(clamping: value.count))
            page += value.copy(from: 0)
            return page.count < size
        }
        try storage.check()
        return page
    }
}
