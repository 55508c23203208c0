import Glibc
import NIOCore
import TLSRecords

/// Why a file region could not be sent.
package enum FileRegionError: Error, Equatable {
    /// The file ends before the region does.
    case truncated
    /// Reading failed with this `errno`.
    case unreadable(Int32)
}

/// Queues the outgoing buffers and file regions of a connection, and encrypts them a batch at a
/// time. Data is read or copied to its position in a record, and encrypted there.
final class RecordWriter {
    private struct Write {
        var data: IOData
        let promise: EventLoopPromise<Void>?
    }

    /// A KeyUpdate message that requests no update in return, and the size of its record.
    private static let keyUpdate: [UInt8] = [HandshakeType.keyUpdate.rawValue, 0, 0, 1, 0]
    static let keyUpdateBytes = keyUpdate.count + RecordFormat.overheadBytes

    private let keys: TrafficKeys
    private let recordsPerKey: UInt64
    private let buffers: RecordBuffers
    /// The start of the batch's first data record. A KeyUpdate is placed before it.
    private let records: UnsafeMutablePointer<UInt8>
    private var waiting = CircularBuffer<Write>(initialCapacity: 2)
    /// The number of writes at the front of the queue for which `flush` has been called.
    private var flushed = 0
    private var finished: [EventLoopPromise<Void>] = []
    private var isUpdateRequested = false

    /// - Parameter recordsPerKey: the number of records after which the next batch uses new keys.
    init(_ keys: TrafficKeys, recordsPerKey: UInt64, buffers: RecordBuffers) {
        self.keys = keys
        self.recordsPerKey = recordsPerKey
        self.buffers = buffers
        records = buffers.outgoing + Self.keyUpdateBytes
    }

    /// Whether `sealBatch` has a write to take.
    var hasFlushed: Bool { flushed > 0 }

    func append(_ data: IOData, promise: EventLoopPromise<Void>?) {
        waiting.append(Write(data: data, promise: promise))
    }

    /// Releases all queued writes for sending.
    func flush() { flushed = waiting.count }

    /// Updates the keys before the next data. Any number of requests until then cause one update,
    /// so a peer that does not read cannot make responses accumulate.
    func requestKeyUpdate() { isUpdateRequested = true }

    /// Encrypts as much flushed data as a batch holds. The result is valid until the next `seal`
    /// call of any connection on this thread.
    func sealBatch() throws(FileRegionError) -> UnsafeRawBufferPointer {
        var remaining = try gather()
        var (start, end) = (records, records)
        if remaining > 0, isUpdateRequested || keys.sequence >= recordsPerKey {
            start = buffers.outgoing
            _ = seal(Self.keyUpdate, type: .handshake)
            keys.update()
            isUpdateRequested = false
        }
        while remaining > 0 {
            let count = min(remaining, RecordFormat.maxContentBytes)
            end += keys.seal(end, count: count, type: .applicationData)
            remaining -= count
        }
        return UnsafeRawBufferPointer(start: start, count: end - start)
    }

    /// Encrypts an alert. The result is valid as long as that of `sealBatch`.
    func seal(_ alert: Alert) -> UnsafeRawBufferPointer {
        let level: UInt8 = alert == .closeNotify ? 1 : 2
        return seal([level, alert.rawValue], type: .alert)
    }

    /// Returns the promises of the writes that ended in the batches since the last call.
    func takeFinished() -> [EventLoopPromise<Void>] {
        defer { finished = [] }
        return finished
    }

    /// Discards all writes, and fails their promises in order.
    func drop(_ error: any Error) {
        let promises = takeFinished() + waiting.compactMap(\.promise)
        waiting.removeAll()
        flushed = 0
        for promise in promises { promise.fail(error) }
    }

    private func seal(_ message: [UInt8], type: ContentType) -> UnsafeRawBufferPointer {
        (buffers.outgoing + RecordFormat.headerBytes).update(from: message, count: message.count)
        let size = keys.seal(buffers.outgoing, count: message.count, type: type)
        return UnsafeRawBufferPointer(start: buffers.outgoing, count: size)
    }

    /// Fills the batch's records from the queue, and returns the number of bytes.
    private func gather() throws(FileRegionError) -> Int {
        let capacity = RecordBuffers.batchRecords * RecordFormat.maxContentBytes
        var filled = 0
        while flushed > 0, let write = waiting.first {
            let count = min(write.data.readableBytes, capacity - filled)
            if count > 0 { try copy(write.data, to: parts(from: filled, count: count), count) }
            filled += count
            guard count == write.data.readableBytes else {
                waiting[waiting.startIndex].data.moveReaderIndex(forwardBy: count)
                break
            }
            waiting.removeFirst()
            flushed -= 1
            if let promise = write.promise { finished.append(promise) }
        }
        return filled
    }

    /// Returns where a range of the batch's data belongs: one part for each record.
    private func parts(from start: Int, count: Int) -> UnsafeBufferPointer<iovec> {
        var (position, used) = (start, 0)
        while position < start + count {
            let (record, offset) = position.quotientAndRemainder(
                dividingBy: RecordFormat.maxContentBytes)
            let size = min(RecordFormat.maxContentBytes - offset, start + count - position)
            let content = records + record * RecordFormat.maxRecordBytes + RecordFormat.headerBytes
            buffers.parts[used] = iovec(iov_base: content + offset, iov_len: size)
            position += size
            used += 1
        }
        return UnsafeBufferPointer(start: buffers.parts, count: used)
    }

    /// Copies the first `count` bytes of `data` to `parts`, which have that size in total.
    private func copy(_ data: IOData, to parts: UnsafeBufferPointer<iovec>, _ count: Int)
        throws(FileRegionError)
    {
        switch data {
        case .byteBuffer(let buffer):
            buffer.withUnsafeReadableBytes { bytes in
                var position = 0
                for part in parts {
                    let source = bytes[position..<position + part.iov_len]
                    UnsafeMutableRawBufferPointer(start: part.iov_base, count: part.iov_len)
                        .copyMemory(from: UnsafeRawBufferPointer(rebasing: source))
                    position += part.iov_len
                }
            }
        case .fileRegion(let region):
            let result: (count: Int, error: Int32)
            do {
                result = try region.fileHandle.withUnsafeFileDescriptor { file in
                    let position = off_t(region.readerIndex)
                    return (preadv(file, parts.baseAddress, Int32(parts.count), position), errno)
                }
            } catch {
                throw .unreadable(EBADF)
            }
            guard result.count >= 0 else { throw .unreadable(result.error) }
            guard result.count == count else { throw .truncated }
        }
    }
}
