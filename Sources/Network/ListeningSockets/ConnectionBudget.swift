import NIOCore
import Synchronization

#if canImport(Glibc)
    import Glibc
#else
    import Darwin
#endif

/// Limits the accepted connections of all listeners, so that file descriptors remain for log files
/// and for outgoing connections.
package final class ConnectionBudget: Sendable {
    /// The connection limit that all listeners of this process share. Its first use counts the
    /// descriptors that are already open.
    package static let shared = ConnectionBudget(baseline: countOpenDescriptors()) {
        sysconf(Int32(_SC_OPEN_MAX))
    }
    /// The minimum number of descriptors that are reserved, where the limit allows it.
    package static let minReserve = 64

    private let baseline: Int
    private let descriptorLimit: @Sendable () -> Int
    private let connections = Atomic(0)

    /// - Parameters:
    ///   - baseline: the descriptors that the process needs without any connection.
    ///   - descriptorLimit: returns the limit of open files, which can change at any time.
    package init(baseline: Int, descriptorLimit: @escaping @Sendable () -> Int) {
        self.baseline = baseline
        self.descriptorLimit = descriptorLimit
    }

    /// Returns the number of open connections at which new ones are rejected.
    ///
    /// A quarter of the descriptors is reserved, at least `minReserve` and at most half.
    /// - Parameter isProtected: whether the listener serves other nodes; it may use half of the
    ///   reserve, so that clients cannot lock those out.
    package func maxConnections(isProtected: Bool) -> Int {
        let available = max(0, descriptorLimit() - baseline)
        let reserve = min(max(available / 4, Self.minReserve), available / 2)
        return available - (isProtected ? reserve / 2 : reserve)
    }

    /// Counts an accepted connection until it closes. Returns false if it exceeds the connection
    /// limit, in which case the caller must close it.
    package func admit(_ channel: any Channel, isProtected: Bool = false) -> Bool {
        let count = connections.add(1, ordering: .relaxed).newValue
        channel.closeFuture.whenComplete { [self] _ in
            connections.subtract(1, ordering: .relaxed)
        }
        return count <= maxConnections(isProtected: isProtected)
    }

    /// Counts this process's open file descriptors. Returns 0 if `/proc` is not mounted.
    private static func countOpenDescriptors() -> Int {
        #if canImport(Glibc)
            let path = "/proc/self/fd"
        #else
            let path = "/dev/fd"
        #endif
        guard let directory = opendir(path) else { return 0 }
        defer { closedir(directory) }
        var count = 0
        while readdir(directory) != nil { count += 1 }
        return count
    }
}
