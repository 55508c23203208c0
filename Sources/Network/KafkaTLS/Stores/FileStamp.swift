#if canImport(Glibc)
    import Glibc
#else
    import Darwin
#endif

/// A file's inode, size and modification time, used to detect changes.
package struct FileStamp: Equatable, Sendable {
    package let inode: UInt
    private let size: Int
    private let seconds: Int
    private let nanoseconds: Int

    /// Returns `nil` if the file does not exist.
    package init?(_ path: String) {
        var status = stat()
        guard stat(path, &status) == 0 else { return nil }
        inode = UInt(status.st_ino)
        size = Int(status.st_size)
        #if canImport(Glibc)
            let modified = status.st_mtim
        #else
            let modified = status.st_mtimespec
        #endif
        seconds = modified.tv_sec
        nanoseconds = modified.tv_nsec
    }
}
