import ClientCore
import NIOCore
import NIOPosix

#if canImport(Glibc)
    import Glibc
#elseif canImport(Musl)
    import Musl
#else
    import Darwin
#endif

extension BrokerAddress {
    /// Returns a readable reason why connecting to this address failed.
    func whyUnreachable(_ error: any Error) -> String {
        guard let error = error as? NIOConnectionError else {
            return "cannot connect to \(self): \(error)"
        }
        if let attempt = error.connectionErrors.first {
            let reason = (attempt.error as? IOError)?.reason ?? "\(attempt.error)"
            return "cannot connect to \(self): \(reason)"
        }
        return "cannot resolve \(host)"
    }
}

extension IOError {
    /// The operating system's message, such as `Connection refused`.
    fileprivate var reason: String {
        // `strerror` returns a NUL-terminated string, which is copied immediately.
        strerror(errnoCode).map { String(cString: $0) } ?? "error \(errnoCode)"
    }
}
