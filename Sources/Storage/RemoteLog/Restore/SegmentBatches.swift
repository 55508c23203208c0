import KafkaRecords
import KafkaWire
import LogStorage

/// Reads the batches of a remote segment in order and in bounded memory, and checks their CRCs and
/// offsets.
package final class SegmentBatches {
    /// Receives complete batches, and their position in the segment.
    package typealias Visitor = (
        _ bytes: [UInt8], _ batches: [BatchIterator.Element], _ position: Int
    ) throws(StoreError) -> Void

    /// The size of one download.
    package static let chunkBytes = 8 << 20

    private let client: StoreClient
    private let downloader: SegmentDownloader
    private let segment: RemoteSegment
    private let chunkBytes: Int
    private let visit: Visitor
    /// The start of an incomplete batch, which ends at `position`.
    private var pending: [UInt8] = []
    private var position = 0
    private var nextOffset: Offset

    package init(
        _ segment: RemoteSegment, from client: StoreClient, chunkBytes: Int = chunkBytes,
        visit: @escaping Visitor
    ) {
        (self.client, self.segment, self.chunkBytes) = (client, segment, chunkBytes)
        self.visit = visit
        downloader = SegmentDownloader(client)
        nextOffset = segment.offsets.lowerBound
    }

    /// Reads the whole segment. A damaged batch is a `corrupt` error that names the object.
    package func read(then: @escaping StoreClient.Then<Void>) {
        guard position < segment.size else {
            return then(pending.isEmpty ? .success(()) : .failure(corrupt("it is incomplete", 0)))
        }
        download(position..<min(segment.size, position + chunkBytes)) { [self] result in
            let taken = result.tryMap { bytes throws(StoreError) in try take(bytes) }
            taken.continuing(then) { read(then: then) }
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

    private func take(_ chunk: [UInt8]) throws(StoreError) {
        pending += chunk
        position += chunk.count
        let batches = try completeBatches(in: pending)
        guard let end = batches.last?.range.upperBound else { return }
        try visit(Array(pending[..<end]), batches, position - pending.count)
        pending.removeFirst(end)
    }

    private func completeBatches(in bytes: [UInt8]) throws(StoreError) -> [BatchIterator.Element] {
        var batches: [BatchIterator.Element] = []
        // Bytes have no padding.
        let span = unsafe bytes.span.bytes
        var iterator = BatchIterator(span)
        do throws(BatchError) {
            while let batch = try iterator.next() {
                try RecordBatchHeader.verifyCRC(
                    span, at: batch.range.lowerBound, header: batch.header)
                batches.append(batch)
            }
        } catch {
            throw corrupt("\(error)", batches.last?.range.upperBound ?? 0)
        }
        // The CRC does not cover the base offset.
        for batch in batches {
            let header = batch.header
            guard header.baseOffset >= nextOffset, header.lastOffsetDelta >= 0,
                Int64(header.lastOffsetDelta) < segment.offsets.upperBound - header.baseOffset
            else {
                throw corrupt(
                    "its offset \(header.baseOffset) is out of order", batch.range.lowerBound)
            }
            nextOffset = header.nextOffset
        }
        return batches
    }

    private func corrupt(_ reason: String, _ index: Int) -> StoreError {
        StoreError(
            .corrupt,
            "the batch at byte \(position - pending.count + index) of the object "
                + "\(segment.logKey) is corrupt: \(reason)")
    }
}
