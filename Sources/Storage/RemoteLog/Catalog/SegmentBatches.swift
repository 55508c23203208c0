import KafkaRecords
import KafkaWire
import LogStorage

/// Reads the batches of a remote segment in order and in bounded memory, and checks their CRCs and
/// offsets.
package final class SegmentBatches {
    /// Consecutive, verified batches.
    package struct Chunk: Sendable {
        package let bytes: [UInt8]
        /// The batches, with their ranges in `bytes`.
        package let batches: [BatchIterator.Element]
        /// The position of `bytes` in the segment.
        package let position: Int
    }

    /// The size of one download.
    package static let chunkBytes = 8 << 20

    private let client: StoreClient
    private let downloader: SegmentDownloader
    private let segment: RemoteSegment
    private let chunkBytes: Int
    /// The bytes that were downloaded but not returned yet, which end at `position`.
    private var pending: [UInt8] = []
    private var position = 0
    private var nextOffset: Offset

    package init(_ segment: RemoteSegment, from client: StoreClient, chunkBytes: Int = chunkBytes) {
        self.client = client
        self.segment = segment
        self.chunkBytes = chunkBytes
        downloader = SegmentDownloader(client)
        nextOffset = segment.offsets.lowerBound
    }

    /// Returns the next batches, or `nil` at the end of the segment. A damaged batch is a `corrupt`
    /// error that names the object.
    package func next(then: @escaping StoreClient.Then<Chunk?>) {
        let end = min(segment.size, position + chunkBytes)
        guard position < end else {
            return pending.isEmpty ? then(.success(nil)) : verify(then: then)
        }
        download(position..<end) { [self] result in
            result.continuing(then) { bytes in
                pending += bytes
                position = end
                verify(then: then)
            }
        }
    }

    /// Passes all remaining batches to `visit`.
    package func read(
        visit: @escaping (Chunk) throws(StoreError) -> Void, then: @escaping StoreClient.Then<Void>
    ) {
        next { [self] result in
            result.continuing(then) { chunk in
                guard let chunk else { return then(.success(())) }
                do throws(StoreError) { try visit(chunk) } catch { return then(.failure(error)) }
                read(visit: visit, then: then)
            }
        }
    }

    private func download(_ range: Range<Int>, then: @escaping StoreClient.Then<[UInt8]>) {
        guard segment.isCompressed else {
            return client.get(segment.logKey, range: range, then: then)
        }
        let opened = Self.inMemory { () throws(FileError) in
            try MemoryFileSystem().open("/chunk", .create)
        }
        opened.continuing(then) { file in
            downloader.download(segment, range: range, into: file) { result in
                result.continuing(then) {
                    then(
                        Self.inMemory { () throws(FileError) in
                            try file.readBytes(at: 0, count: range.count)
                        })
                }
            }
        }
    }

    private static func inMemory<Value>(
        _ body: () throws(FileError) -> Value
    ) -> Result<Value, StoreError> {
        Result(catching: body).mapError { StoreError(.localFile, $0.description) }
    }

    private func verify(then: @escaping StoreClient.Then<Chunk?>) {
        let bytes = pending
        let start = position - pending.count
        let offset = nextOffset
        let work: @Sendable () -> Result<Chunk, StoreError> = { [segment] in
            Self.verified(bytes, at: start, from: offset, of: segment)
        }
        client.scheduler.inBackground(work) { [self] result in
            result.continuing(then) { chunk in
                guard let last = chunk.batches.last else { return next(then: then) }
                pending = Array(pending[chunk.bytes.count...])
                nextOffset = last.header.nextOffset
                then(.success(chunk))
            }
        }
    }

    /// Returns the intact batches at the start of `bytes`, or the damage if there are none.
    ///
    /// The CRC does not cover the base offset, so a batch is returned only once the next batch or
    /// the end of the segment has confirmed its offsets.
    private static func verified(
        _ bytes: [UInt8], at start: Int, from offset: Offset, of segment: RemoteSegment
    ) -> Result<Chunk, StoreError> {
        var batches: [BatchIterator.Element] = []
        var damage = scan(bytes, offset..<segment.offsets.upperBound, into: &batches)
        let end = batches.last?.range.upperBound ?? 0
        if start + end < segment.size {
            if start + bytes.count == segment.size { damage = damage ?? "it is incomplete" }
            _ = batches.popLast()
        }
        if let damage, batches.isEmpty {
            let place = "the batch at byte \(start + end) of the object \(segment.logKey)"
            return .failure(StoreError(.corrupt, "\(place) is corrupt: \(damage)"))
        }
        let count = batches.last?.range.upperBound ?? 0
        return .success(Chunk(bytes: Array(bytes[..<count]), batches: batches, position: start))
    }

    /// Appends the complete batches up to the first damaged one, and returns its damage.
    private static func scan(
        _ bytes: [UInt8], _ offsets: Range<Offset>, into batches: inout [BatchIterator.Element]
    ) -> String? {
        // Bytes have no padding.
        let span = unsafe bytes.span.bytes
        var iterator = BatchIterator(span)
        do throws(BatchError) {
            while let batch = try iterator.next() {
                let header = batch.header
                try RecordBatchHeader.verifyCRC(span, at: batch.range.lowerBound, header: header)
                guard header.baseOffset >= batches.last?.header.nextOffset ?? offsets.lowerBound,
                    header.lastOffsetDelta >= 0,
                    Int64(header.lastOffsetDelta) < offsets.upperBound - header.baseOffset
                else { return "its offset \(header.baseOffset) is out of order" }
                batches.append(batch)
            }
            return nil
        } catch {
            return "\(error)"
        }
    }
}
