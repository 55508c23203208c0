/// The frame of one connection that has begun and is not whole yet: owned, reused, capped. Frames
/// that come in one piece never get here.
///
/// It grows only as bytes arrive, never by what a length prefix claims.
struct FrameBuffer: ~Copyable {
    private var memory: UnsafeMutableRawBufferPointer
    private var used = 0
    /// The largest frame in bytes, without its length prefix.
    var limit: Int
    /// What a connection keeps between frames; a larger buffer is given back once it is empty.
    private static let keptBytes = 2 << 20
    /// Fewer bytes are cheaper to copy than to read by a call of their own.
    private static let leastRead = 16_384

    init(limit: Int) {
        self.limit = limit
        self.memory = UnsafeMutableRawBufferPointer(start: nil, count: 0)
    }
    deinit { memory.deallocate() }

    /// Bytes held in memory.
    var capacity: Int { memory.count }

    enum Fault: Error {
        case badLength(Int32, limit: Int)
    }

    /// Takes a frame, which it may change in place, and whether more bytes came with it; returns
    /// whether to go on.
    typealias Taker = (inout MutableRawSpan, _ isFollowed: Bool) -> Bool

    /// Hands every frame that `bytes` have or complete to `body`.
    mutating func add(_ bytes: UnsafeMutableRawBufferPointer, _ body: Taker) throws(Fault) {
        var rest = bytes
        while !rest.isEmpty {
            if used == 0, rest.count >= 4, case let size = try size(of: rest), size <= rest.count {
                var frame = UnsafeMutableRawBufferPointer(rebasing: rest[4..<size]).mutableBytes
                guard body(&frame, size < rest.count) else { return }
                rest = UnsafeMutableRawBufferPointer(rebasing: rest[size...])
                continue
            }
            let count = min(rest.count, try missing)
            reserve(count)
            room(count).copyMemory(from: UnsafeRawBufferPointer(rebasing: rest[..<count]))
            guard try took(count, isFollowed: count < rest.count, body) else { return }
            rest = UnsafeMutableRawBufferPointer(rebasing: rest[count...])
        }
    }

    /// Has `read` put more of a large frame where it belongs, which saves a copy; it says how many
    /// bytes it had. Only room that is there already is used.
    mutating func complete(
        by read: (UnsafeMutableRawBufferPointer) -> Int, _ body: Taker
    ) throws(Fault) {
        let count = min(try missing, memory.count - used)
        guard count >= Self.leastRead else { return }
        _ = try took(read(room(count)), isFollowed: false, body)
    }

    /// Bytes of the frame that `bytes` begin with, its length included.
    private func size(of bytes: UnsafeMutableRawBufferPointer) throws(Fault) -> Int {
        let length = Int32(bigEndian: bytes.loadUnaligned(as: Int32.self))
        guard length > 0, Int(length) <= limit else { throw .badLength(length, limit: limit) }
        return 4 + Int(length)
    }

    /// Bytes to the end of the length, or of the frame.
    private var missing: Int {
        get throws(Fault) { try (used < 4 ? 4 : size(of: memory)) - used }
    }

    private func room(_ count: Int) -> UnsafeMutableRawBufferPointer {
        UnsafeMutableRawBufferPointer(rebasing: memory[used..<used + count])
    }

    /// Notes bytes that were put into `room`; whether to go on.
    private mutating func took(
        _ count: Int, isFollowed: Bool, _ body: Taker
    ) throws(Fault) -> Bool {
        used += count
        guard try missing == 0 else { return true }
        var frame = UnsafeMutableRawBufferPointer(rebasing: memory[4..<used]).mutableBytes
        let goesOn = body(&frame, isFollowed)
        used = 0
        if memory.count > Self.keptBytes { release() }
        return goesOn
    }

    /// Gives the memory back; only while empty.
    mutating func release() {
        guard used == 0 else { return }
        memory.deallocate()
        memory = UnsafeMutableRawBufferPointer(start: nil, count: 0)
    }

    private mutating func reserve(_ count: Int) {
        let needed = used + count
        guard needed > memory.count else { return }
        // No more than the frame takes that has begun: a connection's memory counts.
        let whole =
            used >= 4 ? 4 + Int(Int32(bigEndian: memory.loadUnaligned(as: Int32.self))) : limit
        let size = max(needed, min(memory.count * 2, whole), 16_384)
        let larger = UnsafeMutableRawBufferPointer.allocate(byteCount: size, alignment: 16)
        if used > 0 { larger.copyMemory(from: UnsafeRawBufferPointer(rebasing: memory[..<used])) }
        memory.deallocate()
        memory = larger
    }
}
