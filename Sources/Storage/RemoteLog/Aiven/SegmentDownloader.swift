import KafkaRecords
import LogStorage

/// Downloads ranges of segments as they were on disk, whether or not their objects are compressed.
package final class SegmentDownloader {
    /// The number of compressed segments whose chunk indexes are kept in memory.
    private static let maxIndexes = 256
    /// The total number of chunks in those indexes, unless there is only one index.
    private static let maxCachedChunks = 1 << 20
    /// The bytes that a download decompresses at a time, unless one chunk is larger.
    private static let stepBytes = 4 << 20

    private let client: StoreClient
    /// Least recently used first.
    private var indexes: [(key: String, chunks: ChunkIndex)] = []

    package init(_ client: StoreClient) { self.client = client }

    /// Writes `range` of the segment's batches to `file`, starting at `position`.
    ///
    /// An uncompressed segment takes one request. A compressed one takes a request for its
    /// manifest, unless that is cached, and one for each 4 MiB or larger chunk that the range
    /// touches, in turn. Decompression runs in the background.
    package func download(
        _ segment: RemoteSegment, range: Range<Int>, into file: any StorageFile,
        at position: Int = 0, then: @escaping StoreClient.Then<Void>
    ) {
        guard segment.isCompressed else {
            return client.download(
                segment.logKey, range: range, into: file, at: position, then: then)
        }
        chunkIndex(of: segment) { [self] result in
            result.continuing(then) { index in
                guard range.lowerBound >= 0, range.upperBound <= index.originalBytes else {
                    let reason = "the object \(segment.logKey) ends before byte \(range.upperBound)"
                    return then(.failure(StoreError(.corrupt, reason)))
                }
                decompress(segment.logKey, index, range, into: file, at: position, then: then)
            }
        }
    }

    private func chunkIndex(
        of segment: RemoteSegment, then: @escaping StoreClient.Then<ChunkIndex>
    ) {
        if let found = indexes.lastIndex(where: { $0.key == segment.key }) {
            let entry = indexes.remove(at: found)
            indexes.append(entry)
            // The continuation must not run before the caller returns, even for an empty range.
            return client.scheduler.inBackground({ entry.chunks }, then: { then(.success($0)) })
        }
        SegmentManifest.load(segmentKey: segment.key, from: client) { [self] result in
            result.continuing(then) { manifest in
                guard let chunks = manifest.chunks, chunks.originalBytes == segment.size else {
                    let reason = "the manifest \(segment.manifestKey) does not match the catalog"
                    return then(.failure(StoreError(.corrupt, reason)))
                }
                remember(chunks, of: segment.key)
                then(.success(chunks))
            }
        }
    }

    private func remember(_ chunks: ChunkIndex, of key: String) {
        indexes.removeAll { $0.key == key }
        var total = indexes.reduce(chunks.count) { $0 + $1.chunks.count }
        while !indexes.isEmpty, indexes.count >= Self.maxIndexes || total > Self.maxCachedChunks {
            total -= indexes.removeFirst().chunks.count
        }
        indexes.append((key, chunks))
    }

    private func decompress(
        _ key: String, _ index: ChunkIndex, _ range: Range<Int>, into file: any StorageFile,
        at position: Int, then: @escaping StoreClient.Then<Void>
    ) {
        guard !range.isEmpty else { return then(.success(())) }
        let chunks = index.chunks(from: range, limit: Self.stepBytes)
        let original = index.original(chunks)
        let part = range.clamped(to: original)
        client.get(key, range: index.stored(chunks)) { [self] result in
            let write: @Sendable () -> StoreError? = {
                switch result {
                case .failure(let error): error
                case .success(let bytes):
                    Self.write(part, of: original, from: bytes, key: key, to: file, at: position)
                }
            }
            client.scheduler.inBackground(write) { [self] error in
                if let error { return then(.failure(error)) }
                let rest = part.upperBound..<range.upperBound
                decompress(key, index, rest, into: file, at: position + part.count, then: then)
            }
        }
    }

    /// Decompresses the chunks that hold `original` of the segment, and writes `part` of them.
    private static func write(
        _ part: Range<Int>, of original: Range<Int>, from stored: [UInt8], key: String,
        to file: any StorageFile, at position: Int
    ) -> StoreError? {
        let damaged = "the object \(key) is damaged in the chunks from byte \(original.lowerBound)"
        let bytes: [UInt8]
        do throws(CompressionError) {
            // Bytes have no padding.
            bytes = try unsafe Compression.decompress(
                stored.span.bytes, from: .zstd, limit: original.count)
        } catch {
            return StoreError(.corrupt, "\(damaged): \(error)")
        }
        guard bytes.count == original.count else {
            return StoreError(.corrupt, "\(damaged): \(bytes.count) of \(original.count) bytes")
        }
        let start = part.lowerBound - original.lowerBound
        do throws(FileError) {
            // Bytes have no padding.
            try unsafe file.write(
                bytes.span.bytes.extracting(start..<start + part.count), at: position)
            return nil
        } catch {
            return StoreError(.localFile, error.description)
        }
    }
}

extension SegmentManifest {
    /// Downloads the manifest of the segment with this key, and parses it in the background.
    package static func load(
        segmentKey key: String, from client: StoreClient,
        then: @escaping StoreClient.Then<SegmentManifest>
    ) {
        client.get(key + ".rsm-manifest") { result in
            let parse: @Sendable () -> Result<SegmentManifest, StoreError> = {
                result.tryMap { bytes throws(StoreError) in
                    try SegmentManifest(parsing: bytes, segmentKey: key)
                }
            }
            client.scheduler.inBackground(parse, then: then)
        }
    }
}
