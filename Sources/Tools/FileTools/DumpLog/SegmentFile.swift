#if canImport(Glibc)
    import Glibc
#elseif canImport(Musl)
    import Musl
#else
    import Darwin
#endif
import KafkaRecords
import ToolSupport

/// A file of record batches (`.log`, `.checkpoint`), read one batch at a time.
final class SegmentFile {
    /// A batch and its position in the file.
    struct Batch {
        var header: RecordBatchHeader
        /// The byte position of the batch in the file.
        var position: Int
        var bytes: [UInt8]
    }

    let path: String
    /// The file size in bytes.
    let size: Int
    private let descriptor: Int32

    /// Opens the file for reading; throws `Failure` naming it.
    init(_ path: String) throws(Failure) {
        self.path = path
        descriptor = open(path, O_RDONLY)
        var status = stat()
        guard descriptor >= 0, fstat(descriptor, &status) == 0 else {
            throw Failure("Cannot open \(path): \(String(cString: strerror(errno))).")
        }
        size = Int(status.st_size)
    }
    deinit { if descriptor >= 0 { close(descriptor) } }

    /// Reads `count` bytes at `position`, or fewer at the end of the file.
    func read(at position: Int, count: Int) throws(Failure) -> [UInt8] {
        let wanted = max(0, min(count, size - position))
        var failure = false
        let bytes = [UInt8](unsafeUninitializedCapacity: wanted) { buffer, initialized in
            while initialized < wanted, let base = buffer.baseAddress {
                let got = pread(
                    descriptor, base + initialized, wanted - initialized,
                    off_t(position + initialized))
                if got > 0 {
                    initialized += got
                } else if got == 0 || errno != EINTR {
                    failure = got < 0
                    return
                }
            }
        }
        guard !failure else {
            throw Failure("Cannot read \(path): \(String(cString: strerror(errno))).")
        }
        return bytes
    }

    /// Returns the batch at `position`, or `nil` if it is not complete before `limit`.
    ///
    /// Throws `BatchError` for an invalid header.
    func batch(at position: Int, limit: Int = .max) throws -> Batch? {
        let end = min(size, limit)
        let head = try read(at: position, count: min(RecordBatchHeader.byteCount, end - position))
        guard head.count >= 17 else { return nil }
        let header: RecordBatchHeader
        do { header = try RecordBatchHeader(head.span.bytes) } catch .truncated { return nil }
        guard header.sizeInBytes <= end - position else { return nil }
        let bytes = try read(at: position, count: header.sizeInBytes)
        guard bytes.count == header.sizeInBytes else { return nil }
        return Batch(header: header, position: position, bytes: bytes)
    }
}

/// Prints each problem found during a dump, and records whether there was any.
final class DamageReport {
    /// Whether no problem was found.
    private(set) var isEmpty = true
    private let console: Console

    init(_ console: Console) { self.console = console }

    /// Records a problem with a file and immediately prints it to standard error.
    func add(_ path: String, _ what: String) {
        isEmpty = false
        console.error("\(path): \(what)")
    }
}
