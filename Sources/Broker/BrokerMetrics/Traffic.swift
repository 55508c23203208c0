/// The traffic of one partition, or of all partitions, since the node started.
///
/// The counters are not atomic: only the holder of the partition's lock, or the owning event loop,
/// updates them.
public struct Traffic: Equatable, Sendable {
    /// Records that clients have produced.
    public var messagesIn = 0
    /// Bytes of the produced batches as received, without decompression.
    public var bytesIn = 0
    /// Bytes of records sent to consumers.
    public var bytesOut = 0
    /// Bytes that followers here have fetched from leaders elsewhere.
    public var replicationBytesIn = 0
    /// Bytes of records sent to followers.
    public var replicationBytesOut = 0
    /// The number of batches that clients tried to append, and how many of those were rejected.
    public var produceRequests = 0
    public var failedProduceRequests = 0
    /// The number of partition reads for fetches, and how many of those failed.
    public var fetchRequests = 0
    public var failedFetchRequests = 0

    public init() {}

    /// Counts an appended client batch.
    @inlinable
    public mutating func produced(messages: Int, bytes: Int) {
        produceRequests += 1
        messagesIn += messages
        bytesIn += bytes
    }

    /// Adds another partition's counters.
    public mutating func add(_ other: Traffic) {
        messagesIn += other.messagesIn
        bytesIn += other.bytesIn
        bytesOut += other.bytesOut
        replicationBytesIn += other.replicationBytesIn
        replicationBytesOut += other.replicationBytesOut
        produceRequests += other.produceRequests
        failedProduceRequests += other.failedProduceRequests
        fetchRequests += other.fetchRequests
        failedFetchRequests += other.failedFetchRequests
    }
}
