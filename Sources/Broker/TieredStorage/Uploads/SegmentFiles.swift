import KafkaReplication
import KafkaWire
import LogStorage
import PartitionCells
import RemoteLog

/// The open files of a closed segment.
struct SegmentFiles: Sendable {
    let export: SegmentExport
    let producers: [UInt8]
    var fingerprint: UInt32?
    var isComplete = false
    var indexChecksums: [UInt32]?

    /// Opens a segment, or returns `nil` if the log no longer has it. Blocks.
    static func open(
        _ local: ClosedSegment, of cell: PartitionCell, fingerprinting: Bool
    ) -> Result<SegmentFiles?, StoreError> {
        let export: SegmentExport?
        do throws(LogError) {
            export = try cell.lookUp { replica throws(LogError) -> SegmentExport? in
                guard replica.currentEpoch != nil else { return nil }
                return try replica.log.exportSegment(at: local.offsets.lowerBound)
            }
        } catch {
            return .failure(StoreError(.localFile, "\(error)"))
        }
        guard let export, export.segment == local else { return .success(nil) }
        do throws(FileError) {
            var files = SegmentFiles(export: export, producers: try export.producers.read())
            files.indexChecksums = try export.indexChecksums(producers: files.producers)
            if fingerprinting { try files.scanBatches() }
            return .success(files)
        } catch {
            // The next check of the replica reports the finding.
            _ = cell.locked { $0.log.suspect(unreadable: error) }
            return .failure(StoreError(.localFile, error.description))
        }
    }

    private mutating func scanBatches() throws(FileError) {
        var hash: UInt64 = 0
        var records: Int64 = 0
        try export.log.forEachBatch { header, _ in
            for word in [UInt64(bitPattern: header.baseOffset.rawValue), UInt64(header.crc)] {
                let rotated: UInt64 = hash << 29 | hash >> 35
                hash = (rotated ^ word) &* 0x9E37_79B9_7F4A_7C15
            }
            records += Int64(header.recordCount)
            return true
        }
        let offsets = export.segment.offsets
        fingerprint = UInt32(hash >> 32)
        isComplete = records == offsets.upperBound - offsets.lowerBound
    }

    /// Returns whether a catalog entry has the same batches. That is only known for a backup.
    func isIdentical(to entry: RemoteSegment) -> Bool {
        let local = export.segment
        return entry.offsets == local.offsets && entry.size == local.size && fingerprint != nil
            && entry.fingerprint == fingerprint
    }

    /// Returns the catalog entry and the parts of the `.indexes` object.
    func layOut(key: String) -> (RemoteSegment, [ObjectPart]) {
        var parts: [ObjectPart] = []
        var size = 0
        func add(_ part: ObjectPart?) -> Range<Int> {
            guard let part, part.count > 0 else { return size..<size }
            parts.append(part)
            size += part.count
            return size - part.count..<size
        }
        let indexes = RemoteSegment.Indexes(
            offset: add(.file(export.offsetIndex)), timestamp: add(.file(export.timeIndex)),
            producerSnapshot: add(.bytes(producers)),
            leaderEpoch: add(.bytes(export.epochCheckpoint)),
            transaction: add(export.transactionIndex.map { .file($0) }))
        let local = export.segment
        var segment = RemoteSegment(
            key: key, offsets: local.offsets, used: local.offsets, size: local.size,
            maxTimestamp: export.largestTimestamp, indexes: indexes)
        segment.fingerprint = fingerprint
        segment.indexChecksums = indexChecksums
        return (segment, parts)
    }
}
