/// An object that is being written: its uploaded parts and its unsent content.
final class PendingObject {
    let key: String
    /// The multipart upload id, once the upload has started.
    var upload: String?
    /// The ETags of the uploaded parts.
    var parts: [String] = []
    /// Whether the store has the complete object, so that only its tags remain to be written.
    var isStored = false
    /// Whether the bucket was checked for an older object with its key, and had none.
    var hasUnusedKey = false
    /// The first and last offset and the number of records of an object that is tagged with them.
    var records: (first: Int64, last: Int64, count: Int)?

    private var body: any FileBody
    private var isFinished = false
    /// The in-memory content, which follows the content in the overflow file.
    private var content: [UInt8] = []
    private var overflow: [Range<Int>] = []

    /// - Parameter header: the first bytes of the file.
    init(key: String, _ body: any FileBody, header: [UInt8] = []) {
        self.key = key
        self.body = body
        content = header
    }

    var bytesInMemory: Int { content.count + body.pendingSize }

    /// The number of bytes that are ready to be uploaded.
    var size: Int { content.count + overflow.reduce(0) { $0 + $1.count } }

    /// Adds a record.
    func append(_ record: RecordContent) throws { content += try body.append(record) }

    /// Finalizes the file's content. No more records may be added.
    func finish() throws {
        guard !isFinished else { return }
        content += try body.end()
        isFinished = true
    }

    /// Spills the in-memory content to the overflow file.
    func move(to file: OverflowFile) throws {
        content += try body.releaseMemory()
        guard !content.isEmpty else { return }
        overflow.append(try file.append(content))
        content = []
    }

    /// Returns all bytes that are ready to be uploaded. They are retained until `drop`.
    func ready(_ file: OverflowFile?) throws -> [UInt8] {
        guard let file, !overflow.isEmpty else { return content }
        var bytes: [UInt8] = []
        for range in overflow { bytes += try file.read(range) }
        return bytes + content
    }

    /// Discards the ready bytes, for example after they were uploaded.
    func drop(_ file: OverflowFile?) {
        for range in overflow { file?.free(range) }
        overflow = []
        content = []
    }
}
