#if canImport(Glibc)
    import Glibc
#elseif canImport(Musl)
    import Musl
#else
    import Darwin
#endif

/// A tool's output streams: the process's standard output and error, or memory in tests.
///
/// Standard output is buffered (64 KiB). It is written when the buffer is full, on `flush`, and
/// before any write to standard error, so that the two stay in order.
package final class Console {
    private let captures: Bool
    private let isSilent: Bool
    /// File descriptor of standard input.
    package let input: Int32
    private var buffer: [UInt8] = []
    /// The standard output that has been flushed so far, if it is captured.
    package private(set) var capturedOutput: [UInt8] = []
    /// The standard error captured so far.
    package private(set) var capturedErrors = ""
    /// False once standard output is closed at its other end (`| head`).
    package private(set) var isOpen = true
    /// The size of the output buffer in bytes.
    static let bufferBytes = 64 << 10

    /// `captures` keeps all output in memory instead of writing it. `isSilent` discards standard
    /// output. `input` is the descriptor to use as standard input.
    package init(captures: Bool = false, isSilent: Bool = false, input: Int32 = 0) {
        self.input = input
        self.captures = captures
        self.isSilent = isSilent
    }

    /// The standard output captured so far.
    package var output: String { String(decoding: capturedOutput + buffer, as: UTF8.self) }

    /// Writes text to standard output, without a newline.
    package func write(_ text: String) {
        guard !isSilent else { return }
        buffer.append(contentsOf: text.utf8)
        if buffer.count >= Self.bufferBytes { flush() }
    }
    /// Writes bytes to standard output.
    package func write(_ bytes: [UInt8]) {
        guard !isSilent else { return }
        buffer.append(contentsOf: bytes)
        if buffer.count >= Self.bufferBytes { flush() }
    }
    /// Writes a line to standard output.
    package func print(_ line: String = "") {
        write(line)
        write("\n")
    }
    /// Writes a line to standard error.
    package func error(_ line: String) {
        flush()
        if captures {
            capturedErrors += line + "\n"
        } else {
            _ = Self.writeAll(2, Array((line + "\n").utf8))
        }
    }
    /// Writes the buffered output.
    package func flush() {
        guard !buffer.isEmpty else { return }
        if captures {
            capturedOutput += buffer
        } else if isOpen {
            isOpen = Self.writeAll(1, buffer)
        }
        buffer.removeAll(keepingCapacity: true)
    }

    private static func writeAll(_ descriptor: Int32, _ bytes: [UInt8]) -> Bool {
        bytes.withUnsafeBytes { raw in
            var sent = 0
            while sent < raw.count, let base = raw.baseAddress {
                let count = systemWrite(descriptor, base + sent, raw.count - sent)
                if count > 0 { sent += count } else if errno != EINTR { return false }
            }
            return true
        }
    }

    /// Whether both standard input and output are terminals, so that a prompt makes sense.
    package var promptsForInput: Bool { !captures && isatty(0) == 1 && isatty(1) == 1 }

    /// The width of standard output's terminal in columns; 80 if unknown.
    package var width: Int {
        var size = winsize()
        guard ioctl(1, UInt(TIOCGWINSZ), &size) == 0, size.ws_col > 0 else { return 80 }
        return Int(size.ws_col)
    }

    /// Whether standard error is a terminal, so that progress may be shown.
    package var showsProgress: Bool { !captures && isatty(2) == 1 }
}

private func systemWrite(_ descriptor: Int32, _ base: UnsafeRawPointer, _ count: Int) -> Int {
    write(descriptor, base, count)
}
