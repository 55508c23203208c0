import MartletConnect

/// An incremental reader of a file's records.
protocol FileContent {
    /// Fetches a byte range of the file.
    typealias Read = (Range<Int>) async throws -> [UInt8]

    /// Returns the next records, possibly none, or nil at the end of the file.
    mutating func more(_ read: Read) async throws -> [SchemaAndValue]?
}

/// A file that is read sequentially from the start.
struct StreamedFile: FileContent {
    private let size: Int
    private var parser: any FileParser
    /// The number of bytes read so far.
    private var position = 0
    /// The number of bytes fetched per read.
    private static let readSize = 4 << 20

    init(size: Int, _ parser: any FileParser) {
        self.size = size
        self.parser = parser
    }

    mutating func more(_ read: Read) async throws -> [SchemaAndValue]? {
        guard position < size else { return nil }
        let end = min(position + Self.readSize, size)
        let bytes = try await read(position..<end)
        position = end
        return try parser.records(in: bytes, isLast: end == size)
    }
}
