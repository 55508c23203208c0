import KafkaWire
import LogStorage
import PartitionCells
import RemoteLog
import TieredStorage

/// The remote records that one share-partition has received last. It reads ahead of the records
/// that it delivers, and delivers older ones again, so it needs more than one block.
package struct ShareDownloads {
    /// The maximum number of blocks.
    static let maxCount = 3
    /// The time in ms after which a download is requested again.
    package static let timeoutMs: Int64 = 5000
    /// The time in ms by which a failure is delayed, because share consumers retry immediately.
    package static let failureDelayMs: Int64 = 100

    /// Newest first.
    private var downloads: [DownloadedRecords] = []
    private var failure: (offset: Offset, error: RemoteReadError)?

    /// Stores the outcome of a read at `offset`.
    mutating func add(_ outcome: RemoteOutcome, at offset: Offset) {
        switch outcome {
        case .success(let download): downloads = [download] + downloads.prefix(Self.maxCount - 1)
        case .failure(let error): failure = (offset, error)
        }
    }

    /// Reads like `PartitionLog.read`. The caller holds the partition's lock.
    mutating func read(
        from offset: Offset, upTo end: Offset, _ bounds: FetchBounds, listingAborted: Bool,
        of log: PartitionLog
    ) throws(ShareReadFailure) -> LogRead {
        let download = downloads.first {
            $0.serves(offset, of: log, listingAborted: listingAborted)
        }
        guard let download else {
            guard failure?.offset == offset, let error = failure.take()?.error else {
                throw .notDownloaded(offset)
            }
            throw .remote(error)
        }
        do throws(DownloadedRecords.Failure) {
            return try download.read(
                from: offset, upTo: end, bounds, listingAborted: listingAborted, of: log)
        } catch {
            switch error {
            case .outdated: throw .notDownloaded(offset)
            case .unreadable(let block): throw .unreadable(block)
            case .log(let cause): throw .log(cause)
            }
        }
    }

    /// Returns the block that is stored in `file`, or `nil` for a file of the local log.
    func block(in file: any StorageFile) -> CachedBlock? {
        downloads.compactMap(\.records.block).first { $0.file === file }
    }
}
