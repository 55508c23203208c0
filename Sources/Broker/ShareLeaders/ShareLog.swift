import KafkaProtocol
import KafkaRecords
import KafkaReplication
import KafkaWire
import LogStorage
import PartitionCells
import RemoteLog
import SharePartitions
import TieredStorage

/// The records of one partition in a ShareFetch response.
package enum ShareRecords {
    /// Stored batches, which are sent without copying.
    case slice(FileSlice)
    /// Batches that were rebuilt or collected from different parts of the log.
    case bytes([UInt8])

    package var byteCount: Int {
        switch self {
        case .slice(let slice): slice.count
        case .bytes(let bytes): bytes.count
        }
    }
}

/// The reason why a share-partition cannot read its log now.
enum ShareReadFailure: Error {
    /// The range must be prefetched first.
    case cold(FileSlice)
    /// The log has changed since the share-partition last saw it, so the read is to be repeated.
    case outdated
    case log(LogError)
    /// The records at this offset must be downloaded first.
    case notDownloaded(Offset)
    /// The download has failed.
    case remote(RemoteReadError)
    /// The file of downloaded records cannot be read.
    case unreadable(CachedBlock)
}

/// Reads a partition's log for one share-partition. The partition's lock is held only to locate
/// batches, never while they are read or decoded.
struct ShareLog {
    /// The bytes that one step of reading ahead covers, if only headers or all records are read.
    /// With key order, a record that is read early is more likely to be blocked, which costs CPU.
    private static let stepBytes = (headers: 1 << 20, records: 64 << 10)
    /// The maximum number of headers in one step.
    private static let maxStepBatches = 1024
    /// Stored batches of up to this many bytes are sent whole, however little of them is acquired.
    static let maxWholeBytes = 16 << 10

    private let partition: PartitionCell
    private let hashSeed: UInt64
    private var cache = BatchCache()
    /// The records from below the partition's local start offset.
    var downloads = ShareDownloads()
    private var decompressionLimit = 0
    /// The number of prefetches since the last successful read.
    private var prefetches = 0
    /// The number of `martlet.deliver.at` headers that were not numbers.
    private(set) var invalidHeaderCount = 0

    init(_ partition: PartitionCell, hashSeed: UInt64) {
        self.partition = partition
        self.hashSeed = hashSeed
    }

    /// The size of the cached batches in bytes.
    var memoryBytes: Int { cache.memoryBytes }

    /// Frees the cached batches.
    mutating func clearCache() { cache = BatchCache() }

    /// Locates at least one batch, if there is one in `offsets`.
    private mutating func locate(
        _ offsets: Range<Int64>, maxBytes: Int, listingAborted: Bool = false
    ) throws(ShareReadFailure) -> LogRead {
        let replica = partition.enter()
        defer { partition.leave() }
        guard replica.leaderEpoch != nil, offsets.lowerBound >= replica.log.logStartOffset.rawValue
        else { throw .outdated }
        decompressionLimit = replica.log.config.maxDecompressedBatchBytes
        let start = Offset(offsets.lowerBound)
        let end = Offset(offsets.upperBound)
        let cachedOnly = prefetches < PartitionCell.maxPrefetches
        let read: LogRead
        do throws(LogError) {
            read = try replica.log.read(
                from: start, maxBytes: maxBytes, upTo: end, atLeastOneBatch: true,
                listingAborted: listingAborted, cachedOnly: cachedOnly, verifying: true)
        } catch {
            guard case .offsetOutOfRange = error, start < replica.log.localStartOffset else {
                throw .log(error)
            }
            let bounds = FetchBounds(
                maxBytes: maxBytes, atLeastOneBatch: true, cachedOnly: cachedOnly)
            read = try downloads.read(
                from: start, upTo: end, bounds, listingAborted: listingAborted, of: replica.log)
        }
        prefetches = read.cold == nil ? 0 : prefetches + 1
        if let cold = read.cold { throw .cold(cold) }
        return read
    }

    private func bytes(
        of slice: FileSlice, at position: Int = 0, count: Int
    ) throws(ShareReadFailure) -> [UInt8] {
        let bytes: [UInt8]
        do {
            bytes = try slice.file.readBytes(at: slice.position + position, count: count)
        } catch {
            if let block = downloads.block(in: slice.file) { throw .unreadable(block) }
            throw .log(.io(error))
        }
        guard bytes.count == count else { throw .log(.corrupt("a batch ends beyond its segment")) }
        return bytes
    }

    // MARK: Reading ahead

    /// Passes the next batches below `end` to `core`. Returns whether it admitted any.
    mutating func readAhead(
        _ core: inout SharePartition, below end: Int64, now: ClockReading
    ) throws(ShareReadFailure) -> Bool {
        let start = core.readOffset
        let settings = core.settings
        guard start < end, core.mayReadAhead else { return false }
        let step = settings.inspectsRecords ? Self.stepBytes.records : Self.stepBytes.headers
        let read = try locate(start..<end, maxBytes: step, listingAborted: settings.readsCommitted)
        guard let slice = read.slice else { return false }
        var buffer = settings.inspectsRecords ? try bytes(of: slice, count: slice.count) : []
        var bufferStart = 0
        var position = 0
        var lastSize = Int.max
        var count = 0
        while position < slice.count, count < Self.maxStepBatches, core.mayReadAhead {
            let rest = slice.count - position
            if position + min(rest, RecordBatchHeader.byteCount) > bufferStart + buffer.count {
                // One system call fetches the headers of many small batches, or of one large one.
                let wanted = lastSize < 2048 ? 16384 : RecordBatchHeader.byteCount
                buffer = try bytes(of: slice, at: position, count: min(wanted, rest))
                bufferStart = position
            }
            do throws(BatchError) {
                let at = position - bufferStart
                guard let size = try admit(buffer, at: at, read.aborted, to: &core, now) else {
                    break
                }
                lastSize = size
            } catch {
                guard count == 0 else { break }
                throw .log(.corrupt("cannot read the batch at offset \(start): \(error)"))
            }
            position += lastSize
            count += 1
        }
        return core.readOffset > start
    }

