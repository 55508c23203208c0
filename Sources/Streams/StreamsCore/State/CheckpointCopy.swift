/// Fills an empty storage with what another instance's has, page by page in the order of the keys.
///
/// The other task goes on meanwhile, so later pages are newer. That does no harm: the first page
/// says how far the changelogs were then, and all after that is read from them again. It is written
/// last, so a copy that breaks off is restored over from the changelogs' begin.
package final class CheckpointCopy {
    private let storage: any StateStorage
    private var positions = StateChanges()
    /// The key that the next page begins with; `nil` once the copy is complete.
    package private(set) var next: [UInt8]? = []
    package private(set) var bytes = 0

    /// `nil` for a storage that has something already.
    package init?(into storage: any StateStorage) throws {
        var isEmpty = true
        try storage.scan(from: []) { _, _ in
            isEmpty = false
            return false
        }
        guard isEmpty else { return nil }
        self.storage = storage
    }

    /// Takes what `checkpointPage` gave for `next`.
    ///
    /// - Throws: `FormatError` for bytes that are no page; `StateStorageError`.
    package func take(_ page: ArraySlice<UInt8>) throws {
        var (rest, entries) = (page, StateChanges())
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
        // Nothing lies between a key and the same with a zero.
        next = last.map { $0 + [0] }
        try storage.write(next == nil ? positions : entries)
    }
}

extension StreamTask {
    /// The committed entries of the storage from a key on, each key and value behind its int32
    /// length; none after the last. `nil` for a task without a storage.
    ///
    /// - Parameter size: bytes after which a page ends.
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
