import ConnectWorkerCore
import Logging

#if canImport(Glibc)
    import Glibc
#elseif canImport(Musl)
    import Musl
#else
    import Darwin
#endif

/// Tails a file from a given position. After a rotation it finishes the old file first. After a
/// truncation it restarts from the beginning.
struct FileTail {
    /// Maximum line length in bytes.
    static let lineLimit = 64 << 20
    private static let minWait: Int64 = 10
    private static let maxWait: Int64 = 1000

    private enum ReadResult {
        case data, nothing, end
    }

    private let path: String?
    private let log: Logger
    /// Shows or removes an error that does not keep the open file from being read.
    private let report: @Sendable (String?) -> Void
    private var file: OpenFile?
    private var position: Int64
    private var splitter = LineSplitter()
    private var buffer = [UInt8](repeating: 0, count: 64 << 10)
    /// The unterminated last line of a rotated file.
    private var lastLine: String?
    /// Whether the path referred to a new file at the last check. The old file is read once more
    /// before switching to the new one.
    private var isReplaced = false
    /// Whether the missing file has already been logged.
    private var isAwaited = false
    /// The delay before the next poll, in milliseconds.
    private var wait = minWait

    /// - Parameter path: nil for standard input.
    init(
        path: String?, position: Int64, log: Logger,
        report: @escaping @Sendable (String?) -> Void = { _ in }
    ) {
        self.report = report
        self.path = path
        self.position = position
        self.log = log
    }

    /// Returns the next lines, each with the position after it, waiting for at least one. Returns
    /// nil at the end of standard input.
    mutating func lines(atMost count: Int) async throws -> [(text: String, next: Int64)]? {
        while true {
            var found: [(text: String, next: Int64)] = []
            if let line = lastLine {
                lastLine = nil
                found.append((line, position))
            }
            while found.count < count, let line = splitter.next() {
                position += Int64(line.length)
                found.append((line.text, position))
            }
            if !found.isEmpty { return found }
            guard splitter.rest <= Self.lineLimit else {
                throw RunFailure(
                    "\(name) contains a line that exceeds the limit of \(Self.lineLimit) bytes")
            }
            switch try readNext() {
            case .data: wait = Self.minWait
            case .nothing:
                try await Task.sleep(for: .milliseconds(wait))
                wait = min(wait * 2, Self.maxWait)
            case .end: return splitter.takeRest().map { [($0, position)] }
            }
        }
    }

    private var name: String { path ?? "standard input" }

    private mutating func readNext() throws -> ReadResult {
        if file == nil { file = try openFile() }
        guard let file else { return .nothing }
        if path == nil, !file.isReadable { return .nothing }
        let count = file.read(into: &buffer)
        if count > 0 {
            splitter.append(buffer[..<count])
            return .data
        }
        if count < 0 {
            if errno == EAGAIN || errno == EINTR { return .nothing }
            throw fileError(errno, "cannot read \(name)")
        }
        return path == nil ? .end : checkRotation(than: file)
    }

    /// Opens the file at `position`. Returns nil if it does not exist.
    private mutating func openFile() throws -> OpenFile? {
        guard let path else { return OpenFile.standardInput }
        guard let file = OpenFile(path) else {
            guard errno == ENOENT else { throw fileError(errno, "cannot read \(path)") }
            if !isAwaited { log.info("waiting for the file \(path) to be created") }
            isAwaited = true
            return nil
        }
        isAwaited = false
        if position > 0, !file.skipLines(to: position) {
            log.warning(
                """
                the stored position \(position) is not at the start of a line in \(path); assuming \
                that the file was replaced, and reading it from the beginning
                """
            )
            position = 0
        }
        return file
    }