    /// Passes one batch to `core`. Returns its size, or `nil` if it is not due yet.
    private mutating func admit(
        _ bytes: [UInt8], at position: Int, _ aborted: [AbortedTransaction],
        to core: inout SharePartition, _ now: ClockReading
    ) throws(BatchError) -> Int? {
        // Bytes have no padding.
        let header = try RecordBatchHeader(unsafe bytes.span.bytes, at: position)
        let end = header.nextOffset.rawValue
        // A compressed message set of an older format states only its last offset.
        let start = header.magic == 2 ? header.baseOffset.rawValue : core.batches.endOffset
        let batch = IndexedBatch(
            offsets: min(start, end)..<end, byteCount: header.sizeInBytes,
            maxTimestamp: header.maxTimestamp)
        let isAborted =
            header.isTransactional && !header.isControl
            && aborted.contains {
                $0.producerID == header.producerID && $0.firstOffset <= header.lastOffset
                    && header.baseOffset <= $0.lastOffset
            }
        var records: [InspectedRecord]?
        if isAborted || (header.isControl && core.settings.inspectsRecords) {
            records = []
        } else if core.settings.inspectsRecords {
            let decoded = try DecodedBatch(bytes, at: position, limit: decompressionLimit)
            records = decoded.inspect(
                core.settings, seed: hashSeed, invalidHeaders: &invalidHeaderCount)
            cache.insert(decoded, as: batch, startOffset: core.startOffset)
        }
        return core.admit(batch, records: records, now: now) ? header.sizeInBytes : nil
    }

    // MARK: Records of a response

    /// Returns the records of `selection`, which is truncated to those that are returned. A client
    /// acknowledges an acquired offset without a record as a gap, so none may be missing.
    ///
    /// - Parameter mayExceed: whether the first batch is returned even if it exceeds `maxBytes`.
    mutating func records(
        of selection: inout Selection, in core: inout SharePartition, maxBytes: Int,
        mayExceed: Bool, now: ClockReading
    ) throws(ShareReadFailure) -> ShareRecords? {
        guard let start = selection.parts.first?.offsets.lowerBound,
            let end = selection.parts.last?.offsets.upperBound,
            let first = core.batches.batch(containing: start),
            let last = core.batches.batch(containing: end - 1),
            mayExceed || first.byteCount <= maxBytes
        else { return nil }
        let spanBytes = last.position + last.byteCount - first.position
        let spanOffsets = last.offsets.upperBound - first.offsets.lowerBound
        guard spanBytes <= Self.maxWholeBytes || selection.count >= spanOffsets / 4 else {
            return .bytes(try collect(&selection, &core, maxBytes: maxBytes, now))
        }
        let offsets = start..<last.offsets.upperBound
        let read = try locate(offsets, maxBytes: min(maxBytes, spanBytes))
        guard let slice = read.slice else {
            core.dropCompacted(offsets, now: now)
            throw .outdated
        }
        if read.nextOffset.rawValue < end { selection.truncate(to: read.nextOffset.rawValue) }
        return .slice(slice)
    }

    /// Returns only the batches that contain selected records, reduced to those records.
    private mutating func collect(
        _ selection: inout Selection, _ core: inout SharePartition, maxBytes: Int,
        _ now: ClockReading
    ) throws(ShareReadFailure) -> [UInt8] {
        var collected: [UInt8] = []
        for (batch, offsets) in core.batches.divide(selection) {
            var next: [UInt8]?
            do {
                next = try bytes(of: offsets, in: batch, &core, now)
            } catch {
                if collected.isEmpty { throw error }
            }
            guard let next, collected.isEmpty || collected.count + next.count <= maxBytes else {
                selection.truncate(to: offsets[0].lowerBound)
                break
            }
            collected += next
        }
        return collected
    }

    private mutating func bytes(
        of offsets: [Range<Int64>], in batch: IndexedBatch, _ core: inout SharePartition,
        _ now: ClockReading
    ) throws(ShareReadFailure) -> [UInt8] {
        if let rebuilt = try? cache[batch]?.rebuilt(with: offsets) { return rebuilt }
        let wanted = offsets[0].lowerBound..<batch.offsets.upperBound
        guard let slice = try locate(wanted, maxBytes: 0).slice else {
            core.dropCompacted(wanted, now: now)
            throw .outdated
        }
        let stored = try bytes(of: slice, count: slice.count)
        // A batch that cannot be decoded is sent as it is, and the client reports the error.
        guard offsets.reduce(0, { $0 + $1.count }) < batch.offsets.count / 2,
            let decoded = try? DecodedBatch(stored, at: 0, limit: decompressionLimit)
        else { return stored }
        cache.insert(decoded, as: batch, startOffset: core.startOffset)
        return (try? decoded.rebuilt(with: offsets)) ?? stored
    }
}
