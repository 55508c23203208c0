/// The reason a log directory, or one of its top-level files, cannot be used.
///
/// Every case includes the path, so that an operator can locate the problem from the message alone.
public enum LogDirectoryError: Error, Sendable {
    /// A file system call failed. The caller must take the directory offline.
    case io(FileError)
    /// A file exists but is malformed.
    case corrupt(path: String, reason: String)
    /// Another process, or another node of this process, holds the directory's lock.
    case locked(directory: String)
    /// The directories are inconsistent with each other or with this node.
    case inconsistent(String)
}

extension LogDirectoryError: CustomStringConvertible {
    /// One sentence with the cause and, where there is one, the remedy.
    public var description: String {
        switch self {
        case .io(let error):
            return "\(error.operation) failed on \(error.path): \(error.message)"
        case .corrupt(let path, let reason):
            return "\(path) is corrupt: \(reason)"
        case .locked(let directory):
            return
                "the log directory \(directory) is in use by another node; stop that node, or set "
                + "log.dirs to a different directory"
        case .inconsistent(let reason):
            return reason
        }
    }
}
