#if canImport(Glibc)
    import Glibc
#elseif canImport(Musl)
    import Musl
#else
    import Darwin
#endif

/// Host name lookups through the system resolver.
package enum HostNames {
    /// Returns whether `name` is an IP address or a resolvable host name.
    package static func isKnown(_ name: String) -> Bool {
        var list: UnsafeMutablePointer<addrinfo>?
        guard getaddrinfo(name, nil, nil, &list) == 0 else { return false }
        freeaddrinfo(list)
        return true
    }
    /// Returns whether `name` is, or resolves to, an address of this machine.
    package static func isLocal(_ name: String) -> Bool {
        var list: UnsafeMutablePointer<addrinfo>?
        guard getaddrinfo(name, nil, nil, &list) == 0 else { return false }
        defer { freeaddrinfo(list) }
        var next = list
        while let entry = next?.pointee {
            // Only a local address can be bound.
            let descriptor = socket(entry.ai_family, entry.ai_socktype, entry.ai_protocol)
            defer { close(descriptor) }
            if descriptor >= 0, bind(descriptor, entry.ai_addr, entry.ai_addrlen) == 0 {
                return true
            }
            next = entry.ai_next
        }
        return false
    }
}