    /// Checks for rotation or truncation after reaching the end of the file.
    private mutating func checkRotation(than file: OpenFile) -> ReadResult {
        guard let path else { return .nothing }
        let found = FileState(path)
        let isDenied = found == nil && errno == EACCES
        report(isDenied ? "cannot check \(path) for a rotation: permission denied" : nil)
        guard let now = found, let state = file.state, state.isRegular else { return .nothing }
        if now.identity == state.identity {
            isReplaced = false
            guard state.size < position + Int64(splitter.rest) else { return .nothing }
            log.info("the file \(path) was truncated; reading it from the beginning")
            splitter = LineSplitter()
        } else {
            // The writer may still append to the old file, so poll it once more.
            guard isReplaced else {
                isReplaced = true
                return .nothing
            }
            log.info("the file \(path) was replaced; reading the new file from the beginning")
            lastLine = splitter.takeRest()
        }
        isReplaced = false
        position = 0
        self.file = nil
        return .data
    }
}

/// Returns the `AccessDenied`, `RetriableError` or `RunFailure` for an `errno` value.
func fileError(_ code: Int32, _ operation: String) -> any Error {
    let reason = "\(operation): \(String(cString: strerror(code)))"
    switch code {
    case EACCES, EPERM: return AccessDenied(reason)
    case EMFILE, ENFILE, ENOSPC, EDQUOT: return RetriableError(reason)
    default: return RunFailure(reason)
    }
}

/// A file's metadata, from `stat`.
struct FileState {
    struct Identity: Equatable {
        let device: UInt64
        let number: UInt64
    }
    let identity: Identity
    let size: Int64
    let isRegular: Bool

    /// Returns nil if the file does not exist.
    init?(_ path: String) {
        var status = stat()
        guard stat(path, &status) == 0 else { return nil }
        self.init(status)
    }

    init?(descriptor: Int32) {
        var status = stat()
        guard fstat(descriptor, &status) == 0 else { return nil }
        self.init(status)
    }

    private init(_ status: stat) {
        identity = Identity(
            device: UInt64(truncatingIfNeeded: status.st_dev),
            number: UInt64(truncatingIfNeeded: status.st_ino))
        size = Int64(status.st_size)
        isRegular = status.st_mode & S_IFMT == S_IFREG
    }
}

/// A file descriptor that is closed when the last reference is released.
private final class OpenFile {
    private let descriptor: Int32

    static var standardInput: OpenFile { OpenFile(descriptor: 0) }

    private init(descriptor: Int32) { self.descriptor = descriptor }

    /// Opens a file, or returns nil with `errno` set. Does not block on a pipe without a writer.
    convenience init?(_ path: String) {
        let descriptor = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK)
        guard descriptor >= 0 else { return nil }
        self.init(descriptor: descriptor)
    }

    deinit { if descriptor > 2 { close(descriptor) } }

    var state: FileState? { FileState(descriptor: descriptor) }

    /// Whether a read would return without blocking.
    var isReadable: Bool {
        var query = pollfd(fd: descriptor, events: Int16(POLLIN), revents: 0)
        return poll(&query, 1, 0) > 0
    }

    /// Returns the number of bytes read: 0 at end of file, negative on error.
    func read(into buffer: inout [UInt8]) -> Int {
        buffer.withUnsafeMutableBytes { systemRead(descriptor, $0.baseAddress, $0.count) }
    }

    /// Seeks to `position` if a line starts there. Otherwise stays at the beginning and returns
    /// false.
    func skipLines(to position: Int64) -> Bool {
        guard let state, state.isRegular else { return true }
        guard position <= state.size else { return false }
        var byte: UInt8 = 0
        guard pread(descriptor, &byte, 1, off_t(position - 1)) == 1,
            byte == UInt8(ascii: "\n") || byte == UInt8(ascii: "\r")
        else { return false }
        return lseek(descriptor, off_t(position), SEEK_SET) == position
    }
}

private func systemRead(_ descriptor: Int32, _ base: UnsafeMutableRawPointer?, _ count: Int) -> Int
{
    guard let base else { return 0 }
    return read(descriptor, base, count)
}
