import KafkaWire
import LogStorage

/// The limits of the cache of downloaded records (ADR 45).
package struct CacheSettings: Sendable {
    /// The maximum size of a block that is read ahead, in bytes.
    static let maxBlockBytes = 16 << 20
    /// The time in ms after which a reader without requests loses its claim to blocks.
    static let readerIdleMs: Int64 = 10_000
    /// The time in ms for which a full cache keeps a block for its readers while others wait.
    static let minResidenceMs: Int64 = 5000
    /// The time in ms after which an unused block is evicted.
    static let blockIdleMs: Int64 = 900_000
    /// The time in ms for which a missing or corrupt object is not requested again.
    static let failureMs: Int64 = 2000
    /// The cache leaves half of the space that is available to it free, up to this many bytes.
    static let maxReserveBytes = 4 << 30

    /// `martlet.remote.cache.bytes`
    let capacity: Int
    /// `martlet.remote.read.ahead.bytes`
    let readAheadBytes: Int
    /// The size of a reader's first block. Smaller blocks count as this size, which limits the
    /// number of open files.
    let minBlockBytes: Int

    /// - Parameter minBlockBytes: reduced so that a small cache holds 256 blocks, and raised so
    ///   that the cache holds at most `maxFiles`.
    package init(
        capacity: Int, readAheadBytes: Int, minBlockBytes: Int = 1 << 20, maxFiles: Int = .max
    ) {
        // The upper bound keeps sums of sizes from overflowing.
        self.capacity = min(capacity, 1 << 48)
        self.readAheadBytes = readAheadBytes
        self.minBlockBytes = max(
            1, min(minBlockBytes, self.capacity / 256), self.capacity / max(1, maxFiles))
    }
}

/// The services that the cache needs from its node.
package protocol CacheHost: AnyObject {
    /// The maximum number of blocks that are downloaded at a time. As many indexes may be.
    var maxDownloads: Int { get }
    /// The quota for downloads, in bytes per second.
    var maxBytesPerSecond: Int { get }
    /// Returns the time in ms until the quota allows a download, or `nil` if it does now.
    func quotaPauseMs() -> Int64?
    /// Returns a blocking function that creates an empty file without a name.
    func fileFactory() -> @Sendable () -> Result<any StorageFile, FileError>
    /// Returns a blocking function that measures the free bytes of the cache's volume, or returns
    /// `nil` if they are unknown.
    func spaceProbe() -> @Sendable () -> Int64?
    /// Charges a download to the quota.
    func downloadStarted(bytes: Int)
    /// Records the result of a download: its size in bytes, or its failure.
    func downloadEnded(
        of partition: TopicPartition, _ result: Result<Int, StoreError>, elapsedMs: Int64)
    /// Records the number of blocks that are being downloaded, and that are waiting for that.
    func loadChanged(running: Int, queued: Int)
}

/// Identifies one position from which a partition is read in order.
package struct ReaderID: Hashable, Sendable {
    let topicID: KafkaUUID
    let partition: Int32
    let name: String

    /// - Parameter name: distinguishes the readers of a partition.
    package init(topicID: KafkaUUID, partition: Int32, name: String) {
        self.topicID = topicID
        self.partition = partition
        self.name = name
    }
}

/// A segment, with the store and the partition that it belongs to.
struct StoredSegment: Sendable {
    /// Identifies a segment's cached data, which ends where the segment's use ends.
    struct ID: Hashable {
        let store: StoreRole
        let key: String
        let end: Offset
    }

    let segment: RemoteSegment
    let store: StoreRole
    let partition: TopicPartition

    var id: ID { ID(store: store, key: segment.key, end: segment.used.upperBound) }
}

/// The reason why a read cannot continue now.
enum ReadStall: Error {
    /// A download is in progress. The reader is woken when it ends.
    case pending
    case failed(StoreError)
}

extension Backoff {
    /// The delays in ms before a download is repeated while the store is unavailable.
    static var download: Backoff { Backoff(first: 50, longest: 1600) }
}
