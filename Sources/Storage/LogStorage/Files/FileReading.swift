extension StorageFile {
    /// Reads `count` bytes at `position`, or fewer at the end of the file.
    public func readBytes(at position: Int, count: Int) throws(FileError) -> [UInt8] {
        var failure: FileError?
        let bytes = unsafe [UInt8](unsafeUninitializedCapacity: count) { buffer, initialized in
            do throws(FileError) {
                initialized = try unsafe read(
                    at: position, into: UnsafeMutableRawBufferPointer(buffer))
            } catch {
                failure = error
            }
        }
        if let failure { throw failure }
        return bytes
    }

    /// Fills `bytes` and returns the number of bytes read, or `nil` if the read would block and
    /// `access` forbids that.
    func read(
        at position: Int, into bytes: inout [UInt8], _ access: ReadAccess
    ) throws(FileError) -> Int? {
        var failure: FileError?
        // The error is passed out in a variable because `withUnsafe...` rethrows untyped errors.
        let count = unsafe bytes.withUnsafeMutableBytes { buffer -> Int? in
            do throws(FileError) {
                return try unsafe read(at: position, into: buffer, access)
            } catch {
                failure = error
                return 0
            }
        }
        if let failure { throw failure }
        return count
    }
}

extension FileSystem {
    /// Returns the contents of a file of at most `limit` bytes, or `nil` if it does not exist.
    public func readFile(_ path: String, limit: Int) throws(FileError) -> [UInt8]? {
        guard let status = try status(path), !status.isDirectory else { return nil }
        let file = try open(path, .read)
        let size = try file.size
        guard size <= limit else {
            throw FileError(
                operation: "read", path: path, code: ErrorNumber.fileTooLarge,
                message: "the file has \(size) bytes, but the limit is \(limit)")
        }
        return try file.readBytes(at: 0, count: size)
    }

    /// Replaces a small file atomically: a power failure leaves either the old or the new contents.
    ///
    /// Writes `PATH.tmp`, syncs it and renames it. The rename is durable once the directory is
    /// synced, which this function does if `syncingDirectory` is given.
    public func replaceFile(
        _ path: String, with bytes: [UInt8], syncingDirectory directory: String? = nil
    ) throws(FileError) {
        let temporary = path + ".tmp"
        let file = try open(temporary, .create)
        try file.truncate(to: 0)
        // Bytes have no padding that could be read.
        try unsafe file.write(bytes.span.bytes, at: 0)
        try file.sync()
        file.close()
        try rename(temporary, to: path)
        if let directory { try syncDirectory(directory) }
    }
}
