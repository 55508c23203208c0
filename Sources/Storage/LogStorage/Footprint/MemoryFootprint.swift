import Builtin

/// The addresses of the objects that one partition's appends and reads touch (ADR 94).
///
/// With many partitions, those objects have left the processor's caches between two batches, and
/// each is found through the one before it. A loop over partitions therefore prefetches the next
/// partition's footprint while it works on the current one.
///
/// The addresses are only hints. They are never dereferenced, so a stale one is harmless. Any
/// thread may call `prefetch` without a lock.
@safe @usableFromInline package struct MemoryFootprint: ~Copyable, @unchecked Sendable {
    // Safe and Sendable: the struct owns `slots`, checks its indexes, and accesses it atomically.

    /// The side of a log's end that the caller is about to use.
    @usableFromInline package enum Use {
        case append, read
    }

    /// Collects the addresses.
    package struct Recorder {
        fileprivate var regions: [UInt] = []

        /// Adds an object of about so many bytes.
        package mutating func add(_ object: AnyObject?, bytes: Int = 32) {
            if let object { add(UInt(bitPattern: ObjectIdentifier(object)), bytes: bytes) }
        }

        /// Adds an array's header, and so many bytes of its elements.
        package mutating func add<Element>(_ array: [Element], bytes: Int = 32) {
            guard array.capacity > 0 else { return }
            let first = unsafe array.withUnsafeBufferPointer { UInt(bitPattern: $0.baseAddress) }
            add(first &- Self.arrayHeaderBytes, bytes: Int(Self.arrayHeaderBytes) + bytes)
        }

        /// A region is its first cache line, with the number of lines in the unused bits.
        private mutating func add(_ address: UInt, bytes: Int) {
            let lines = (address % lineBytes + UInt(bytes) + lineBytes - 1) / lineBytes
            regions.append(address - address % lineBytes + min(lines, lineBytes - 1))
        }

        private static let arrayHeaderBytes: UInt = 32
    }

    private static var lineBytes: UInt { 64 }
    private static var slotCount: Int { 24 }
    /// How much of a batch is prefetched. The processor follows a longer one by itself.
    private static var batchLines: UInt { 12 }

    /// The end of the log's tail, and then the regions up to the first 0.
    private let slots = UnsafeMutablePointer<UInt>.allocate(capacity: slotCount)

    /// Creates an empty footprint.
    package init() { unsafe slots.initialize(repeating: 0, count: Self.slotCount) }

    deinit { unsafe slots.deallocate() }

    private func load(_ index: Int) -> UInt {
        precondition(index < Self.slotCount, "the slot is out of range")
        return UInt(Builtin.atomicload_monotonic_Word(unsafe (slots + index)._rawValue))
    }

    private func store(_ value: UInt, at index: Int) {
        precondition(index < Self.slotCount, "the slot is out of range")
        Builtin.atomicstore_monotonic_Word(
            unsafe (slots + index)._rawValue, value._builtinWordValue)
    }

    /// Replaces the regions. Those that do not fit are dropped.
    package func record(_ body: (inout Recorder) -> Void) {
        var recorder = Recorder()
        recorder.regions.reserveCapacity(Self.slotCount)
        body(&recorder)
        for index in 1..<Self.slotCount {
            store(index <= recorder.regions.count ? recorder.regions[index - 1] : 0, at: index)
        }
    }

    /// Records where the log keeps its next batch.
    package func recordEnd(of log: PartitionLog) {
        store(log.active.tail.address(of: log.active.size), at: 0)
    }

    /// Starts to load the recorded memory into the processor's cache.
    package func prefetch(for use: Use) {
        for index in 1..<Self.slotCount {
            let region = load(index)
            guard region != 0 else { break }
            Self.prefetch(region - region % Self.lineBytes, lines: region % Self.lineBytes)
        }
        let end = load(0)
        guard end != 0 else { return }
        let start = use == .append ? end : end &- Self.batchLines * Self.lineBytes
        Self.prefetch(start, lines: Self.batchLines)
    }

    /// Starts to load cache lines. No address can fault.
    @inlinable @inline(__always) package static func prefetch(_ address: UInt, lines: UInt) {
        for line in 0..<lines {
            // The arguments select a read, all levels of the cache, and data.
            Builtin.int_prefetch_RawPointer(
                Builtin.inttoptr_Word((address &+ line &* 64)._builtinWordValue),
                (0 as Int32)._value, (3 as Int32)._value, (1 as Int32)._value)
        }
    }
}

extension PartitionLog {
    /// Adds the objects that an append, the journal and a read at the end touch.
    package func recordFootprint(in recorder: inout MemoryFootprint.Recorder) {
        recorder.add(self, bytes: 1280)
        segments.recordFootprint(in: &recorder)
        recorder.add(active, bytes: 384)
        recorder.add(active.tail.file(withLast: 0), bytes: 56)
        recorder.add(active.recent.ring, bytes: RecentBatches.most * 32)
        recorder.add(epochs.cache.entries)
        recorder.add(producers.producers.pages)
        if let page = producers.producers.pages.last {
            recorder.add(page.entries, bytes: 64)
            recorder.add(page.entries.last?.earlier ?? [], bytes: 128)
        }
        recorder.add(producerTally)
        recorder.add(access, bytes: 128)
        recorder.add(identity)
        guard let indexes = active.indexes else { return }
        recorder.add(indexes, bytes: 48)
        for file in [indexes.offset.file, indexes.time.file] {
            recorder.add(file, bytes: 144)
            recorder.add(file.tail, bytes: 0)
        }
    }
}
