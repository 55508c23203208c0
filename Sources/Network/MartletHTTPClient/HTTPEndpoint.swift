import KafkaText

/// The URL of a resource on an HTTP server.
public struct HTTPEndpoint: Equatable, Sendable, CustomStringConvertible {
    /// Whether the scheme is `https`.
    package let isEncrypted: Bool
    /// A name or an IP address, without brackets.
    package let host: String
    package let port: Int
    /// The path and query, starting with a slash.
    package let path: String

    /// Parses `http://host:port/path` or its `https` form; `nil` for anything else.
    public init?(_ text: String) {
        let url = /(?i:http(s)?):\/\/(?:\[([^\]\/]+)\]|([^:\/?\[]+))(?::([0-9]+))?([\/?].*)?/
        guard let (_, secure, address, name, port, path) = text.wholeMatch(of: url)?.output,
            let host = address ?? name,
            let port = UInt16(port ?? (secure == nil ? "80" : "443")), port > 0
        else { return nil }
        isEncrypted = secure != nil
        self.host = String(host)
        self.port = Int(port)
        self.path = (path?.first == "/" ? "" : "/") + (path ?? "")
    }

    /// `host:port`, with an IPv6 address in brackets.
    var authority: String { HostPort(host: host, port: port).description }

    /// The authority without a default port. Identity providers derive a token's issuer from it.
    var hostHeader: String {
        port == (isEncrypted ? 443 : 80) ? String(authority.dropLast(":\(port)".count)) : authority
    }

    /// Returns the target of a `Location` header in a response from this URL, or `nil` if it is
    /// not an HTTP URL.
    package func resolving(_ location: String) -> HTTPEndpoint? {
        let location = String(location.prefix { $0 != "#" })
        let scheme = isEncrypted ? "https:" : "http:"
        if location.starts(with: /[A-Za-z][A-Za-z0-9+.-]*:/) { return HTTPEndpoint(location) }
        if location.hasPrefix("//") { return HTTPEndpoint(scheme + location) }
        var base = location.hasPrefix("/") ? "" : path.prefix { $0 != "?" }
        while !location.hasPrefix("?"), let last = base.last, last != "/" { base.removeLast() }
        return HTTPEndpoint("\(scheme)//\(authority)\(base)\(location)")
    }

    public var description: String { "http\(isEncrypted ? "s" : "")://\(authority)\(path)" }
}
