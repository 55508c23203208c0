import Glibc
import NIOCore

/// Disconnects the clients of some listeners without the help of their event loops.
///
/// It finds the sockets among the process's descriptors, so connections need no bookkeeping. It
/// only shuts them down; each loop closes its own once it runs.
struct ClientSockets {
    /// The maximum number of waiting connections that one call rejects on each listener.
    private static let maxRejections = 4096

    let listeners: [SocketAddress]

    /// Ends the established and the waiting connections. The caller repeats it, which also covers
    /// those that a lack of descriptors has spared.
    func disconnect() {
        guard let directory = opendir("/proc/self/fd") else { return }
        defer { closedir(directory) }
        while let entry = readdir(directory) {
            guard let name = UnsafePointer(entry).pointer(to: \.d_name),
                let number = Int32(
                    String(cString: UnsafeRawPointer(name).assumingMemoryBound(to: CChar.self))),
                belongsToListener(number)
            else { continue }
            // The owner may close the descriptor at any time, so verify and use a private copy.
            let copy = fcntl(number, F_DUPFD_CLOEXEC, 0)
            guard copy >= 0 else { continue }
            if belongsToListener(copy) { disconnect(copy) }
            close(copy)
        }
    }

    private func disconnect(_ socket: Int32) {
        var peer = sockaddr()
        var size = socklen_t(MemoryLayout<sockaddr>.size)
        if getpeername(socket, &peer, &size) == 0 {
            shutdown(socket, Int32(SHUT_RDWR))
            return
        }
        // A listener stops accepting once it has passed a connection to a blocked loop.
        for _ in 0..<Self.maxRejections {
            let waiting = accept(socket, nil, nil)
            guard waiting >= 0 else { return }
            close(waiting)
        }
    }

    private func belongsToListener(_ socket: Int32) -> Bool {
        var type = Int32(0)
        var size = socklen_t(MemoryLayout<Int32>.size)
        guard getsockopt(socket, SOL_SOCKET, SO_TYPE, &type, &size) == 0,
            type == Int32(SOCK_STREAM.rawValue), let local = Self.localAddress(of: socket)
        else { return false }
        return listeners.contains {
            $0.port == local.port && $0.protocol == local.protocol
                && [local.ipAddress, "0.0.0.0", "::"].contains($0.ipAddress)
        }
    }

    private static func localAddress(of socket: Int32) -> SocketAddress? {
        var storage = sockaddr_storage()
        return withUnsafeMutableBytes(of: &storage) { bytes in
            var size = socklen_t(bytes.count)
            let address = bytes.baseAddress?.assumingMemoryBound(to: sockaddr.self)
            guard getsockname(socket, address, &size) == 0 else { return nil }
            switch Int32(bytes.load(as: sa_family_t.self)) {
            case AF_INET: return SocketAddress(bytes.load(as: sockaddr_in.self))
            case AF_INET6: return SocketAddress(bytes.load(as: sockaddr_in6.self))
            default: return nil
            }
        }
    }
}
