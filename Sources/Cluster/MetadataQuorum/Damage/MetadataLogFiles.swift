import KafkaRecords
import KafkaWire
import LogStorage

/// Lists and verifies the segments and snapshots of a metadata log. It changes no file.
enum MetadataLogFiles {
    private static let chunkBytes = 1 << 20

    /// Returns why a snapshot is damaged, or `nil` if it is intact. Records of an unknown type or
    /// version are not damage.
    static func damage(
        inSnapshot path: String, _ fileSystem: any FileSystem
    ) throws(FileError) -> String? {
        guard try fileSystem.status(path) != nil else { return "the file is missing" }
        var last = ArraySlice<UInt8>()
        let flaw = try scan(try fileSystem.open(path, .read)) { _, _, bytes in
            last = bytes
            return nil
        }
        if let flaw { return flaw }
        // An intact batch that cannot be decoded is of a newer version.
        guard let batches = try? MetadataBatch.all(in: Array(last), path: path) else { return nil }
        if case .snapshotFooter? = batches.last?.controls.last { return nil }
        return "the snapshot has no footer"
    }

    /// Returns the segments among a directory's names, oldest first.
    static func segments(among names: [String]) -> [SegmentFileName] {
        names.compactMap { SegmentFileName($0) }.filter { $0.kind == .log && $0.state == .live }
            .sorted { $0.baseOffset < $1.baseOffset }
    }

    /// Returns the snapshots among a directory's names, oldest first, without the one at offset 0.
    static func snapshots(among names: [String]) -> [SnapshotID] {
        names.compactMap { SnapshotID(fileName: $0) }.filter { $0.endOffset > .zero }.sorted()
    }

    /// Calls `body` with the header, position and bytes of each batch, until a batch is invalid or
    /// `body` returns a flaw. Returns the description of that flaw.
    ///
    /// - Parameter unreadable: called if the flaw is a bad block.
    static func scan(
        _ file: any StorageFile, from start: Int = 0, unreadable: () -> Void = {},
        _ body: (RecordBatchHeader, Int, ArraySlice<UInt8>) -> String?
    ) throws(FileError) -> String? {
        let size = try file.size
        var position = start
        var count = chunkBytes
        while position < size {
            let (bytes, failure) = try file.readUpToBadBlock(
                at: position, count: min(count, size - position))
            // Safe because `UInt8` has no padding.
            let span = unsafe bytes.span.bytes
            var batches = BatchIterator(span)
            do throws(BatchError) {
                while let batch = try batches.next() {
                    let header = batch.header
                    try RecordBatchHeader.verifyCRC(span.extracting(batch.range), header: header)
                    if let flaw = body(header, position, bytes[batch.range]) {
                        return "invalid batch at byte \(position): \(flaw)"
                    }
                    position += batch.range.count
                }
            } catch {
                return "invalid batch at byte \(position): \(error)"
            }
            if let failure {
                unreadable()
                return "unreadable batch at byte \(position): \(failure.message)"
            }
            guard batches.position == 0 else { continue }
            guard bytes.count == count, count < MetadataBatch.decompressedLimit else {
                return "incomplete batch at byte \(position)"
            }
            count *= 4
        }
        return nil
    }

    /// Returns the position of the intact batch that starts at `offset`. It searches the bytes,
    /// because the length of an earlier batch may be damaged.
    static func position(of offset: Offset, in file: any StorageFile) throws(FileError) -> Int? {
        var window: UInt64 = 0
        for start in stride(from: 0, to: try file.size, by: chunkBytes) {
            let bytes = try file.readZeroingBadBlocks(at: start, count: chunkBytes)
            for (index, byte) in bytes.enumerated() {
                window = window << 8 | UInt64(byte)
                let position = start + index - 7
                guard window == offset.rawValue, position >= 0 else { continue }
                var isIntact = false
                _ = try scan(file, from: position) { _, _, _ in
                    isIntact = true
                    return nil
                }
                if isIntact { return position }
            }
        }
        return nil
    }
}

/// Runs a file operation, converting its `FileError` to a `QuorumError`.
func onDisk<T>(_ body: () throws(FileError) -> T) throws(QuorumError) -> T {
    do throws(FileError) { return try body() } catch { throw .io(error) }
}
