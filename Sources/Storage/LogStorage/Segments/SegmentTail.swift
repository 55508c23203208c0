/// Limits the memory in which the logs of one directory keep their last batches (ADR 93). Safe to
/// use from any thread.
package protocol TailBudget: AnyObject, Sendable {
    /// Counts `bytes` as used, unless they exceed the limit. Returns whether they fit.
    func take(_ bytes: Int) -> Bool
    /// Returns bytes that `take` has granted.
    func release(_ bytes: Int)
}

/// The last batches of a segment, in memory. Readers and the journal copy them from here, and the
/// file receives them in large pieces (ADRs 23 and 93).
///
/// Invariants: the tail is a suffix of the segment that consists of whole batches, and it has all
/// bytes that the file lacks. Without a budget it has no others.
struct SegmentTail {
    /// The most unwritten bytes without a budget. Copying more would cost more than the system
    /// calls that it saves.
    static let maxUnbudgetedBytes = 16_384
    /// The most memory for one tail, in bytes.
    static let maxBytes = 1 << 20
    /// From this many unwritten bytes, a write is worth its system call.
    static let pieceBytes = 96 << 10
    private static let pageBytes = 4096

    private var block: TailBlock?
    /// The number of bytes in memory.
    private(set) var count = 0
    /// The number of the last bytes that the file lacks, and that the journal has not copied.
    private(set) var unwrittenCount = 0
    private var unjournaledCount = 0
    private var isWriteRequested = false
    /// The bytes appended since the memory was last released, and in the period before that.
    private var appendedCount = 0
    private var expectedCount = 0

    /// Whether the tail holds memory.
    var isAllocated: Bool { block != nil }

    // MARK: Appends

    /// Adds batches that the file lacks. Returns `false` if they do not fit in memory.
    ///
    /// - Parameter position: the size of the segment without them.
    mutating func append(_ bytes: RawSpan, at position: Int, budget: (any TailBudget)?) -> Bool {
        let size = bytes.byteCount
        let fits =
            budget == nil
            ? unwrittenCount + size <= Self.maxUnbudgetedBytes : size <= Journal.maxAppendBytes
        guard fits, count + size <= block?.capacity ?? 0 || makeRoom(size, position, budget)
        else { return false }
        block?.store(bytes, at: position)
        count += size
        unwrittenCount += size
        unjournaledCount += size
        appendedCount += size
        return true
    }

    /// Drops the bytes that are written and journaled, and grows the memory if it is half full.
    private mutating func makeRoom(_ size: Int, _ end: Int, _ budget: (any TailBudget)?) -> Bool {
        let kept = max(unwrittenCount, unjournaledCount)
        let needed = kept + size
        let reusable = isKnownUniquelyReferenced(&block) ? block?.capacity ?? 0 : 0
        let wanted = max(2 * needed, min(expectedCount, Self.pieceBytes) * 5 / 4)
        let capacity = min((wanted + Self.pageBytes - 1) & -Self.pageBytes, Self.maxBytes)
        if 2 * needed > reusable, needed <= capacity, capacity > reusable,
            let larger = TailBlock(start: end - kept, capacity: capacity, budget: budget)
        {
            block?.withBytes(end - kept..<end) { larger.store($0, at: end - kept) }
            block = larger
        } else {
            guard needed <= reusable else { return false }
            block?.moveToFront(end - kept..<end)
        }
        count = kept
        return true
    }

    // MARK: Reads

    /// Returns the memory as a file, if it has the last `bytes` of the segment.
    func file(withLast bytes: Int) -> TailBlock? { bytes <= count ? block : nil }

    /// Returns the address of a position of the segment, as a hint; 0 without memory.
    func address(of position: Int) -> UInt { block?.address(of: position) ?? 0 }

    // MARK: Writes

    /// Returns whether a large piece is unwritten, but only once until the next write.
    mutating func requestWrite() -> Bool {
        guard unwrittenCount >= Self.pieceBytes, !isWriteRequested else { return false }
        isWriteRequested = true
        return true
    }

    /// Records that the file lacks at most the last `bytes`.
    mutating func written(except bytes: Int) {
        unwrittenCount = min(unwrittenCount, bytes)
        isWriteRequested = false
        if unwrittenCount == 0, block?.isBudgeted == false { release() }
    }

    /// Records that the journal needs none of the bytes, because it has them or a flush syncs them.
    mutating func secured() { unjournaledCount = 0 }

    /// Frees the memory, unless the file or the journal still needs some of it.
    mutating func releaseIfUnused() { if max(unwrittenCount, unjournaledCount) == 0 { release() } }

    /// Frees the memory. The journal reads any bytes that it lacks from the file.
    mutating func release() {
        precondition(unwrittenCount == 0, "the tail has batches that the file lacks")
        guard isAllocated else { return }
        self = SegmentTail(expectedCount: appendedCount)
    }
}

extension SegmentTail {
    private init(expectedCount: Int) {
        self.init()
        self.expectedCount = expectedCount
    }
}
