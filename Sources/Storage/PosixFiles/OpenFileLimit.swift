import Glibc
public import LogStorage

/// The process's limit of open file descriptors (`RLIMIT_NOFILE`).
public enum OpenFileLimit {
    private static let resource = __rlimit_resource_t(RLIMIT_NOFILE.rawValue)

    /// The soft limit, which is the one in force.
    public static var current: Int {
        var limit = rlimit()
        return getrlimit(resource, &limit) == 0 ? Int(clamping: limit.rlim_cur) : .max
    }

    /// Raises the soft limit to the hard limit, as the JVM does. Child processes inherit it.
    ///
    /// Shells and systemd start processes with a soft limit of 1024. Call this once at the start of
    /// any program that opens many files or connections.
    public static func raiseToHardLimit() throws(FileError) {
        var limit = rlimit()
        guard getrlimit(resource, &limit) == 0 else {
            throw FileError.current("getrlimit", "RLIMIT_NOFILE")
        }
        guard limit.rlim_cur < limit.rlim_max else { return }
        limit.rlim_cur = limit.rlim_max
        guard setrlimit(resource, &limit) == 0 else {
            throw FileError.current("setrlimit", "RLIMIT_NOFILE")
        }
    }

    /// Whether the lowest free descriptor lies in the top eighth of the limit, or none is free.
    public static var isNearlyReached: Bool {
        let probe = open("/", O_RDONLY | O_CLOEXEC)
        guard probe >= 0 else { return errno == EMFILE || errno == ENFILE }
        close(probe)
        return isNearLimit(probe)
    }

    /// Returns whether a descriptor lies in the top eighth of the limit.
    public static func isNearLimit(_ descriptor: Int32) -> Bool {
        let limit = current
        return Int(descriptor) >= limit - limit / 8
    }
}
