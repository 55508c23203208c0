import Glibc
import NIOCore

extension Error {
    /// A description of the error. For a failed system call it is the system's message, such as
    /// `Address already in use`.
    package var reason: String {
        guard let error = self as? IOError, let words = strerror(error.errnoCode) else {
            return "\(self)"
        }
        // The result of `strerror` is null-terminated and is copied immediately.
        return String(cString: words)
    }
}
