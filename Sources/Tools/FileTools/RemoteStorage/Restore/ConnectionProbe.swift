import Foundation
import KafkaText

extension HostPort {
    private static let connectTimeoutSeconds = 2

    /// Returns whether the address accepts TCP connections. No request is sent, so the check needs
    /// no credentials.
    func acceptsConnections() -> Bool {
        var hints = addrinfo()
        hints.ai_protocol = Int32(IPPROTO_TCP)
        var list: UnsafeMutablePointer<addrinfo>?
        guard getaddrinfo(host, "\(port)", &hints, &list) == 0 else { return false }
        defer { freeaddrinfo(list) }
        var next = list
        while let entry = next?.pointee {
            next = entry.ai_next
            let descriptor = socket(entry.ai_family, entry.ai_socktype, entry.ai_protocol)
            guard descriptor >= 0 else { continue }
            defer { close(descriptor) }
            // On Linux, the send timeout also limits `connect`.
            var timeout = timeval(tv_sec: Self.connectTimeoutSeconds, tv_usec: 0)
            let size = socklen_t(MemoryLayout<timeval>.size)
            setsockopt(descriptor, SOL_SOCKET, SO_SNDTIMEO, &timeout, size)
            if connect(descriptor, entry.ai_addr, entry.ai_addrlen) == 0 { return true }
        }
        return false
    }
}
