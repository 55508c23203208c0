import ConnectCore
import ConnectWorkerCore
import KafkaText
import Synchronization

#if canImport(Glibc)
    import Glibc
#elseif canImport(Musl)
    import Musl
#else
    import Darwin
#endif

/// Appends each record's value to a file as one line. Uses the class name and config keys of
/// Kafka's `FileStreamSink`.
actor FileSink: SinkConnector {
    static let className = "org.apache.kafka.connect.file.FileStreamSinkConnector"

    struct Settings: ConnectorSettings {
        var file: String?

        static let documentation: [SettingText] = [
            .init(
                "file", importance: .high,
                "The file to append records to. Defaults to standard output.")
        ]
    }

    /// Nil for standard output.
    private let path: String?
    private var descriptor: Int32 = 1
    private var texts: any Converter

    init(_ settings: Settings, _ task: TaskContext) throws {
        let path = settings.file.flatMap { $0.isEmpty ? nil : $0 }
        self.path = path
        let name = "org.apache.kafka.connect.storage.StringConverter"
        guard let texts = try ConnectPlugins.converters[name]?.make(["converter.type": "value"])
        else { throw RunFailure("the built-in converter \(name) is not registered") }
        self.texts = texts
        guard let path else { return }
        descriptor = systemOpen(path)
        guard descriptor >= 0 else {
            throw task.access.resolve(fileError(errno, "cannot open \(path) for writing"))
        }
        let descriptor = descriptor
        Self.openedPaths.withLock { paths in
            if paths.insert(path).inserted { Self.endLastLine(of: path, descriptor) }
        }
    }

    /// The files that a task of this process has opened. Only the first task to open a file
    /// terminates a partial last line; later, that line may be another task's write in progress.
    private static let openedPaths = Mutex(UTF8Set())

    /// Terminates a partial line left by a killed process, which would corrupt the next record. An
    /// unreadable file is left unchanged. A write error surfaces with the next record.
    private static func endLastLine(of path: String, _ descriptor: Int32) {
        guard let file = FileState(descriptor: descriptor), file.isRegular, file.size > 0,
            let last = systemByte(of: path, at: file.size - 1), last != UInt8(ascii: "\n")
        else { return }
        _ = systemWrite(descriptor, "\n", 1)
    }

    func write(_ records: [SinkRecord]) throws {
        try followRotation()
        var bytes: [UInt8] = []
        for record in records {
            bytes += try text(of: record.value)
            bytes.append(UInt8(ascii: "\n"))
        }
        let before = FileState(descriptor: descriptor)
        var written = 0
        while written < bytes.count {
            let count = bytes[written...].withUnsafeBytes {
                systemWrite(descriptor, $0.baseAddress, $0.count)
            }
            if count > 0 {
                written += count
            } else if errno != EINTR {
                throw failure(errno, before, written)
            }
        }
    }

    /// Returns the value as Kafka's connector prints it, in Java's string form. Bytes are
    /// unchanged.
    private func text(of value: SchemaAndValue) throws -> [UInt8] {
        if let bytes = value.value.bytes { return bytes }
        return try texts.fromConnect(topic: "", value) ?? Array("null".utf8)
    }

    /// Returns the error for a failed write. If it is retriable, truncates the partially written
    /// batch.
    private func failure(_ code: Int32, _ before: FileState?, _ written: Int) -> any Error {
        let reason =
            "cannot write to \(path ?? "standard output"): "
            + String(cString: strerror(code))
        guard [ENOSPC, EDQUOT, EIO, EAGAIN].contains(code) else { return RunFailure(reason) }
        // Truncate only if no other task has appended in the meantime.
        if let before, before.isRegular, let now = FileState(descriptor: descriptor),
            now.size == before.size + Int64(written)
        {
            ftruncate(descriptor, off_t(before.size))
        }
        return RetriableError(reason)
    }

    /// Reopens the file if it was rotated. Any failure is retried, because the path has worked.
    private func followRotation() throws(RetriableError) {
        guard let path, FileState(path)?.identity != FileState(descriptor: descriptor)?.identity
        else { return }
        let fresh = systemOpen(path)
        guard fresh >= 0 else {
            let reason = String(cString: strerror(errno))
            throw RetriableError("cannot open \(path) for writing: \(reason)")
        }
        fsync(descriptor)
        systemClose(descriptor)
        descriptor = fresh
    }

    /// Syncs the file to disk. Pipes and terminals cannot be synced and are ignored.
    func flush() throws {
        guard path != nil, fsync(descriptor) != 0, errno != EINVAL, errno != EROFS else { return }
        throw RetriableError(
            "cannot sync \(path ?? "") to disk: \(String(cString: strerror(errno)))")
    }

    func stop() {
        if path != nil { systemClose(descriptor) }
    }
}

private func systemOpen(_ path: String) -> Int32 {
    open(path, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0o644)
}

private func systemByte(of path: String, at position: Int64) -> UInt8? {
    let descriptor = open(path, O_RDONLY | O_CLOEXEC)
    guard descriptor >= 0 else { return nil }
    defer { close(descriptor) }
    var byte: UInt8 = 0
    return pread(descriptor, &byte, 1, off_t(position)) == 1 ? byte : nil
}

// Calls the system's `close`, which the sink's `close` method shadows.
private func systemClose(_ descriptor: Int32) { close(descriptor) }

private func systemWrite(_ descriptor: Int32, _ base: UnsafeRawPointer?, _ count: Int) -> Int {
    guard let base else { return 0 }
    return write(descriptor, base, count)
}
