extension FileError {
    /// The values of `errno` for a bad sector or a wrong checksum of the file system: EIO, ENODATA
    /// (with direct I/O) and EBADMSG.
    package static let badBlockCodes: [Int32] = [5, 61, 74]
    /// The size of the blocks that a disk loses as a whole, in bytes.
    package static let blockBytes = 4096

    /// Whether a read met a bad block. That is damage to one file, and not a failure of the disk.
    package var isUnreadable: Bool { operation == "read" && Self.badBlockCodes.contains(code) }
}

extension StorageFile {
    /// Reads like `readBytes`, but ends at the first bad block, whose error it returns.
    package func readUpToBadBlock(
        at position: Int, count: Int
    ) throws(FileError) -> (bytes: [UInt8], error: FileError?) {
        var bytes = [UInt8]()
        var wanted = count
        var isByBlock = false
        while bytes.count < count {
            let start = position + bytes.count
            if isByBlock { wanted = min(count - bytes.count, Self.restOfBlock(at: start)) }
            do throws(FileError) {
                let part = try readBytes(at: start, count: wanted)
                if bytes.isEmpty { bytes = part } else { bytes += part }
                if part.count < wanted { break }
            } catch {
                guard error.isUnreadable else { throw error }
                if isByBlock { return (bytes, error) }
                isByBlock = true
            }
        }
        return (bytes, nil)
    }

    /// Reads like `readBytes`, but returns zeros for bad blocks. The caller must verify the bytes,
    /// or only keep them for an operator.
    package func readZeroingBadBlocks(at position: Int, count: Int) throws(FileError) -> [UInt8] {
        var (bytes, failure) = try readUpToBadBlock(at: position, count: count)
        while failure != nil {
            let end = min(position + count, try size)
            let start = position + bytes.count
            bytes += repeatElement(0, count: max(0, min(Self.restOfBlock(at: start), end - start)))
            guard position + bytes.count < end else { break }
            let rest = try readUpToBadBlock(at: position + bytes.count, count: count - bytes.count)
            bytes += rest.bytes
            failure = rest.error
        }
        return bytes
    }

    private static func restOfBlock(at position: Int) -> Int {
        FileError.blockBytes - position % FileError.blockBytes
    }
}
