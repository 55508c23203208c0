import MartletConnect
import MartletObjectStore

/// A file that is being read.
struct OpenFile {
    let file: SourceFile
    private var content: any FileContent
    private var isAtEnd = false
    private var ready: ArraySlice<SchemaAndValue> = []
    /// The number of records emitted, including those before a restart.
    private var count: Int
    /// The number of previously emitted records that remain to be skipped.
    private var skipped: Int

    /// - Parameter count: the number of records already read.
    init(_ file: SourceFile, _ content: any FileContent, after count: Int) {
        self.file = file
        self.content = content
        self.count = count
        skipped = count
    }

    /// Returns the next records and the position after the last one, or nil at the end of the file.
    mutating func next(
        atMost limit: Int, _ client: S3Client
    ) async throws -> (records: [SourceRecord], position: FilePosition)? {
        // Read at least one record beyond the limit, to detect whether the file continues.
        let object = file.object
        while ready.count <= limit, !isAtEnd {
            let found = try await content.more { try await client.read(object, $0) }
            guard let found else {
                isAtEnd = true
                break
            }
            let passed = min(skipped, found.count)
            skipped -= passed
            ready = ready + found.dropFirst(passed)
        }
        guard !ready.isEmpty else { return nil }
        let isLast = isAtEnd && ready.count <= limit
        let batch = ready.prefix(limit)
        ready = ready.dropFirst(limit)
        var last = FilePosition(file: file.object.key, count: count, isComplete: false)
        let records = batch.enumerated().map { index, value in
            count += 1
            last = FilePosition(
                file: file.object.key, count: count,
                isComplete: isLast && index == batch.count - 1)
            return SourceRecord(
                ConnectRecord(topic: file.topic, partition: file.partition, value: value),
                sourcePartition: file.sourcePartition, sourceOffset: last.offset)
        }
        return (records, last)
    }
}
