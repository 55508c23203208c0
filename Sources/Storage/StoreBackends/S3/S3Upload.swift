import Crypto
import Glibc
import KafkaRecords
import KafkaText
import LogStorage
import MartletHTTPClient
import MartletObjectStore
import NIOCore
import RemoteLog

/// The body of a PUT request. Its files are read twice, for the checksum and to be sent, and at
/// most one chunk of them is in memory.
struct S3Upload: RequestBody {
    /// The maximum size in bytes of a body that is also covered by the request's signature.
    static let maxSignedBytes = 256 << 10
    private static let copiedChunkBytes = 256 << 10
    private static let fileChunkBytes = 1 << 20

    let parts: [ObjectPart]
    /// The threads that wait for the disk.
    let disk: WorkerThreads

    var count: Int { parts.byteCount }

    /// Whether the files still contain all parts.
    var isWhole: Bool {
        parts.allSatisfy { if case .file(let slice) = $0 { slice.isWhole } else { true } }
    }

    func checkFiles() throws { if !isWhole { throw StoreError.truncatedUpload } }

    // MARK: Checksums

    /// Returns the header with which the store verifies the body.
    func headers(_ checksum: S3Options.Checksum) async throws(StoreError) -> [(String, String)] {
        guard parts.hasFile, checksum != .none else { return try compute(checksum).get() }
        return try await withCheckedContinuation { continuation in
            disk.submit { continuation.resume(returning: compute(checksum)) }
        }.get()
    }

    private func compute(_ checksum: S3Options.Checksum) -> Result<[(String, String)], StoreError> {
        do throws(StoreError) {
            switch checksum {
            case .none: return .success([])
            case .crc32c:
                var crc: UInt32 = 0
                try parts.forEachBlock { crc = CRC32C.update(crc, $0.bytes) }
                let bytes = withUnsafeBytes(of: crc.bigEndian) { Array($0) }
                // A bucket with Object Lock also requires the algorithm's name.
                return .success([
                    ("x-amz-checksum-crc32c", Base64.encode(bytes)),
                    ("x-amz-sdk-checksum-algorithm", "CRC32C"),
                ])
            case .md5:
                var digest = Insecure.MD5()
                try parts.forEachBlock { digest.update(bufferPointer: $0) }
                return .success([("content-md5", Base64.encode(Array(digest.finalize())))])
            }
        } catch { return .failure(error) }
    }

    // MARK: Chunks

    func chunk(
        at position: Int, allowsFile: Bool, on loop: any EventLoop
    ) -> EventLoopFuture<BodyChunk> {
        var index = 0
        var offset = position
        while offset >= parts[index].count {
            offset -= parts[index].count
            index += 1
        }
        switch parts[index] {
        case .bytes(let bytes):
            let chunk = ByteBuffer(bytes: bytes[offset...].prefix(Self.copiedChunkBytes))
            return loop.makeSucceededFuture(.bytes(chunk))
        case .file(let whole):
            let limit = allowsFile ? Self.fileChunkBytes : Self.copiedChunkBytes
            let slice = FileSlice(
                file: whole.file, position: whole.position + offset,
                count: min(limit, whole.count - offset))
            // If the check fails, the read on the other thread reports the cause.
            if (try? slice.file.isCached(at: slice.position, count: slice.count)) == true {
                return loop.makeCompletedFuture { try Self.chunk(slice, allowsFile: allowsFile) }
            }
            let promise = loop.makePromise(of: BodyChunk.self)
            disk.submit {
                promise.completeWith(Result { try Self.chunk(slice, allowsFile: false) })
            }
            return promise.futureResult
        }
    }

    private static func chunk(_ slice: FileSlice, allowsFile: Bool) throws -> BodyChunk {
        // The copy of the descriptor stays valid if the log closes its file during the upload.
        if allowsFile, slice.isWhole, let original = slice.file.descriptor,
            case let descriptor = fcntl(original, F_DUPFD_CLOEXEC, 0), descriptor >= 0
        {
            return .file(descriptor: descriptor, slice.position..<slice.position + slice.count)
        }
        var buffer = ByteBuffer()
        do {
            try buffer.writeWithUnsafeMutableBytes(minimumWritableBytes: slice.count) { target in
                try slice.file.read(
                    at: slice.position,
                    into: UnsafeMutableRawBufferPointer(rebasing: target[..<slice.count]))
            }
        } catch let error as FileError { throw StoreError.local(error) }
        guard buffer.readableBytes == slice.count else { throw StoreError.truncatedUpload }
        return .bytes(buffer)
    }
}
