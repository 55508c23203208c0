/// Determines which web pages may use the gateway from a browser. A page's requests carry its
/// visitor's privileges: the visitor's network address and the browser's saved credentials.
public struct OriginRules: Sendable {
    /// Origins as browsers send them, `https://console.example.com`, or `*` for all.
    let allowed: [String]
    /// Whether the gateway listens on loopback only. `Host` must then be a loopback name, so that
    /// no page can pass as same-origin through a name that resolves to this machine.
    let isLocal: Bool

    public init(allowed: [String], isLocal: Bool) {
        self.allowed = allowed
        self.isLocal = isLocal
    }

    /// Returns whether a page from this origin may read responses.
    public func allows(_ origin: String) -> Bool {
        allowed.contains("*") || allowed.contains { $0.lowercased() == origin.lowercased() }
    }

    /// - Parameters:
    ///   - host: the `Host` header, including any port.
    ///   - origin: the `Origin` header; nil for non-browser clients and same-origin reads.
    /// - Throws: 403.
    public func check(_ method: String, host: String?, origin: String?) throws(RESTError) {
        if isLocal, let host, !Self.isLocal(host), !allowed.contains("*"),
            !allowed.contains(where: { Self.authority($0) == host.lowercased() })
        {
            throw RESTError(
                403,
                "This gateway listens on loopback and does not accept the host name \(host). Use "
                    + "localhost, or set martlet.gateway.allowed.origins to http://\(host)")
        }
        guard let origin, !["GET", "HEAD", "OPTIONS"].contains(method), !allows(origin),
            Self.authority(origin) != host?.lowercased()
        else { return }
        throw RESTError(
            403,
            "Cross-origin requests from \(origin) may not change data. Add the origin to "
                + "martlet.gateway.allowed.origins to allow them")
    }

    /// Returns an origin's authority: `a.example:8443` for `https://a.example:8443`.
    private static func authority(_ origin: String) -> String? {
        guard let range = origin.firstRange(of: "://") else { return nil }
        return origin[range.upperBound...].lowercased()
    }

    private static func isLocal(_ host: String) -> Bool {
        let bytes = host.utf8
        let name = Substring(
            bytes.first == UInt8(ascii: "[")
                ? bytes.prefix { $0 != UInt8(ascii: "]") }.dropFirst()
                : bytes.prefix { $0 != UInt8(ascii: ":") })
        return name.hasPrefix("127.") && name.utf8.allSatisfy("0123456789.".utf8.contains)
            || name == "::1" || name.lowercased() == "localhost"
    }
}
