/// The memory of a `SegmentTail`. A `FileSlice` reads it like the segment's file, without the log's
/// lock, and only within the range that the slice was created with.
@safe final class TailBlock: @unchecked Sendable {
    // Sendable: a slice covers only bytes that were stored before, under the log's lock. They move
    // only while the tail has the sole reference.
    // Safe: the class owns `memory`, and every range of it is checked.
    private let memory: UnsafeMutableRawBufferPointer
    private let budget: (any TailBudget)?
    /// The position in the segment of the first byte.
    private var start: Int

    /// Returns `nil` if the budget lacks `capacity` bytes.
    init?(start: Int, capacity: Int, budget: (any TailBudget)?) {
        guard budget?.take(capacity) ?? true else { return nil }
        self.start = start
        self.budget = budget
        unsafe memory = .allocate(byteCount: capacity, alignment: 16)
    }

    deinit {
        budget?.release(capacity)
        unsafe memory.deallocate()
    }

    /// The size of the memory, in bytes.
    var capacity: Int { unsafe memory.count }
    /// Whether the memory counts against a budget.
    var isBudgeted: Bool { budget != nil }

    /// Returns the address of a position of the segment, as a hint.
    func address(of position: Int) -> UInt {
        unsafe UInt(bitPattern: memory.baseAddress) &+ UInt(bitPattern: position - start)
    }

    private func part(_ positions: Range<Int>) -> UnsafeMutableRawBufferPointer {
        let range = positions.lowerBound - start..<positions.upperBound - start
        precondition(
            range.lowerBound >= 0 && range.upperBound <= capacity, "the bytes are not in the tail")
        return unsafe UnsafeMutableRawBufferPointer(rebasing: memory[range])
    }

    /// Copies `bytes` to a position of the segment that no slice covers yet.
    func store(_ bytes: RawSpan, at position: Int) {
        let target = unsafe part(position..<position + bytes.byteCount)
        unsafe bytes.withUnsafeBytes { unsafe target.copyMemory(from: $0) }
    }

    /// Drops all but these positions. The caller must have the only reference.
    func moveToFront(_ positions: Range<Int>) {
        unsafe memory.copyMemory(from: UnsafeRawBufferPointer(part(positions)))
        start = positions.lowerBound
    }

    /// Calls `body` with stored bytes.
    func withBytes<Failure>(
        _ positions: Range<Int>, _ body: (RawSpan) throws(Failure) -> Void
    ) throws(Failure) {
        defer { extendLifetime(self) }
        let bytes = unsafe UnsafeRawBufferPointer(part(positions))
        try body(unsafe RawSpan(_unsafeBytes: bytes))
    }

    /// Fills `buffer` with the stored bytes from `position`.
    func copy(from position: Int, into buffer: UnsafeMutableRawBufferPointer) {
        let source = unsafe part(position..<position + buffer.count)
        unsafe buffer.copyMemory(from: UnsafeRawBufferPointer(source))
    }
}

extension TailBlock: StorageFile {
    var size: Int { start + capacity }
    var descriptor: Int32? { nil }

    func read(at position: Int, into buffer: UnsafeMutableRawBufferPointer) -> Int {
        unsafe copy(from: position, into: buffer)
        return buffer.count
    }

    func readCached(at position: Int, into buffer: UnsafeMutableRawBufferPointer) -> Int? {
        unsafe read(at: position, into: buffer)
    }

    func isCached(at position: Int, count: Int) -> Bool { true }
    func prefetch(at position: Int, count: Int) {}
    func startWriting() {}
    func close() {}

    func write(_ bytes: RawSpan, at position: Int) { preconditionFailure("a slice is read-only") }
    func truncate(to size: Int) { preconditionFailure("a slice is read-only") }
    func sync() { preconditionFailure("a slice is read-only") }
}
