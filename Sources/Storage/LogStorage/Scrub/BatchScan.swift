import KafkaRecords
package import KafkaWire

/// Reads the verified batches of one segment from the disk, without the log's lock (ADR 56).
///
/// They belong to the log only if its `contentVersion` has not changed since `PartitionLog.scan`.
package final class BatchScan {
    /// The offset after the batches that were returned, or at which the scan starts.
    package private(set) var next: Offset
    /// Whether the scan has reached the end that the segment had at its start.
    package private(set) var isFinished = false
    /// Belongs to the log's lock, and is only compared by identity.
    fileprivate let segment: LogSegment
    private let base: Offset
    private let directory: String
    private let fileSystem: any FileSystem
    private let reader: UncachedReader
    private let size: Int
    /// A damaged length must not make the node load most of a segment.
    private let maxBatchBytes: Int
    private var order: BatchOrder
    private var position: Int?

    fileprivate init(_ log: PartitionLog, from offset: Offset) {
        let index = log.segmentIndex(of: offset)
        let segment = log.segments[index]
        self.segment = segment
        base = segment.baseOffset
        size = segment.size
        next = offset
        directory = log.directory
        fileSystem = log.fileSystem
        order = log.order(ofSegment: index)
        maxBatchBytes = max(log.config.maxMessageBytes, UncachedReader.maxLegacyBytes)
        reader = UncachedReader(
            segment.path(.log), written: segment.size - segment.tail.unwrittenCount,
            tail: segment.unwritten, in: log.fileSystem)
    }

    /// The number of bytes requested from the disk so far.
    package var bytesRead: Int { reader.bytesRead }

    /// Returns the next batch, or `nil` at the end of the segment. Blocks.
    package func nextBatch() throws(FileError) -> (bytes: [UInt8], header: RecordBatchHeader)? {
        var start = if let position { position } else { try seek() }
        defer { position = start }
        while start < size {
            guard let header = try reader.header(at: start), header.sizeInBytes <= maxBatchBytes,
                order.accept(header)
            else { throw .damage(in: reader.path, order.invalidBatch(at: start)) }
            defer { start += header.sizeInBytes }
            guard header.nextOffset > next else { continue }
            let bytes = try reader.withBytes(header.sizeInBytes, at: start) { span in
                // The bytes are copied before the closure returns.
                unsafe span.withUnsafeBytes { unsafe [UInt8]($0) }
            }
            // Bytes have no padding.
            do { try unsafe RecordBatchHeader.verifyCRC(bytes.span.bytes, header: header) } catch {
                throw .damage(
                    in: reader.path, "the batch at position \(start) has a wrong checksum")
            }
            next = header.nextOffset
            return (bytes, header)
        }
        order.next = max(order.next, next)
        guard order.isComplete else { throw order.missingRecords(after: reader.path) }
        next = order.end
        isFinished = true
        return nil
    }

    /// Returns whether an error of `nextBatch` shows that the segment is damaged.
    package func isDamage(_ error: FileError) -> Bool { reader.isDamage(error) }

    /// Returns the position of an indexed batch below `next`, or 0 if the index is unusable.
    private func seek() throws(FileError) -> Int {
        guard next > base else { return 0 }
        do throws(FileError) {
            let index = try OffsetIndex(ofSegment: base, in: directory, fileSystem)
            defer { index.file.closeFile() }
            let entry = try index.entry(atOrBelow: next - 1)
            guard entry >= 0 else { return 0 }
            let start = try index.position(entry)
            guard (0..<size).contains(start), let header = try reader.header(at: start),
                header.baseOffset >= base, header.baseOffset < next,
                try header.lastOffset == index.offset(entry)
            else { return 0 }
            order.next = header.baseOffset
            return start
        } catch {
            guard error.isDamage || error.isLostData else { throw error }
            return 0
        }
    }
}

/// Changes whenever stored batches of a log are replaced, moved or truncated. Appends and
/// retention do not change it.
package struct ContentVersion: Equatable {
    fileprivate let directory: String
    fileprivate let generation: Int
    fileprivate let truncations: Int
    fileprivate let cleanings: Int
}

extension PartitionLog {
    /// The current version of the stored batches.
    package var contentVersion: ContentVersion {
        ContentVersion(
            directory: directory, generation: unsynced.generation, truncations: truncationCount,
            cleanings: tier.cleaningCount)
    }

    /// Starts to read at `offset`, which must be a local one. Performs no I/O.
    package func scan(from offset: Offset) -> BatchScan {
        precondition(
            offset >= localStartOffset && offset < logEndOffset, "a scan must start in the log")
        return BatchScan(self, from: offset)
    }

    /// Returns the size of the segments that hold `offset` and all later ones.
    package func sizeInBytes(from offset: Offset) -> Int {
        segments.bytes(from: segmentIndex(of: offset))
    }

    /// Returns whether the records that `scan` reads next are still part of the log.
    package func retains(_ scan: BatchScan) -> Bool {
        scan.next >= localStartOffset && segments[segmentIndex(of: scan.next)] === scan.segment
    }
}
