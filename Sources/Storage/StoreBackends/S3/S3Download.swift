import LogStorage
import MartletHTTPClient
import MartletObjectStore
import NIOCore
import RemoteLog
import Synchronization

/// Verifies that a response contains exactly the requested bytes of an object, and writes them to
/// a file if there is one.
final class S3Download: ResponseSink {
    /// The requested range; `nil` for the whole object.
    let range: Range<Int>?
    private let object: String
    private let target: (file: any StorageFile, position: Int)?
    private let written = Atomic(0)

    /// - Parameters:
    ///   - object: names the object in messages.
    ///   - target: `nil` to read into memory.
    init(object: String, range: Range<Int>?, target: (file: any StorageFile, position: Int)? = nil)
    {
        self.object = object
        self.range = range
        self.target = target
    }

    func accepts(_ head: HTTPReply) throws -> Bool {
        guard head.status == 200 || head.status == 206 else { return false }
        let length = head.header("content-length").flatMap { Int($0) }
        guard let range else {
            guard head.status == 200 else { throw otherBytes }
            guard length ?? 0 <= StoreRequest.maxReadBytes else {
                throw StoreError.tooLarge(object)
            }
            return false
        }
        guard let sent = head.status == 200 ? length.map({ 0..<max(0, $0) }) : Self.range(of: head)
        else { throw otherBytes }
        guard sent.upperBound >= range.upperBound else {
            throw StoreError.tooShort(object, for: range)
        }
        guard sent == range else { throw otherBytes }
        return target != nil
    }

    /// Parses `Content-Range: bytes FIRST-LAST/SIZE`.
    private static func range(of head: HTTPReply) -> Range<Int>? {
        let fields = head.header("content-range")?.split { " -/".contains($0) } ?? []
        guard fields.count == 4, let first = Int(fields[1]), let last = Int(fields[2]),
            first <= last, last < .max
        else { return nil }
        return first..<last + 1
    }

    func write(_ bytes: ByteBuffer, at position: Int) throws {
        guard let target, let range, position + bytes.readableBytes <= range.count else {
            throw otherBytes
        }
        do {
            try bytes.withUnsafeReadableBytes {
                try target.file.write(block: $0, at: target.position + position)
            }
        } catch let error as FileError { throw StoreError.local(error) }
        written.store(position + bytes.readableBytes, ordering: .relaxed)
    }

    /// Returns the body that was read into memory.
    ///
    /// - Throws: `unavailable` if the body is not as long as the range.
    func finish(_ response: HTTPReply) throws(StoreError) -> [UInt8] {
        let count = response.body.count + written.load(ordering: .relaxed)
        guard count == range?.count ?? count else { throw otherBytes }
        return response.body
    }

    private var otherBytes: StoreError {
        StoreError(
            .unavailable, "cannot read \(object): the store did not return the requested byte range"
        )
    }
}
