import SharePartitions

/// The batches of one share-partition that were decoded last, so that sending a batch in many small
/// parts decodes it only once.
struct BatchCache {
    /// The size in bytes above which the oldest batches are evicted.
    static let maxBytes = 8 << 20

    private var batches: [Int64: DecodedBatch] = [:]
    /// The end offsets of the batches from `head` on, in the order of insertion.
    private var order: [Int64] = []
    private var head = 0
    /// The approximate memory use in bytes.
    private(set) var memoryBytes = 0

    /// The cached form of `batch`, if any.
    subscript(batch: IndexedBatch) -> DecodedBatch? { batches[batch.offsets.upperBound] }

    /// Adds a batch, and evicts older ones that are below `startOffset` or exceed the size.
    mutating func insert(_ decoded: DecodedBatch, as batch: IndexedBatch, startOffset: Int64) {
        guard self[batch] == nil else { return }
        memoryBytes += decoded.memoryBytes
        while head < order.count, order[head] <= startOffset || memoryBytes > Self.maxBytes {
            memoryBytes -= batches.removeValue(forKey: order[head])?.memoryBytes ?? 0
            head += 1
        }
        if head > order.count / 2 {
            order.removeFirst(head)
            head = 0
        }
        batches[batch.offsets.upperBound] = decoded
        order.append(batch.offsets.upperBound)
    }
}
