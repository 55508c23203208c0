import NIOCore
import NIOPosix
import NIOSSL

#if canImport(Glibc)
    import Glibc
#else
    import Darwin
#endif

extension Error {
    /// The error in words for a message, such as `Connection refused`.
    ///
    /// Errors of system calls, NIO and NIOSSL are described without type names and source
    /// locations. Any other error keeps its own description.
    package var reason: String {
        switch self as any Error {
        case let error as IOError:
            // The result of `strerror` is null-terminated and is copied immediately.
            strerror(error.errnoCode).map { String(cString: $0) } ?? "errno \(error.errnoCode)"
        case let error as NIOConnectionError:
            error.connectionErrors.first?.error.reason ?? "cannot resolve \(error.host)"
        case let error as SocketAddressError.UnknownHost: "cannot resolve \(error.host)"
        case is SocketAddressError: "the address is not valid"
        case ChannelError.connectTimeout: "the connection attempt timed out"
        case is ChannelError: "the connection was closed"
        case is NIOTooManyBytesError: "the message is too large"
        case is CancellationError: "the operation was cancelled"
        default: TLSFailure.describe(self) ?? "\(self)"
        }
    }

    /// Whether the peer reset or abandoned an established connection, which is routine.
    package var isConnectionReset: Bool {
        if let error = self as? IOError { return [ECONNRESET, EPIPE].contains(error.errnoCode) }
        return self as? NIOSSLError == .uncleanShutdown
    }
}
