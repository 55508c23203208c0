import BrokerCore

/// An owned, reusable, size-limited buffer for a connection's partially received frame. Frames that
/// arrive in one read bypass it.
///
/// It grows only as bytes arrive, never according to the length prefix.
struct FrameBuffer: ~Copyable {
    private var memory: UnsafeMutableRawBufferPointer
    private var used = 0
    /// The maximum frame size in bytes, excluding the length prefix.
    var limit: Int
    /// The maximum capacity kept between frames. A larger buffer is freed once it is empty.
    private static let keptBytes = 2 << 20
    /// The minimum number of bytes that are read from the socket directly into the frame buffer.
    /// For fewer, copying is cheaper than a separate `read` call.
    private static let minDirectReadBytes = 16_384

    init(limit: Int) {
        self.limit = limit
        self.memory = UnsafeMutableRawBufferPointer(start: nil, count: 0)
    }
    deinit { memory.deallocate() }

    /// The allocated size of the frame buffer in bytes.
    var capacity: Int { memory.count }

    /// The number of frames that have been completed in the buffer.
    private var completed = 0
    /// The calls of `recordSecond` during the current frame.
    private var seconds = 0
    private var wasLastLargeFrameFast = false

    /// The partly received frame; `nil` until its size is known.
    var partial: MemoryBudget.Frame? {
        guard used >= 4 else { return nil }
        return MemoryBudget.Frame(
            number: completed,
            size: 4 + Int(Int32(bigEndian: memory.loadUnaligned(as: Int32.self))),
            received: used, isFromFastSender: wasLastLargeFrameFast)
    }

    /// Records that about a second has passed in which the client was able to send.
    mutating func recordSecond() { if used > 0 { seconds += 1 } }

    enum Fault: Error, CustomStringConvertible {
        case badLength(Int32, limit: Int)

        var description: String {
            switch self {
            // A TLS handshake record starts with content type 22 and major version 3.
            case .badLength(let size, let limit) where size >> 16 == 0x1603:
                "invalid request size of \(size) bytes; the limit is \(limit). This looks like a "
                    + "TLS handshake: check that the client's security.protocol matches the "
                    + "listener"
            case .badLength(let size, let limit):
                "invalid request size of \(size) bytes; the limit is \(limit) "
                    + "(socket.request.max.bytes, or sasl.server.max.receive.size before "
                    + "authentication)"
            }
        }
    }

    /// Receives a frame, which it may modify in place, and whether more bytes followed it. Returns
    /// whether to continue.
    typealias FrameConsumer = (inout MutableRawSpan, _ isFollowed: Bool) -> Bool

    /// Calls `body` with every frame that `bytes` contains or completes.
    mutating func add(_ bytes: UnsafeMutableRawBufferPointer, _ body: FrameConsumer) throws(Fault) {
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
            guard try didRead(count, isFollowed: count < rest.count, body) else { return }
            rest = UnsafeMutableRawBufferPointer(rebasing: rest[count...])
        }
    }

    /// Calls `read` to read more of a large frame directly into the buffer, which saves a copy.
    /// `read` returns the number of bytes read. The buffer does not grow.
    mutating func complete(
        by read: (UnsafeMutableRawBufferPointer) -> Int, _ body: FrameConsumer
    ) throws(Fault) {
        let count = min(try missing, memory.count - used)
        guard count >= Self.minDirectReadBytes else { return }
        _ = try didRead(read(room(count)), isFollowed: false, body)
    }

    /// Returns the size of the frame at the start of `bytes`, including the length prefix.
    private func size(of bytes: UnsafeMutableRawBufferPointer) throws(Fault) -> Int {
        let length = Int32(bigEndian: bytes.loadUnaligned(as: Int32.self))
        guard length > 0, Int(length) <= limit else { throw .badLength(length, limit: limit) }
        return 4 + Int(length)
    }

    /// The number of bytes needed to complete the length prefix or, once that is known, the frame.
    private var missing: Int {
        get throws(Fault) { try (used < 4 ? 4 : size(of: memory)) - used }
    }

    private func room(_ count: Int) -> UnsafeMutableRawBufferPointer {
        UnsafeMutableRawBufferPointer(rebasing: memory[used..<used + count])
    }

    /// Records that `count` more bytes were copied into the buffer, and passes the frame to `body`
    /// if it is now complete. Returns `false` if `body` wants no more frames.
    private mutating func didRead(
        _ count: Int, isFollowed: Bool, _ body: FrameConsumer
    ) throws(Fault) -> Bool {
        used += count
        guard try missing == 0 else { return true }
        var frame = UnsafeMutableRawBufferPointer(rebasing: memory[4..<used]).mutableBytes
        let shouldContinue = body(&frame, isFollowed)
        if used > MemoryBudget.smallBytes { wasLastLargeFrameFast = seconds < 2 }
        completed &+= 1
        seconds = 0
        used = 0
        if memory.count > Self.keptBytes { release() }
        return shouldContinue
    }

    /// Frees the memory if the buffer is empty.
    mutating func release() {
        guard used == 0 else { return }
        memory.deallocate()
        memory = UnsafeMutableRawBufferPointer(start: nil, count: 0)
    }

    private mutating func reserve(_ count: Int) {
        let needed = used + count
        guard needed > memory.count else { return }
        // Do not grow beyond the current frame's size, because the capacity counts against the
        // memory budget.
        let whole =
            used >= 4 ? 4 + Int(Int32(bigEndian: memory.loadUnaligned(as: Int32.self))) : limit
        let size = max(needed, min(memory.count * 2, whole), 16_384)
        let larger = UnsafeMutableRawBufferPointer.allocate(byteCount: size, alignment: 16)
        if used > 0 { larger.copyMemory(from: UnsafeRawBufferPointer(rebasing: memory[..<used])) }
        memory.deallocate()
        memory = larger
    }
}
