import KafkaText

#if canImport(Glibc)
    import Glibc
#elseif canImport(Musl)
    import Musl
#else
    import Darwin
#endif

/// Reads and writes small text files, such as properties and JSON.
package enum TextFile {
    /// The maximum file size to read, in bytes.
    package static let limit = 64 << 20

    /// Reads a file, detecting its encoding. Throws `Failure` with the path and the system's error.
    package static func read(_ path: String) throws(Failure) -> String {
        String(fileBytes: try bytes(path))
    }

    /// Returns the entries of a properties file, in file order.
    package static func properties(_ path: String) throws(Failure) -> [PropertiesFile.Entry] {
        let text = try read(path)
        do throws(PropertiesError) { return try PropertiesFile.parse(text) } catch {
            throw Failure("\(path), line \(error.line): \(error.reason).")
        }
    }

    /// Reads a file's bytes.
    package static func bytes(_ path: String) throws(Failure) -> [UInt8] {
        let descriptor = open(path, O_RDONLY)
        guard descriptor >= 0 else { throw unreadable(path) }
        defer { close(descriptor) }
        var bytes: [UInt8] = []
        var chunk = [UInt8](repeating: 0, count: 64 << 10)
        while true {
            let count = chunk.withUnsafeMutableBytes {
                systemRead(descriptor, $0.baseAddress, $0.count)
            }
            if count == 0 { return bytes }
            guard count > 0 else {
                if errno == EINTR { continue }
                throw unreadable(path)
            }
            bytes += chunk[..<count]
            guard bytes.count <= limit else {
                throw Failure("Cannot read \(path): it is larger than the limit of \(limit) bytes.")
            }
        }
    }

    /// Returns whether the file exists.
    package static func exists(_ path: String) -> Bool { access(path, F_OK) == 0 }

    /// Creates or atomically replaces a file, through a temporary file with the suffix `.new`.
    ///
    /// - Parameter isSecret: whether only the owner may read the file.
    package static func write(
        _ path: String, _ text: String, isSecret: Bool = false
    ) throws(Failure) {
        let fresh = path + ".new"
        unlink(fresh)
        let flags = O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC
        let descriptor = open(fresh, flags, isSecret ? 0o600 : 0o666)
        guard descriptor >= 0, let file = fdopen(descriptor, "w") else { throw unwritable(path) }
        let bytes = Array(text.utf8)
        let isWritten = fwrite(bytes, 1, bytes.count, file) == bytes.count
        guard fclose(file) == 0, isWritten, rename(fresh, path) == 0 else {
            unlink(fresh)
            throw unwritable(path)
        }
    }

    private static func unwritable(_ path: String) -> Failure {
        Failure(
            "Cannot write \(path): \(String(cString: strerror(errno))).",
            remedy: "Check the directory and its permissions.")
    }

    private static func unreadable(_ path: String) -> Failure {
        Failure(
            "Cannot read \(path): \(String(cString: strerror(errno))).",
            remedy: "Check the path and its permissions.")
    }
}

private func systemRead(_ descriptor: Int32, _ base: UnsafeMutableRawPointer?, _ count: Int) -> Int
{
    guard let base else { return 0 }
    return read(descriptor, base, count)
}
