import LogStorage
import RemoteLog

extension [ObjectPart] {
    /// The length of the content in bytes.
    var byteCount: Int { reduce(0) { $0 + $1.count } }

    /// Whether a part must be read from a file.
    var hasFile: Bool { contains { if case .file = $0 { true } else { false } } }

    /// Passes the content to `body` in order, in blocks that fit the CPU's cache.
    func forEachBlock(
        _ body: (UnsafeRawBufferPointer) throws(StoreError) -> Void
    ) throws(StoreError) {
        for part in self {
            switch part {
            case .bytes(let bytes):
                try bytes.withUnsafeBufferPointer { (buffer) throws(StoreError) in
                    try body(UnsafeRawBufferPointer(buffer))
                }
            case .file(let slice):
                try slice.forEachBlock(body) { $0.map(StoreError.local) ?? .truncatedUpload }
            }
        }
    }
}

extension FileSlice {
    private static let blockBytes = 256 << 10

    /// Passes the bytes to `body` in order. Blocks the thread.
    ///
    /// - Parameter failure: converts an error of the file, or `nil` if it ends before the slice.
    func forEachBlock(
        _ body: (UnsafeRawBufferPointer) throws(StoreError) -> Void,
        failure: (FileError?) -> StoreError
    ) throws(StoreError) {
        let buffer = UnsafeMutableRawBufferPointer.allocate(
            byteCount: min(count, Self.blockBytes), alignment: 16)
        defer { buffer.deallocate() }
        for start in stride(from: 0, to: count, by: Self.blockBytes) {
            let block = UnsafeMutableRawBufferPointer(rebasing: buffer.prefix(count - start))
            let read: Int
            do throws(FileError) { read = try file.read(at: position + start, into: block) } catch {
                throw failure(error)
            }
            guard read == block.count else { throw failure(nil) }
            try body(UnsafeRawBufferPointer(block))
        }
    }
}

extension StorageFile {
    /// Writes all of the bytes at `position`.
    func write(block: UnsafeRawBufferPointer, at position: Int) throws(FileError) {
        try write(block.bytes, at: position)
    }
}

extension String {
    /// Returns whether the string sorts before another by its UTF-8 bytes, as keys do in S3.
    func precedesByBytes(_ other: String) -> Bool { utf8.lexicographicallyPrecedes(other.utf8) }
}
