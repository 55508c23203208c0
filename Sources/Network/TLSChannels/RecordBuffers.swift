import Glibc
import NIOPosix
import TLSRecords

/// The working memory that all TLS connections of an event loop share. It is small enough to stay
/// in the CPU's cache, and holds nothing between events.
final class RecordBuffers: @unchecked Sendable {
    // Sendable: each instance is used only by the thread that created it.
    private static let threads = ThreadSpecificVariable<RecordBuffers>()

    /// The number of full records per system call.
    static let batchRecords = 16
    private static let batchBytes = batchRecords * RecordFormat.maxRecordBytes

    /// Records that were read from a socket.
    let incoming = UnsafeMutableRawBufferPointer.allocate(byteCount: batchBytes, alignment: 64)
    /// The plaintext of one record.
    let plaintext = UnsafeMutableRawBufferPointer.allocate(
        byteCount: RecordFormat.maxContentBytes + 1, alignment: 64)
    /// Records that are being sent, and space for a KeyUpdate before them.
    let outgoing = UnsafeMutablePointer<UInt8>.allocate(
        capacity: RecordWriter.keyUpdateBytes + batchBytes)
    /// The parts of `outgoing` that one read or copy fills.
    let parts = UnsafeMutablePointer<iovec>.allocate(capacity: batchRecords)
    /// Whether a connection's read is using `incoming` and `plaintext`.
    var isReading = false

    /// The buffers of the calling thread, which are allocated on first use.
    static var current: RecordBuffers {
        if let buffers = threads.currentValue { return buffers }
        let buffers = RecordBuffers()
        threads.currentValue = buffers
        return buffers
    }

    deinit {
        incoming.deallocate()
        plaintext.deallocate()
        outgoing.deallocate()
        parts.deallocate()
    }
}
