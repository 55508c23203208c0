#if canImport(Glibc)
    import Glibc
#elseif canImport(Musl)
    import Musl
#else
    import Darwin
#endif

/// Reads lines from a file descriptor in large chunks. A line ends with `\n`, `\r` or `\r\n`.
package struct InputLines {
    /// The result of `next`.
    package enum Event: Equatable {
        /// A line, without its terminator.
        case line([UInt8])
        /// No input arrived within the timeout.
        case idle
        /// The input has ended.
        case end
    }

    private let descriptor: Int32
    private var buffer: [UInt8] = []
    private var start = 0
    private var isAtEnd = false
    /// Whether the last line ended in `\r`, so that an immediately following `\n` must be skipped.
    private var skipsLineFeed = false
    /// The number of bytes requested per read.
    private static let chunk = 256 << 10

    /// Reads from `descriptor` (0: standard input).
    package init(descriptor: Int32) { self.descriptor = descriptor }

    /// Returns the next line, or `idle` after `milliseconds` (-1 waits indefinitely).
    package mutating func next(milliseconds: Int) throws(Failure) -> Event {
        while true {
            if let line = takeLine() { return .line(line) }
            if isAtEnd {
                guard start < buffer.count else { return .end }
                let line = Array(buffer[start...])
                start = buffer.count
                return .line(line)
            }
            var poller = pollfd(fd: descriptor, events: Int16(POLLIN), revents: 0)
            let ready = poll(&poller, 1, Int32(clamping: milliseconds))
            if ready == 0 { return .idle }
            if ready > 0 { try fill() }
        }
    }

    private mutating func takeLine() -> [UInt8]? {
        if skipsLineFeed, start < buffer.count {
            skipsLineFeed = false
            if buffer[start] == 10 { start += 1 }
        }
        let end = buffer.withUnsafeBytes { bytes -> Int? in
            guard let base = bytes.baseAddress, start < bytes.count else { return nil }
            let count = bytes.count - start
            let feed = memchr(base + start, 10, count).map { UnsafeRawPointer($0) - base }
            // Search for a carriage return only up to the first line feed.
            let limit = feed.map { $0 - start } ?? count
            let mark = memchr(base + start, 13, limit).map { UnsafeRawPointer($0) - base }
            return mark ?? feed
        }
        guard let end else { return nil }
        let line = Array(buffer[start..<end])
        skipsLineFeed = buffer[end] == 13
        start = end + 1
        return line
    }

    private mutating func fill() throws(Failure) {
        buffer.removeFirst(start)
        start = 0
        let used = buffer.count
        buffer.append(contentsOf: repeatElement(0, count: Self.chunk))
        let count = buffer.withUnsafeMutableBytes { bytes in
            bytes.baseAddress.map { read(descriptor, $0 + used, Self.chunk) } ?? 0
        }
        let failure = errno
        buffer.removeLast(Self.chunk - max(0, count))
        if count == 0 { isAtEnd = true }
        guard count >= 0 || failure == EINTR || failure == EAGAIN else {
            throw Failure("Cannot read the input: \(String(cString: strerror(failure))).")
        }
    }
}
