import KafkaRecords
import LogStorage

/// Reads and changes a node's files without the code under test.
extension MemoryFileSystem {
    /// Returns the paths of the files in a directory, sorted by name.
    func files(in directory: String, recursively: Bool = false) throws(FileError) -> [String] {
        guard try status(directory) != nil else { return [] }
        var paths: [String] = []
        for name in try list(directory) {
            let path = "\(directory)/\(name)"
            if try status(path)?.isDirectory == false {
                paths.append(path)
            } else if recursively {
                paths += try files(in: path, recursively: true)
            }
        }
        return paths
    }

    /// Returns the bytes of a file; none if it does not exist.
    func contents(of path: String) throws(FileError) -> [UInt8] {
        try readFile(path, limit: .max) ?? []
    }

    /// Durably replaces bytes of a file.
    func overwrite(_ path: String, at position: Int, with bytes: [UInt8]) throws(FileError) {
        let file = try open(path, .create)
        // Safe because `UInt8` has no padding.
        try unsafe file.write(bytes.span.bytes, at: position)
        try file.sync()
    }
}

extension DecodedBatch {
    /// Returns the byte ranges of a segment's batches, up to the first invalid header.
    static func ranges(in bytes: [UInt8]) -> [Range<Int>] {
        // Safe because `UInt8` has no padding.
        let span = unsafe bytes.span.bytes
        var iterator = BatchIterator(span)
        var ranges: [Range<Int>] = []
        while let batch = try? iterator.next() { ranges.append(batch.range) }
        return ranges
    }

    /// Returns the batches of a segment that can be reached and pass their checksums.
    static func intact(in bytes: [UInt8]) -> [DecodedBatch] {
        ranges(in: bytes).flatMap { (try? all(in: Array(bytes[$0]))) ?? [] }
    }
}
