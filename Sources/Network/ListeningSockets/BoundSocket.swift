import KafkaTLS
import KafkaText
import NIOCore

#if canImport(Glibc)
    import Glibc
#else
    import Darwin
#endif

/// A TCP socket that is bound to a port. It is closed when the last reference goes away.
///
/// Until `listen` is called, connection attempts fail immediately and the kernel does not hand the
/// port out as a free one. Another socket with `SO_REUSEADDR` can bind the port and listen
/// meanwhile, so a server can reserve a port that it opens later.
package final class BoundSocket: Sendable {
    /// The socket's file descriptor.
    package let descriptor: Int32
    /// The requested port, or the one that the kernel picked.
    package let port: Int

    /// Takes over a socket that this process has inherited.
    package init(descriptor: Int32, port: Int) {
        self.descriptor = descriptor
        self.port = port
    }

    /// Creates a socket and binds it.
    ///
    /// - Parameter port: 0 for a free one.
    /// - Throws: `IOError` if the port is in use, or the error of resolving the host name.
    package init(host: String, port: Int) throws {
        let address = try SocketAddress.makeAddressResolvingHost(host, port: port)
        let family: Int32 = address.protocol == .inet6 ? AF_INET6 : AF_INET
        #if canImport(Glibc)
            let descriptor = socket(family, Int32(SOCK_STREAM.rawValue | SOCK_CLOEXEC.rawValue), 0)
        #else
            let descriptor = socket(family, SOCK_STREAM, 0)
            // This cannot fail for an open descriptor.
            if descriptor >= 0 { _ = fcntl(descriptor, F_SETFD, FD_CLOEXEC) }
        #endif
        guard descriptor >= 0 else { throw IOError(errnoCode: errno, reason: "socket") }
        do {
            self.port = try Self.assign(address, to: descriptor)
        } catch {
            close(descriptor)
            throw error
        }
        self.descriptor = descriptor
    }

    deinit { close(descriptor) }

    /// Returns a socket that listens on `address`.
    ///
    /// - Parameter fallsBack: whether to use a free port if that of `address` is in use.
    package static func listening(
        on address: HTTPListenerAddress, fallsBack: Bool = false
    ) throws(ListenFailure) -> BoundSocket {
        do {
            let socket = try BoundSocket(host: address.host, port: address.port)
            try socket.listen()
            return socket
        } catch {
            if fallsBack { return try listening(on: .init(host: address.host, port: 0)) }
            throw ListenFailure(
                description:
                    "cannot listen on \(address.url): \(error.reason). Choose another port.")
        }
    }

    /// Starts queueing connections for whichever process accepts them.
    ///
    /// - Throws: `IOError` if another socket listens on the port.
    package func listen() throws {
        guard startListening(descriptor) == 0 else {
            throw IOError(errnoCode: errno, reason: "listen")
        }
    }

    /// Returns a second descriptor of the socket, which the caller must close.
    package func duplicate() throws -> Int32 {
        let copy = fcntl(descriptor, F_DUPFD_CLOEXEC, 0)
        guard copy >= 0 else { throw IOError(errnoCode: errno, reason: "fcntl") }
        return copy
    }

    private static func assign(_ address: SocketAddress, to descriptor: Int32) throws -> Int {
        var on: Int32 = 1
        let size = socklen_t(MemoryLayout<Int32>.size)
        guard setsockopt(descriptor, SOL_SOCKET, SO_REUSEADDR, &on, size) == 0,
            address.withSockAddr({ bind(descriptor, $0, socklen_t($1)) }) == 0
        else { throw IOError(errnoCode: errno, reason: "bind") }
        var bound = sockaddr_storage()
        var length = socklen_t(MemoryLayout<sockaddr_storage>.size)
        let result = withUnsafeMutablePointer(to: &bound) {
            $0.withMemoryRebound(to: sockaddr.self, capacity: 1) {
                getsockname(descriptor, $0, &length)
            }
        }
        guard result == 0 else { throw IOError(errnoCode: errno, reason: "getsockname") }
        // The port is at the same offset in the addresses of both families.
        let number = withUnsafeBytes(of: &bound) { $0.load(fromByteOffset: 2, as: UInt16.self) }
        return Int(UInt16(bigEndian: number))
    }
}

/// Why a socket cannot listen.
package struct ListenFailure: Error, CustomStringConvertible {
    /// A sentence without its subject, and the remedy.
    package let description: String
}

/// Calls the C library's `listen`, which the method of that name hides.
private func startListening(_ descriptor: Int32) -> Int32 { listen(descriptor, SOMAXCONN) }
